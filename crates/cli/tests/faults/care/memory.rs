//! Tests a node under a hard memory limit, as on a small board.

use super::package::few_built_packages;
use althing_harness::{Machine, User, until};
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{self, Command},
};

const LIMIT_BYTES: u64 = 300 << 20;

/// A cgroup with a memory limit and no swap.
struct Cgroup(PathBuf);

impl Cgroup {
    fn new() -> Self {
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap();
        let own = groups.lines().find_map(|line| line.split_once(":memory:"));
        // In cgroup v2, a group that contains processes cannot have children with limits.
        let (parent, limit, swap) = match own {
            Some((_, own)) => (format!("memory{own}"), "limit_in_bytes", "swappiness"),
            None => (".".to_owned(), "max", "swap.max"),
        };
        let dir = PathBuf::from(format!("/sys/fs/cgroup/{parent}/althing-{}", process::id()));
        fs::create_dir(&dir).unwrap();
        fs::write(dir.join(format!("memory.{limit}")), LIMIT_BYTES.to_string()).unwrap();
        // The file does not exist on kernels without swap support.
        fs::write(dir.join(format!("memory.{swap}")), "0").ok();
        Self(dir)
    }

    fn launcher(&self) -> Vec<String> {
        let enter = format!(r#"echo $$ >{}/cgroup.procs && exec "$@""#, self.0.display());
        ["sh", "-c", &enter, "sh"].map(str::to_owned).to_vec()
    }

    fn has_killed_nothing(&self) -> bool {
        let read = |file| fs::read_to_string(self.0.join(file));
        let events = read("memory.oom_control").or_else(|_| read("memory.events")).unwrap();
        events.lines().any(|line| line == "oom_kill 0")
    }
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        fs::remove_dir(&self.0).ok();
    }
}

/// Bundles the shipped plugins and precompiled interpreter into a binary, like `cargo xtask dist`.
fn distributed(user: &User) -> PathBuf {
    let [binary, built, image] = ["althing", "built", "image"].map(|name| user.path(name));
    few_built_packages(&built, &["python", "bme280", "gps"]);
    let functions = Path::new(env!("CARGO_TARGET_TMPDIR")).join("baseline");
    let mut compile = user.command(&["--compile-guest", functions.to_str().unwrap(), "baseline"]);
    compile.stdin(File::open(built.join("plugins/python.wasm")).unwrap());
    let compiled = compile.stdout(File::create(&image).unwrap()).output().unwrap();
    assert!(compiled.status.success(), "{compiled:?}");
    // Copy in a subprocess: our own write descriptor could leak into a forked child and cause `ETXTBSY`.
    assert!(Command::new("cp").arg(&user.binary).arg(&binary).status().unwrap().success());
    let [to, from, image] = [&binary, &built, &image].map(|path| path.to_str().unwrap());
    user.says(&["packages", "bundle", to, "--from", from, "--image", image]);
    binary
}

#[tokio::test]
async fn low_memory_voter_reads_sensors_and_compiles_python_without_dropping_out() {
    let cgroup = Cgroup::new();
    let machine = Machine::new(&[
        "board.kind=simulated",
        "polling.interval_seconds=1",
        "node.background_niceness=0",
    ]);
    let address = machine.address;
    let mut machine = machine.elsewhere(cgroup.launcher(), address);
    machine.user.binary = distributed(&machine.user);
    machine.user.cache = None;
    machine.start().await;
    let all_measure = |user: &User| {
        let plugins = user.json(&["plugins"]);
        let plugins = plugins["plugins"].as_array().unwrap();
        let running = plugins.iter().filter(|plugin| plugin["state"] == "running").count();
        (running == 10 && user.says(&["readings", "list"]).contains("bme680/temperature"))
            .then_some(())
    };
    until("readings of all plugins", || all_measure(&machine.user));

    // The larger machine is the leader, but the small one must still execute every call.
    let mut large = Machine::new(&[]);
    large.join(machine.user.json(&["invite", "--owner"])["token"].as_str().unwrap()).await;
    until("the large machine leads", || {
        (machine.user.run(&["transfer-leader", "2"]).code == 0).then_some(())
    });
    machine.user.deploy("counter-python");
    large.user.says(&["call", "counter-python", "increment", "{}"]);
    machine.user.says(&["kv", "put", "/after", "the call"]);
    assert_eq!(machine.user.says(&["kv", "get", "/after"]), "the call");

    // Simulate an outdated interpreter left by an earlier package.
    machine.terminate();
    let interpreter = machine.data().join("plugins/interpreters/python.wasm");
    let empty_section = [0, 2, 1, b'x'];
    fs::write(&interpreter, [fs::read(&interpreter).unwrap(), empty_section.to_vec()].concat())
        .unwrap();
    machine.start().await;
    until("readings after an upgrade", || all_measure(&machine.user));
    assert!(cgroup.has_killed_nothing());
}
