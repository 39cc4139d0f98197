//! Tests the writes between an image and a power cut, which no disk records as acknowledged.

use super::{owners, proceed, salvage};
use crate::survival::{SPLIT, cut_power, put_image_back, says, take_image, until_status_says};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use std::{array, fs};

/// Rolls a machine back to an image that lacks only `write`, whose commit is not recorded on any disk.
async fn image_just_before(write: &str) -> Cluster {
    lose_write_of(owners(array::from_fn(|_| Machine::new(&[]))).await, write).await
}

async fn lose_write_of(mut cluster: Cluster, write: &str) -> Cluster {
    cluster.machines[0].user.write("note", "acknowledged");
    let write = write.replace("NOTE", &cluster.machines[0].user.path("note").to_string_lossy());
    // Warm up, since the first write of each kind takes several entries.
    says(&cluster.machines[0], &write.replace("/last", "/first"));
    cluster.machines[2].terminate();
    says(&cluster.machines[0], "kv put /last older");
    cluster.machines[1].pause();
    take_image(&cluster.machines[1]);
    cluster.machines[1].resume();
    // Keep the current history file, since a poll saved after the write would give the first machine extra information.
    let memory = cluster.machines[0].data().join("realm/log/history");
    let before = fs::read(&memory).unwrap();
    says(&cluster.machines[0], &write);
    cut_power(&mut cluster.machines);
    fs::write(memory, before).unwrap();
    put_image_back(&cluster.machines[1]);
    for place in [1, 2] {
        cluster.machines[place].start().await;
    }
    proceed(&cluster.machines[1]).await;
    says(&cluster.machines[1], "kv put /other side");
    cluster
}

/// Runs the salvage that `status` suggests. If a node-generated entry followed the write, its commit is on disk and a
/// split is reported instead.
async fn salvage_as_told(cluster: &mut Cluster) -> &'static str {
    cluster.machines[0].start().await;
    if until_status_says(&cluster.machines[2], "althing salvage").await.contains(SPLIT) {
        salvage(cluster, 0).await;
        return "/last";
    }
    let first = &cluster.machines[0];
    assert!(says(first, "salvage --last-writes --dry-run").contains("/last.salvaged"));
    says(first, "salvage --last-writes");
    assert_eq!(says(first, "kv get /last"), "older");
    let status = || cluster.machines[2].user.run(&["status"]).out;
    until("the notice ends", async || !status().contains("salvage")).await;
    "/last.salvaged"
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_key_written_between_an_image_and_a_power_cut_is_kept() {
    let mut cluster = image_just_before("kv put /last acknowledged").await;
    let path = salvage_as_told(&mut cluster).await;
    assert_eq!(says(cluster.running(), &format!("kv get {path}")), "acknowledged");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_written_between_an_image_and_a_power_cut_is_kept() {
    let mut cluster = image_just_before("file put NOTE /last").await;
    let path = salvage_as_told(&mut cluster).await;
    assert_eq!(says(cluster.running(), &format!("file get {path}")), "acknowledged");
}

/// Salvages the directory of the first machine, which has stopped, and checks that its last write is back.
fn salvage_directory(cluster: &Cluster, is_split: bool) {
    // Without a split, the old log has nothing that the realm lacks.
    let after = if is_split { "" } else { " --after 1000000" };
    let line = format!("salvage {}{after}", cluster.machines[0].data().display());
    says(&cluster.machines[1], &line);
    let path = if is_split { "/last" } else { "/last.salvaged" };
    assert_eq!(says(&cluster.machines[1], &format!("kv get {path}")), "acknowledged");
}

/// Cuts the first machine's power after it has truncated its log, but before it has set the write aside. Returns
/// whether it found a split instead.
async fn interrupt_catching_up(cluster: &mut Cluster) -> bool {
    // This blocks the temporary file, because anything at the final name makes the node announce writes to salvage.
    let obstacle = cluster.machines[0].data().join("realm/log/replaced.new");
    fs::create_dir(&obstacle).unwrap();
    cluster.machines[0].start().await;
    let user = &cluster.machines[0].user;
    let is_split = || user.run(&["status"]).out.contains(SPLIT);
    until("the node has caught up or split", async || {
        is_split() || user.run(&["kv", "get", "/other"]).out.contains("side")
    })
    .await;
    let is_split = is_split();
    cut_power(&mut cluster.machines[..1]);
    fs::remove_dir(obstacle).unwrap();
    is_split
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn salvaging_an_old_directory_also_copies_what_it_had_set_aside() {
    let mut cluster = image_just_before("kv put /last acknowledged").await;
    cluster.machines[0].start().await;
    let is_split = until_status_says(&cluster.machines[2], "althing salvage").await.contains(SPLIT);
    cluster.machines[0].terminate();
    salvage_directory(&cluster, is_split);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn salvaging_an_old_directory_also_copies_what_it_had_yet_to_set_aside() {
    let mut cluster = image_just_before("kv put /last acknowledged").await;
    let is_split = interrupt_catching_up(&mut cluster).await;
    salvage_directory(&cluster, is_split);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_last_write_survives_a_second_power_cut_while_catching_up() {
    let mut cluster = image_just_before("kv put /last acknowledged").await;
    interrupt_catching_up(&mut cluster).await;
    let path = salvage_as_told(&mut cluster).await;
    assert_eq!(says(cluster.running(), &format!("kv get {path}")), "acknowledged");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_private_write_that_was_set_aside_is_not_salvaged_unasked() {
    let cluster = owners(array::from_fn(|_| Machine::new(&[]))).await;
    says(&cluster.machines[0], "private add /diary local");
    let mut cluster = lose_write_of(cluster, "kv put /diary/last secret").await;
    cluster.machines[0].start().await;
    until_status_says(&cluster.machines[2], "althing salvage").await;
    cluster.machines[0].terminate();
    let old = cluster.machines[0].data().display().to_string();
    let ran = cluster.machines[1].user.run(&["salvage", &old, "--after", "1"]);
    assert!(ran.code == 1 && ran.out.contains("/diary/last: was private"), "{ran:?}");
}
