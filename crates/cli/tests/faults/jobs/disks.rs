//! Tests jobs when a node's or worker's disk is full.

use super::{Queue, each_took_effect_once, worker::Worker};
use crate::{
    disks::{MIB, SmallDisk},
    load::brisk,
};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_with_a_full_disk_rejects_new_jobs_and_keeps_existing_ones() {
    let node =
        Machine::new(&["data.disk_low_water_bytes=16777216", "capsules.reserve_bytes=25165824"]);
    let disk = SmallDisk::of(&node, 96 * MIB);
    let mut cluster = Cluster::on(vec![node]).await;
    let queue = Queue(cluster.running().client(&cluster.key, brisk()).await);
    let worker = Worker::at(cluster.running(), "patient", &["--slots", "2", "--lease", "3s"]);
    queue.add(5, "gate", json!({})).await;
    worker.until_at_gate().await;

    disk.fill(12 * MIB);
    until("the node knows", async || {
        cluster.machines[0].status().await.is_some_and(|status| status["is_disk_low"] == true)
    })
    .await;
    worker.open_gate();
    let refused = queue.call("action:jobs.dispatch.v1", json!({"type": "gate"})).await.unwrap_err();
    assert!(refused.message.contains("disk"), "{refused}");
    assert_eq!(queue.overview().await.entered.done, 0);

    disk.empty();
    each_took_effect_once(&mut cluster, 5).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn worker_with_a_full_disk_fails_the_attempt_without_a_partial_result() {
    let desk = Machine::new(&[]);
    let disk = SmallDisk::of(&desk, 8 * MIB);
    let mut cluster = Cluster::of(1).await;
    let queue = Queue::at(&cluster, 0).await;
    let worker = Worker::at(cluster.running(), "full", &["--dir", desk.data().to_str().unwrap()]);
    queue.add(1, "gate", json!({})).await;
    worker.until_at_gate().await;

    disk.fill(0);
    worker.open_gate();
    until("the attempt fails", async || queue.job(1).await["error"].is_string()).await;
    assert!(queue.results().await.is_empty());

    disk.empty();
    each_took_effect_once(&mut cluster, 1).await;
    assert_eq!(cluster.running().user.says(&["file", "get", "/results/1-full"]), "full");
}
