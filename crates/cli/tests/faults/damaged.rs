//! Tests log corruption that occurs while a node is down.

use crate::load::{Load, brisk};
use althing_harness::{Cluster, Machine};
use std::{
    fs::{self, File},
    io::Write as _,
    os::unix::fs::FileExt as _,
    path::PathBuf,
    process::Command,
};

const WRITES: u64 = 60;

/// Returns the path of the node's last WAL segment.
fn last_segment(machine: &Machine) -> PathBuf {
    let entries = fs::read_dir(machine.data().join("realm/log/wal")).unwrap();
    entries.map(|entry| entry.unwrap().path()).max().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_unacknowledged_tail_is_dropped() {
    let mut cluster = Cluster::of(3).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    let place = cluster.follower().await;
    cluster.machines[place].kill();
    load.more(WRITES).await;
    // Simulate a torn write from a power failure.
    let mut segment =
        File::options().append(true).open(last_segment(&cluster.machines[place])).unwrap();
    segment.write_all(&[0, 0, 0, 1, 0xff, 0, 0xff, 0xff, 7]).unwrap();
    cluster.machines[place].start().await;
    let log = cluster.machines[place].log();
    assert!(log.contains("dropping a tail that was never acknowledged"), "{log}");
    load.more(WRITES).await;
    load.stop().await.check(&mut cluster).await;
}

/// A briefly full disk can fail a log write, yet still persist the state that includes that entry.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn log_verifies_after_falling_behind_the_state() {
    let mut cluster = Cluster::of(3).await;
    let place = cluster.follower().await;
    let machine = &mut cluster.machines[place];
    let log = machine.data().join("realm/log");
    let shorter = machine.user.path("shorter");
    machine.terminate();
    assert!(Command::new("cp").arg("-a").args([&log, &shorter]).status().unwrap().success());
    machine.start().await;
    machine.user.says(&["kv", "put", "/a", "1"]);
    cluster.agree().await;

    let machine = &mut cluster.machines[place];
    machine.terminate();
    fs::remove_dir_all(&log).unwrap();
    fs::rename(shorter, log).unwrap();
    machine.start().await;
    assert!(machine.number("first_kept").await > 1);
    machine.user.says(&["kv", "put", "/b", "2"]);
    cluster.agree().await;
    cluster.verify();
}

/// Corrupts a node's log, checks that it refuses to run, and replaces it with a new machine.
async fn is_replaced(damage: impl FnOnce(&File, u64)) {
    let mut cluster = Cluster::of(3).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    let place = cluster.follower().await;
    let member = cluster.machines[place].status().await.unwrap()["member"].to_string();
    cluster.machines[place].kill();
    let path = last_segment(&cluster.machines[place]);
    let segment = File::options().read(true).write(true).open(&path).unwrap();
    // Zeros follow the records.
    let used = fs::read(&path).unwrap().iter().rposition(|byte| *byte != 0).unwrap();
    damage(&segment, used as u64);
    let damaged = fs::read(&path).unwrap();
    let said = cluster.machines[place].refuses_to_start().await;
    assert!(said.contains("the log is damaged"), "{said}");
    assert_eq!(fs::read(&path).unwrap(), damaged, "it is evidence");

    let remove = cluster.running().user.json(&["member", "remove", &member, "--yes"]);
    assert!(remove["index"].is_number(), "{remove}");
    let new = cluster.add(Machine::new(&[])).await;
    let status = cluster.machines[new].status().await.unwrap();
    assert_eq!((status["member"].as_u64(), status["voters"].as_u64()), (Some(4), Some(3)));
    load.more(WRITES).await;

    // Kill another node, so that the quorum depends on the replacement's vote.
    let leader = cluster.leader().await;
    let victim = if leader == new { cluster.follower().await } else { leader };
    cluster.machines[victim].kill();
    load.more(WRITES).await;
    cluster.machines[victim].start().await;
    load.stop().await.check(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_a_flipped_bit_in_acknowledged_entries_is_replaced() {
    is_replaced(|segment, length| {
        let mut byte = [0];
        segment.read_exact_at(&mut byte, length / 2).unwrap();
        segment.write_all_at(&[byte[0] ^ 0x10], length / 2).unwrap();
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_lost_acknowledged_entries_is_replaced() {
    is_replaced(|segment, length| segment.set_len(length / 2).unwrap()).await;
}
