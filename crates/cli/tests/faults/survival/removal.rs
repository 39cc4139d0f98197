//! Tests that the node enforces its member removal checks for every kind of client.

use super::{NO_COPIES, says, until_status_says};
use crate::capsules::{HttpClients as _, noise};
use althing_client::Options;
use althing_harness::{Cluster, Machine};
use althing_protocol::{Cause, sys};
use althing_testing::until;
use serde_json::json;
use std::{fs, thread};

const DRAIN: &str = "action:capsule.drain.v1";
const REMOVE: &str = "action:member.remove.v1";

/// Starts two keepers storing `/photo`, and flips a bit in the first one's copy.
async fn pair_with_one_good_copy(photo: &[u8], settings: &[&str]) -> Cluster {
    let mut cluster = Cluster::with(1, settings).await;
    cluster.add_as("learner", Machine::new(&[])).await;
    let http = cluster.machines[0].http();
    http.put("/photo", photo).ok();
    http.settle().await;
    let chunk = cluster.machines[0].chunks().remove(0);
    let mut bytes = fs::read(&chunk).unwrap();
    bytes[100] ^= 1;
    fs::write(chunk, bytes).unwrap();
    cluster
}

fn remove_as_assistant(machine: &Machine, id: u64) -> String {
    says(machine, "mcp pick member_remove");
    let params = json!({"name": "member_remove", "arguments": {"id": id}});
    let call = json!({"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params});
    let accept = "accept: application/json, text/event-stream";
    let reply = machine.http().send("/mcp", &["--json", &call.to_string(), "-H", accept]);
    String::from_utf8(reply.ok()).unwrap()
}

fn realm_keys(machine: &Machine) -> usize {
    machine.http().call("action:keys.export.v1", json!({}))["keys"].as_array().unwrap().len()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removal_first_repairs_the_remaining_copy_reports_progress_and_rotates_the_keys() {
    let photo = noise(1, 20 << 20);
    let mut cluster =
        pair_with_one_good_copy(&photo, &["capsules.background_bytes_per_second=1048576"]).await;
    let http = cluster.machines[0].http();
    http.try_call(REMOVE, json!({"id": 2})).refused(409, "read their copies back");
    assert!(says(&cluster.machines[0], "member remove 2 --yes").contains("realm keys: rotated"));
    drop(cluster.machines.pop());
    assert!(http.get("/photo").ok() == photo);
    assert_eq!(realm_keys(&cluster.machines[0]), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_with_the_last_good_copy_cannot_be_removed_while_offline() {
    let photo = noise(1, 300_000);
    let mut cluster = pair_with_one_good_copy(&photo, &[]).await;
    let http = cluster.machines[0].http();
    cluster.machines[1].kill();
    until_status_says(&cluster.machines[0], "is offline").await;
    let refusal = cluster.machines[0].user.fails(&["member", "remove", "2", "--yes"]).2;
    assert!(refusal.contains("the only good copy of 1 file"), "{refusal}");

    cluster.machines[1].start().await;
    says(&cluster.machines[1], "leave --yes");
    drop(cluster.machines.pop());
    assert!(http.get("/photo").ok() == photo);
    until("the keys are rotated", async || realm_keys(&cluster.machines[0]) == 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removing_the_only_keeper_requires_accepting_data_loss() {
    let cluster = Cluster::on(vec![Machine::new(&[NO_COPIES]), Machine::new(&[])]).await;
    let [pi, nas] = [0, 1].map(|place| cluster.machines[place].http());
    until("a put", async || pi.put("/photo", &noise(1, 1_000)).success().is_some()).await;
    let stays = "no other member has a complete copy of 1 file";
    pi.try_call(REMOVE, json!({"id": 2})).refused(409, stays);
    nas.try_call("action:node.leave.v1", json!({})).refused(409, stays);
    let answer = remove_as_assistant(&cluster.machines[0], 2);
    assert!(answer.contains(stays), "{answer}");
    let signer = cluster.machines[0].client(&cluster.key, Options::default()).await;
    let refusal = signer.submit(vec![sys::member_remove(2)]).await.unwrap_err();
    assert!(refusal.is(Cause::WouldLoseFiles), "{refusal}");

    pi.call(REMOVE, json!({"id": 2, "lose_files": true}));
    assert_eq!(realm_keys(&cluster.machines[0]), 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn simultaneous_requests_to_drain_members_all_succeed() {
    let cluster = Cluster::of(3).await;
    let clients: Vec<_> = cluster.machines.iter().map(|machine| machine.http()).collect();
    clients[0].put("/photo", &noise(1, 1_000)).ok();
    clients[0].settle().await;
    thread::scope(|scope| {
        for http in &clients {
            for member in [2, 3] {
                scope.spawn(move || http.call(DRAIN, json!({"member": member})));
            }
        }
    });
    let health = clients[0].call("query:capsule.health.v1", json!({}));
    for place in [1, 2] {
        assert_eq!(health["members"][place]["state"], "leaving", "{health}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_needed_for_quorum_is_not_marked_as_leaving() {
    let mut cluster = Cluster::of(3).await;
    let http = cluster.machines[0].http();
    http.put("/photo", &noise(1, 1_000)).ok();
    http.settle().await;
    cluster.machines[2].kill();
    until_status_says(&cluster.machines[0], "is offline").await;
    let second = cluster.machines[1].http();
    for (operation, input) in [(REMOVE, json!({"id": 2})), ("action:node.leave.v1", json!({}))] {
        second.try_call(operation, input).refused(409, "its vote is still needed");
        let health = http.call("query:capsule.health.v1", json!({}));
        assert_eq!(health["members"][1]["state"], "answers", "{operation}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removing_the_local_member_reports_success() {
    let cluster = Cluster::of(3).await;
    assert!(says(&cluster.machines[0], "member remove 1 --yes").contains("Its node stops now"));
}
