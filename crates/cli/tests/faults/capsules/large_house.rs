//! More than three keepers, of which some are always off.

use super::{HttpClients as _, MIB, alone, noise};
use crate::survival::{FULL, OFTEN_OFF, says};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;
use std::fs;

const SOON_GONE: &str = "capsules.gone_seconds=3";

/// Three voters, and learners up to `count`. Returns once all have reported their room.
async fn house(count: usize, settings: &[&str]) -> Cluster {
    let mut cluster = Cluster::with(3, settings).await;
    for _ in 3..count {
        cluster.add_as("learner", Machine::new(settings)).await;
    }
    until("all have reported their room", async || {
        cluster.running().user.json(&["members"]).to_string().matches("capsules_free").count()
            >= count
    })
    .await;
    cluster
}

async fn until_gone(machine: &Machine, member: usize) {
    until("the member counts as gone", async || {
        let health = machine.http().call("query:capsule.health.v1", json!({}));
        health["members"][member - 1]["state"] == "gone"
    })
    .await;
}

fn chunks_on_running(cluster: &Cluster) -> usize {
    cluster.machines.iter().filter(|it| it.runs()).map(|it| it.chunks().len()).sum()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn twenty_nodes_store_lose_two_members_repair_and_read_every_file() {
    const FILES: usize = 100;
    // All twenty share the cores of one machine.
    let mut cluster = house(20, &["capsules.gone_seconds=10", "timings.election_ms=2000"]).await;
    let file = |number: usize| noise(number as u64, 20_000);
    for number in 0..FILES {
        cluster.machines[number % 20].http().put(&format!("/photos/{number}"), &file(number)).ok();
    }
    let http = cluster.machines[0].http();
    http.until_whole().await;
    assert!(cluster.machines.iter().all(|machine| machine.stored() > 0));

    for place in [2, 11] {
        cluster.machines[place].kill();
    }
    http.until_whole().await;
    assert!(chunks_on_running(&cluster) >= 3 * FILES);
    // Only a repaired file is sure to outlive two further members.
    for place in [5, 17] {
        cluster.machines[place].kill();
    }
    for number in 0..FILES {
        assert!(http.get(&format!("/photos/{number}")).ok() == file(number));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn puts_and_collections_go_on_without_two_of_the_first_three_members() {
    let mut cluster = Cluster::with(5, &[SOON_GONE]).await;
    let http = cluster.machines[0].http();
    http.put("/early", &noise(1, 100_000)).ok();
    http.until_whole().await;
    cluster.machines[1..3].iter_mut().for_each(Machine::kill);
    cluster.agree_on_leader().await;
    http.put("/at-once", &noise(2, 100_000)).ok();
    for member in [2, 3] {
        until_gone(&cluster.machines[0], member).await;
    }
    http.put("/late", &noise(3, 100_000)).ok();
    http.until_whole().await;
    // A stand-in for a slow member may have left a fourth copy.
    http.gc();
    assert_eq!(chunks_on_running(&cluster), 9);
    http.remove("/early");
    says(&cluster.machines[0], "file gc");
    assert_eq!(chunks_on_running(&cluster), 6);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_skipped_member_finishes_no_old_put_and_shares_no_old_chunk() {
    let mut cluster = house(4, &[SOON_GONE]).await;
    let ([first, last], bytes) = ([0, 3].map(|at| cluster.machines[at].http()), noise(1, 2 * MIB));
    first.put("/stays", b"text").ok();
    last.put("/photo?upload=u", &bytes).ok();
    let input = json!({"path": "/photo", "upload": "u", "size": bytes.len(), "sign": true});
    let ticket = last.call("action:capsule.put.v1", input)["unsigned"]["ticket"].clone();
    cluster.machines[3].pause();
    until_gone(&cluster.machines[0], 4).await;
    assert!(first.gc() as usize > bytes.len());

    cluster.machines[3].resume();
    cluster.agree().await;
    last.try_call("action:capsule.confirm.v1", json!({"ticket": ticket}))
        .refused(503, "this machine was off");
    last.put("/photo", &bytes).ok();
    assert_eq!(last.metric("shared_bytes_total"), 0);
    assert!(first.get("/photo").ok() == bytes);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_laptop_stops_no_put() {
    let mut cluster = Cluster::of(1).await;
    cluster.add_as("learner", Machine::new(&[OFTEN_OFF, FULL])).await;
    for machine in &cluster.machines {
        machine.http().put("/photo", &noise(1, MIB)).ok();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn just_after_a_start_known_chunks_are_shared_and_a_missing_one_is_noticed() {
    let mut node = alone(&[]).await;
    let folder = node.user.path("photos");
    fs::create_dir(&folder).unwrap();
    for number in 0..600 {
        fs::write(folder.join(number.to_string()), noise(number, 100)).unwrap();
    }
    says(&node, &format!("file put {} /first", folder.display()));
    node.terminate();
    node.start().await;
    says(&node, &format!("file put {} /second", folder.display()));
    assert_eq!(node.chunks().len(), 600);

    node.terminate();
    fs::remove_file(&node.chunks()[0]).unwrap();
    node.start().await;
    until("both files with that chunk are lost", async || {
        node.http().call("query:capsule.health.v1", json!({}))["lost"]["count"] == 2
    })
    .await;
}
