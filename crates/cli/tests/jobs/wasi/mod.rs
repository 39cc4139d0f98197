//! Tests WASI commands built without our SDKs: C, Go and a tool from crates.io.

mod options;
mod published;
mod size;

use crate::tasks::with_worker;
use althing_harness::{House, installed_programs, until, wasi_tools};
use althing_testing::checkout;
use rustix::process::{Pid, Signal, kill_process};
use std::{io::ErrorKind, net::TcpListener, process::Command};

const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/jobs/wasi");

/// Compiles `source` and installs it as task `name`. The last argument of `compiler` must be its output flag.
fn install(house: &House, name: &str, compiler: &mut Command, source: &str) {
    let built =
        compiler.arg(house.user.path(&format!("{name}.wasm"))).arg(source).output().unwrap();
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    house.says(&format!("job install {name}.wasm"));
}

fn install_probe(house: &House) {
    let mut clang = Command::new("clang");
    clang.args(["--target=wasm32-wasi", "-Wall", "-Werror", "-o"]);
    install(house, "probe", &mut clang, &format!("{HERE}/probe.c"));
}

#[test]
fn a_command_in_c_reads_files_or_stdin_and_writes_files_or_stdout() {
    let house = with_worker("");
    install_probe(&house);
    assert_eq!(house.json("inspect probe.wasm")["kind"], "WASI command (preview 1)");
    house.ends("inspect probe.wasm", 0, "althing job install probe.wasm");
    house.ends("deploy probe.wasm", 2, "is a WASI command (preview 1), not a program");
    house.put("/a/ü 1.txt", "tea\n");
    house.put("/b/ü 1.txt", "milk\n");
    let one = "--input '/a/ü 1.txt'";
    let submit = "job submit probe --wait";
    let file = |path: &str| house.says(&format!("file get '{path}'"));

    house.ends(&format!("{submit} {one} --input '/b/ü 1.txt'"), 0, "TEA\nMILK");
    house.says(&format!("{submit} {one} --to /same"));
    assert_eq!(file("/same/ü 1.txt"), "TEA\n");
    house.says(&format!(r#"{submit} {{"stdout":"{{stem}}.loud"}} {one} --to /named"#));
    assert_eq!(file("/named/ü 1.loud"), "TEA\n");

    house.ends(
        &format!("{submit} {one} --to /files -- copy {{input}} /out/{{stem}}.up"),
        0,
        "copied",
    );
    assert_eq!(house.paths("/files"), ["/files/ü 1.up"]);
    assert_eq!(file("/files/ü 1.up"), "TEA\n");
    house.ends("job logs 4", 0, "copying");
    house.put("/a/2.txt", "sugar\n");
    let same_name = "job map probe --over /a --to /one -- copy {input} /out/same";
    house.ends(same_name, 0, "several jobs wrote /one/same");
    house.ends(&format!("{submit} {one} -- copy {{input}} /out/x"), 8, "--to");
}

#[test]
fn a_command_has_a_private_root_folder() {
    let house = with_worker("");
    install_probe(&house);
    house.put("/a", "tea");
    let submit = "job submit probe --input /a --attempts 1 --wait";
    house.says(&format!("{submit} -- copy in/a left.txt"));
    house.ends("job logs 1", 0, r#"outside /out: "/left.txt"]"#);
    house.ends(&format!("{submit} -- join left.txt"), 8, "No such file");

    house.says(&format!("{submit} --to /moved -- move /tmp/draft out/b"));
    assert_eq!(house.says("file get /moved/b"), "TEA");
    house.ends("job logs 3", 0, "has printed nothing");

    house.says(&format!("{submit} --to /relinked -- relink"));
    assert_eq!(house.says("file get /relinked/a"), "TEA");
}

#[test]
fn the_log_of_a_failed_command_has_stderr_and_the_end_of_stdout() {
    let house = with_worker("");
    install_probe(&house);
    house.put("/short", "missing comma");
    house.put("/long", "fine\n".repeat(10_000));
    let submit = "job submit probe --attempts 1 --wait";
    house.ends(&format!("{submit} --input /short -- exit 1"), 8, "`althing job logs 1` shows");
    house.ends("job logs 1", 0, "[stdout]\nMISSING COMMA");
    house.ends(&format!("{submit} --input /long --input /short -- exit 1"), 8, "code 1");
    house.ends("job logs 2", 0, "checking\n\n[end of stdout]");
    house.ends("job logs 2", 0, "FINE\nMISSING COMMA");
}

#[test]
fn a_command_that_misbehaves_is_stopped_and_leaves_no_result() {
    let house = with_worker(
        "output_bytes_max = 1000000
        task.probe.memory_bytes_max = 8388608
        task.hasty.timeout_seconds = 1",
    );
    install_probe(&house);
    house.says("job install probe.wasm --name hasty");
    house.put("/in/a", "kept");
    let outside = house.user.path("outside");
    for (work, words) in [
        ("hasty -- loop", "did not finish within 1 s"),
        ("hasty -- sleep", "did not finish within 1 s"),
        ("probe -- grow", "more than 8388608 bytes of memory"),
        ("probe -- stderr", "more than 16 MiB to stderr"),
        ("probe -- stdout", "more than 1000000 bytes"),
        ("probe -- write /out/large", "more than 1000000 bytes"),
        ("probe -- write /tmp/large", "more than 1000000 bytes"),
        ("probe -- files /out", "more than 4096 files"),
        ("probe -- files /tmp", "more than 4096 files"),
        ("probe -- write /../escaped", "exited with code 2: /../escaped"),
        ("probe -- handles", "more than 256 files"),
        ("probe -- write {input}", "may read /in and write /out"),
        ("probe -- write /out/../escaped", "exited with code 2: /out/../escaped"),
        (&format!("probe -- write '{}'", outside.display()), "may read /in and write /out"),
        ("probe -- link ../in/in/a", "is a link"),
    ] {
        house.ends(
            &format!("job submit --input /in/a --to /out --attempts 1 --wait {work}"),
            8,
            words,
        );
    }
    assert!(!outside.exists());
    house.ends("job submit probe --input /in/a --wait", 0, "KEPT");
    assert_eq!(house.paths("/").iter().find(|path| path.starts_with("/out")), None);
}

#[test]
fn cancel_stops_a_sleeping_command() {
    let house = with_worker("slots = 1");
    install_probe(&house);
    let sleeper = house.submit("probe -- sleep");
    house.soon(&format!("job logs {sleeper}"), "sleeping");
    let next = house.submit("probe");
    house.says(&format!("job cancel {sleeper}"));
    house.job_when(next, "done");
}

#[test]
fn command_cannot_open_sockets() {
    let house = with_worker("");
    let server = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut rustc = Command::new("rustc");
    rustc.args(["--target", "wasm32-wasip2", "-Dwarnings", "-Cstrip=symbols", "-o"]);
    install(&house, "dial", &mut rustc, &format!("{HERE}/dial.rs"));
    let dial = format!("job submit dial --attempts 1 --wait -- {}", server.local_addr().unwrap());
    house.ends(&dial, 8, "PermissionDenied");
    server.set_nonblocking(true).unwrap();
    assert_eq!(server.accept().unwrap_err().kind(), ErrorKind::WouldBlock);
}

#[test]
fn a_tool_from_crates_io_changes_the_files_of_a_folder() {
    let house = House::new();
    let tool = wasi_tools().join("bin/pulldown-cmark.wasm");
    assert_eq!(house.json(&format!("inspect '{}'", tool.display()))["kind"], "WASI command");
    let policy = |trigger: &str, argv: &str| {
        let transform = format!("name: html, image: 'file://{}'", tool.display());
        house.user.write(
            "p.yaml",
            &format!("transform: [{{{transform}, trigger: {trigger}, args: {{argv: '{argv}'}}}}]"),
        );
        house.says("policy set /notes p.yaml");
    };
    house.put("/notes/a.md", "# Tea\n\n~~milk~~\n");
    policy("on-read", "--enable-strikethrough");
    assert_eq!(house.says("file get /notes/a.md"), "<h1>Tea</h1>\n<p><del>milk</del></p>\n");

    let picture = house.user.run_with(&["file", "put", "-", "/notes/a.png"], b"\x89PNG\xff");
    assert_eq!(picture.code, 0, "{picture:?}");
    house.ends("file get /notes/a.png", 8, "wrote nothing to stdout");

    policy("on-write", "--no-such-flag");
    let ran = house.user.run_with(&["file", "put", "-", "/notes/b.md"], b"# Lost");
    assert!(ran.code == 8 && ran.err.contains("no-such-flag"), "{ran:?}");
    assert_eq!(house.paths("/notes"), ["/notes/a.md", "/notes/a.png"]);
}

#[test]
fn go_command_processes_a_hundred_files_despite_a_killed_worker() {
    let house = House::new();
    let mut go = Command::new(installed_programs().join("go"));
    go.envs([("GOOS", "wasip1"), ("GOARCH", "wasm")]).args(["build", "-o"]);
    go.env("GOCACHE", wasi_tools().join("go-cache"));
    install(
        &house,
        "wordcount",
        &mut go,
        checkout().join("docs/examples/wordcount.go").to_str().unwrap(),
    );
    // The largest text makes Go grow its memory many times.
    let words = |file: usize| if file == 0 { 500_000 } else { file };
    for file in 0..100 {
        house.user.write(&format!("texts/{file}.txt"), &"tea ".repeat(words(file)));
    }
    house.says("file put texts /texts");
    house.says("token new hand --role worker --out token");
    house.says("grant hand sys/get --prefix /texts");
    house.says("grant hand sys/put --prefix /counts");
    let start = |name: &str| {
        let [token, dir] = ["token", name].map(|name| house.user.path(name).display().to_string());
        house.user.start(&[
            "--token-file",
            &token,
            "worker",
            "--name",
            name,
            "--dir",
            &dir,
            "--lease",
            "10s",
        ])
    };
    let map = "job map wordcount --over /texts --to /counts --attempts 20 --backoff 1ms";
    house.says(&format!("{map} --no-wait"));

    let doomed = start("doomed");
    let _other = start("other");
    let signal = |it| kill_process(Pid::from_raw(doomed.id() as i32).unwrap(), it).unwrap();
    // A frozen worker keeps its attempt until it is killed.
    let held = until("an attempt of the doomed worker", || {
        signal(Signal::STOP);
        let running = house.json("job list --state running");
        let is_doomed = |job: &&serde_json::Value| job["worker"].to_string().contains("doomed");
        let held =
            running["jobs"].as_array().unwrap().iter().find(is_doomed).map(|job| job["id"].clone());
        signal(if held.is_some() { Signal::KILL } else { Signal::CONT });
        held
    });
    assert_eq!(house.json(map)["done"], 100);
    assert_eq!(house.json(&format!("job show {held}"))["state"], "done");
    house.says("file get /counts counts");
    for file in 0..100 {
        assert_eq!(
            house.read(&format!("counts/{file}.txt")),
            format!("{}\n", words(file)).as_bytes()
        );
    }
}
