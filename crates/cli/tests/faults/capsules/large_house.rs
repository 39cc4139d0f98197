//! Tests clusters with more than three keepers, some of them offline.

use super::{HttpClients as _, MIB, alone, noise};
use crate::survival::{FULL, OFTEN_OFF, says};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;
use std::fs;

const SOON_GONE: &str = "capsules.gone_seconds=3";

/// Starts `count` nodes (three voters, the rest learners), and waits until all have reported their free space.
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
async fn twenty_node_cluster_repairs_all_files_after_losing_two_members() {
    const FILES: usize = 100;
    // Use long timeouts, since all twenty nodes share one machine's cores.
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
    // Kill two more members. Files are only guaranteed to survive this if they were repaired.
    for place in [5, 17] {
        cluster.machines[place].kill();
    }
    for number in 0..FILES {
        assert!(http.get(&format!("/photos/{number}")).ok() == file(number));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn puts_and_gc_work_without_two_of_the_first_three_members() {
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
    // A substitute for a slow member may have stored a fourth copy.
    http.gc();
    assert_eq!(chunks_on_running(&cluster), 9);
    http.remove("/early");
    says(&cluster.machines[0], "file gc");
    assert_eq!(chunks_on_running(&cluster), 6);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_skipped_by_gc_does_not_finish_stale_puts_or_reuse_stale_chunks() {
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
async fn one_full_member_does_not_block_puts() {
    let mut cluster = Cluster::of(1).await;
    cluster.add_as("learner", Machine::new(&[OFTEN_OFF, FULL])).await;
    for machine in &cluster.machines {
        machine.http().put("/photo", &noise(1, MIB)).ok();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dedupe_works_right_after_startup_and_detects_missing_chunks() {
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
