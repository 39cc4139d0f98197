//! Tests the output that a new user sees on first run.

use althing_harness::{House, User, until};
use std::fs::{self, File};

const UP: [&str; 8] = [
    "up",
    "--samples",
    "--board",
    "simulated",
    "--listen",
    "127.0.0.1:0",
    "--set",
    "ai.run_models=false",
];

#[test]
fn up_without_compilers_lists_missing_samples_and_prints_the_address_last() {
    let user = User::new();
    let mut up = user.command(&UP);
    up.env("PATH", "").env_remove("CARGO").env_remove("RUSTC");
    up.env("ALTHING_TOOLS", user.path("tools")).stderr(File::create(user.path("stderr")).unwrap());
    let mut node = althing_harness::Running::of(up.spawn().unwrap());
    let mut shown = String::new();
    while shown.matches("/#token=").count() < 2 {
        shown += &node.text();
    }
    assert!(shown.contains("SKIPPED:\n- counter, ledger, bme280,"), "{shown}");
    for remedy in ["install Rust", "install Python", "install Node.js"] {
        assert_eq!(shown.matches(remedy).count(), 1, "{remedy}: {shown}");
    }
    assert!(!shown.contains("are built"), "{shown}");

    let read = |file| fs::read_to_string(user.path(file)).unwrap();
    until("the log has the details", || read("data/up.log").contains("INFO").then_some(()));
    assert!(!read("stderr").contains("INFO"), "{}", read("stderr"));

    let second = user.run(&UP);
    assert!(second.code != 0 && second.err.contains("data"), "the error stays visible: {second:?}");
    node.interrupt();
}

#[test]
fn status_prints_health_and_machines_first_and_hashes_last() {
    let house = House::new();
    let status = house.says("status");
    let parts: Vec<_> = status.split("\n\n").collect();
    let [_verdict, machines, node, hashes] = parts[..] else { panic!("{status}") };
    assert!(machines.contains("(here)") && node.starts_with("realm"), "{status}");
    let has_hash = |part: &str| part.split_whitespace().any(|word| word.len() == 64);
    assert!(has_hash(hashes) && !has_hash(node), "{status}");
}
