//! One end-to-end test per main use case. These are the quick tier's process-level tests.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod access;
mod first_start;
mod help;
mod http;
mod links;
mod mentions;
mod model;
mod reference;

use althing_harness::{Cluster, User, page, until};
use serde_json::json;
use std::fs;

/// Runs the README with its samples installed, as after `cargo xtask up`.
#[test]
fn readme() {
    let user = User::new();
    let node = user.up();
    user.deploy("counter");
    user.deploy("ledger");
    user.says(&["config", "set", "board.kind", "simulated"]);
    node.interrupt();
    user.give_sensor();
    for package in ["transforms/redact", "extensions/vault"] {
        althing_testing::built(package);
    }
    page::follow_as(&user, "README.md");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn three_node_cluster_survives_leader_failure() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    cluster.machines[leader].user.says(&["kv", "put", "/before", "1"]);
    cluster.machines[leader].kill();
    assert_ne!(cluster.leader().await, leader);
    cluster.running().user.says(&["kv", "put", "/after", "2"]);
    cluster.machines[leader].start().await;
    cluster.agree().await;
    for machine in &cluster.machines {
        let get = |key| machine.user.says(&["kv", "get", key]);
        assert_eq!([get("/before"), get("/after")], ["1", "2"]);
    }
    cluster.verify();
}

#[test]
fn file_survives_a_node_kill() {
    let user = User::new();
    let node = user.up();
    let mut bytes = vec![0; 3 << 20];
    blake3::Hasher::new().finalize_xof().fill(&mut bytes);
    assert_eq!(user.run_with(&["file", "put", "-", "/photo"], &bytes).code, 0);
    drop(node);
    let _node = user.up();
    let copy = user.path("copy");
    user.says(&["file", "get", "/photo", copy.to_str().unwrap()]);
    assert!(fs::read(copy).unwrap() == bytes);
}

#[test]
fn sensor_produces_a_reading() {
    let user = User::new();
    user.json(&["init"]);
    user.give_sensor();
    let _node = user.up_with(&["--board", "simulated", "--set", "polling.interval_seconds=1"]);
    let reading = until("a temperature", || {
        let all = user.json(&["readings", "list"])["readings"].as_array()?.clone();
        all.into_iter().find(|reading| reading["unit"] == "°C" && reading["value"].is_number())
    });
    assert!(reading["series"].as_str().unwrap().ends_with("/bme280/temperature"), "{reading}");
}

#[test]
fn worker_runs_a_job() {
    let user = User::new();
    let task = althing_testing::built("tasks/task-probe");
    user.json(&["init"]);
    user.write("data/config/host.toml", "[node]\nlabels = { name = 'box' }\n[worker]\n");
    let _node = user.up();
    until("the worker's key", || {
        (user.run(&["role", "add", "worker", "worker@box"]).code == 0).then_some(())
    });
    user.says(&["grant", "worker@box", "sys/get|put"]);
    user.says(&["job", "install", task.to_str().unwrap(), "--name", "probe"]);
    let result = user.says(&["job", "submit", "probe", r#"{"value": "forty-two"}"#, "--wait"]);
    assert!(result.contains("forty-two"), "{result}");
}

#[test]
fn an_extension_writes_with_its_grant() {
    let user = User::new();
    let package = user.path("probe.wasm");
    fs::copy(althing_testing::built("extensions/probe"), &package).unwrap();
    let init = json!([{"must": ["action:kv.put.v1", {"key": "/out/a", "value": "written"}]}]);
    let grant = "{operations = ['action:kv.put.v1'], path = '/out/', reason = 'To test.'}";
    user.write(
        "probe.toml",
        &format!("name = 'probe'\ngrants = [{grant}]\nsettings.init = '{init}'"),
    );
    let _node = user.up();
    user.says(&["extension", "install", package.to_str().unwrap(), "--grant", "all"]);
    assert_eq!(user.says(&["kv", "get", "/out/a"]), "written");
}
