//! Tests chunk replication and recovery of lost copies.

use super::{MIB, flip, noise, transform};
use crate::capsules::HttpClients as _;
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use std::fs;

#[tokio::test]
async fn data_survives_corruption_a_lost_folder_and_a_lost_machine() {
    let mut cluster = Cluster::of(3).await;
    let [one, two, three] = [0, 1, 2].map(|place| cluster.machines[place].http());
    let early = noise(1, 14 * MIB);
    let late = noise(2, 3 * MIB);
    three.put("/early", &early).ok();
    // Immediately kill the node that accepted the put, and wipe its disk.
    cluster.machines[2].kill();
    fs::remove_dir_all(cluster.machines[2].data().join("capsules")).unwrap();
    cluster.agree_on_leader().await;
    assert!(one.get("/early").ok() == early);
    two.put("/late", &late).ok();
    cluster.machines[2].start().await;
    one.settle().await;
    let whole = cluster.machines[0].stored();
    assert!(whole > 17 * MIB && cluster.machines[2].stored() == whole);

    let chunks = cluster.machines[1].chunks();
    chunks.iter().for_each(flip);
    assert!(two.get("/late").ok() == late);
    assert!((1..chunks.len() as u64).contains(&one.sum("action:capsule.verify.v1", "mended")));
    assert_eq!(one.sum("action:capsule.verify.v1", "mended"), 0);

    cluster.machines[2].kill();
    cluster.agree_on_leader().await;
    cluster.machines[0].user.says(&["member", "remove", "3", "--yes"]);
    assert_eq!(one.metric("keys"), 2, "a removal rotates the keys");
    let new = cluster.add(Machine::new(&[])).await;
    one.settle().await;
    cluster.machines[..2].iter_mut().for_each(Machine::kill);
    let last = cluster.machines[new].http();
    assert!(
        last.get("/early?read=local").ok() == early && last.get("/late?read=local").ok() == late
    );
}

#[tokio::test]
async fn put_is_not_acknowledged_without_a_majority_of_keepers() {
    let full = ["capsules.reserve_bytes=1000000000000000000"];
    let cluster = Cluster::on(vec![Machine::new(&[]), Machine::new(&full)]).await;
    let http = cluster.machines[0].http();
    http.put("/a", &noise(3, 30 * MIB)).refused(429, "needs 2 of 2, and got 1: member 2: disk");
    http.get("/a").refused(404, "does not exist");
}

#[tokio::test]
async fn transforms_run_on_the_keeper_and_only_the_result_is_transferred() {
    let mut cluster = Cluster::of(2).await;
    let [keeper, small] = [0, 1].map(|place| cluster.machines[place].http());
    let bytes = noise(4, 8 * MIB);
    small.put("/thin/a", &bytes).ok();
    keeper.set_transform("/thin", "on-read", &transform("(local.set $len (i32.const 1))"));
    cluster.machines[1].terminate();
    cluster.machines[1].set("capsules.keep=false");
    cluster.machines[1].start().await;
    until("the node keeps no copy", async || small.metric("keeps") == 0).await;
    small.settle().await;
    small.sum("action:capsule.gc.v1", "freed_bytes");
    assert_eq!(cluster.machines[1].stored(), 0);

    let before = small.metric("peer_received_bytes_total");
    assert_eq!(
        small.get("/thin/a").ok(),
        bytes.iter().copied().step_by(64 << 10).collect::<Vec<_>>()
    );
    assert!(small.metric("peer_received_bytes_total") - before < 4_096);
    assert!(small.get("/thin/a?raw=true").ok() == bytes);
    assert!(small.metric("peer_received_bytes_total") - before > bytes.len());

    assert!(!keeper.needs("keys-rotate"));
    cluster.machines[1].user.says(&["leave", "--yes"]);
    until("the keys are rotated", async || keeper.metric("keys") == 2).await;
    assert!(!keeper.needs("keys-rotate"));
}
