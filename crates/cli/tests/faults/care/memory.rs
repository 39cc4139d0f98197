//! Tests a node under a hard memory limit, as on a small board.

use super::package::few_built_packages;
use crate::cgroup::Cgroup;
use althing_harness::{Machine, User, until};
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::Command,
};

const LIMIT_BYTES: u64 = 300 << 20;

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
    let cgroup = Cgroup::with_memory(LIMIT_BYTES);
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
    let invitation = machine.user.json(&["invite", "--owner", "--role", "voter"]);
    large.join(invitation["token"].as_str().unwrap()).await;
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
