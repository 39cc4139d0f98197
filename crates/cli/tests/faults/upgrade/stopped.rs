//! Upgrades realms of a release that may not share a cluster with this version.

use super::{THINK, WRITES, machine_with, old_realm, released, writers};
use crate::load::Load;
use althing_harness::{Cluster, Machine, present_binary};
use althing_testing::until;
use std::path::PathBuf;

/// Delays state flushes, so that after kill -9 the last writes are only in the log.
const NO_FLUSH: &[&str] = &["data.flush_idle_ms=600000"];

fn older() -> PathBuf {
    released("ALTHING_OLDER_RELEASE")
}

async fn start_all(cluster: &mut Cluster) {
    for machine in &mut cluster.machines {
        machine.exchange(present_binary()).await;
    }
    cluster.until_switched().await;
}

/// Stops a realm with `stop` while one member is behind, and starts it with the present binary.
async fn upgrade_with_a_member_behind(stop: fn(&mut Machine)) {
    let (mut cluster, mut contents) = old_realm(&older(), NO_FLUSH).await;
    let mut load = Load::of(writers(&cluster, &older()).await, THINK);
    load.more_of_each().await;
    cluster.hand_over(0).await;
    stop(&mut cluster.machines[2]);
    load.more(WRITES).await;
    let ledger = load.stop().await;
    cluster.machines[..2].iter_mut().for_each(stop);

    // The member that is behind starts first, so that it has the first chance to lead.
    cluster.machines.rotate_right(1);
    start_all(&mut cluster).await;
    ledger.check(&mut cluster).await;
    contents.put_files(&cluster.machines[0], "new").await;
    contents.check(&cluster.machines, &["old", "new"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn a_stopped_realm_with_a_member_behind_starts() {
    upgrade_with_a_member_behind(Machine::terminate).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn a_crashed_realm_runs_its_last_entries() {
    upgrade_with_a_member_behind(Machine::kill).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn a_crashed_machine_runs_its_last_entries_by_the_old_rules() {
    let mut cluster = Cluster::on(vec![machine_with(older(), NO_FLUSH)]).await;
    let machine = &mut cluster.machines[0];
    machine.user.deploy("counter");
    machine.user.says(&["call", "counter", "increment"]);
    let status = machine.status().await.unwrap();
    assert!(status["durable_index"].as_u64() < status["index"].as_u64(), "{status}");
    machine.kill();

    start_all(&mut cluster).await;
    let user = &cluster.machines[0].user;
    assert_eq!(user.json(&["query", "counter", "value"])["output"], 1);
    assert_eq!(user.json(&["log", "verify"])["agrees"], true);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs the released binaries: cargo xtask test-upgrade"]
async fn an_older_member_is_refused_and_both_sides_name_the_remedy() {
    let (mut cluster, contents) = old_realm(&older(), &[]).await;
    for place in [0, 1] {
        cluster.machines[place].exchange(present_binary()).await;
    }
    let [new, _, old] = &cluster.machines[..] else { unreachable!() };
    new.until_upgrade_waits("Stop all machines").await;
    let is_told = async || old.user.run(&["status"]).out.contains("too old to share a cluster");
    until("the old member is told", is_told).await;
    until("a write", async || new.user.run(&["kv", "put", "/after", "1"]).code == 0).await;
    assert_ne!(old.user.run(&["kv", "get", "/after", "--read", "local"]).code, 0);

    cluster.machines[2].exchange(present_binary()).await;
    cluster.until_switched().await;
    assert_eq!(cluster.machines[2].user.says(&["kv", "get", "/after"]), "1");
    contents.check(&cluster.machines, &["old"]);
}
