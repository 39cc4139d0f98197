//! Tests a network partition in which both sides believe that they hold the same lease.

use super::{Queue, each_took_effect_once, worker::Worker};
use crate::load::brisk;
use althing_harness::{Cluster, Network};
use althing_protocol::{Kind, Result};
use althing_testing::until;
use serde_json::{Value, json};

/// Acquires the lease and returns its fence.
async fn acquire(side: &Queue, seconds: u64) -> Result<Value> {
    let input = json!({"name": "backup", "ttl_us": seconds * 1_000_000});
    Ok(side.call("action:leases.acquire.v1", input).await?["fence"].take())
}

async fn write(side: &Queue, fence: &Value) -> Result<Value> {
    let input = json!({"key": "/fenced", "value": "1", "lease": "backup", "fence": fence});
    side.call("action:kv.put.v1", input).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_majority_side_lease_holder_can_write() {
    let network = Network::of(3);
    let mut cluster = Cluster::on(network.machines()).await;
    cluster.hand_over(0).await;
    // Both sides sign with the same key, so only the fence distinguishes the two holders.
    let minority = Queue(cluster.machines[0].client(&cluster.key, brisk()).await);
    let majority = Queue::at(&cluster, 1).await;
    let old = Worker::at(&cluster.machines[0], "old", &["--lease", "3s"]);
    majority.add(1, "gate", json!({})).await;
    old.until_at_gate().await;
    let old_fence = acquire(&minority, 3).await.unwrap();

    network.cut(0);
    old.open_gate();
    assert_eq!(write(&minority, &old_fence).await.unwrap_err().kind, Kind::Unavailable);
    let mut new_fence = Value::Null;
    until("the majority gives the name anew", async || {
        acquire(&majority, 600).await.map(|fence| new_fence = fence).is_ok()
    })
    .await;
    let written = write(&majority, &new_fence).await.unwrap();
    let new = Worker::at(&cluster.machines[1], "new", &[]);
    new.until_at_gate().await;
    for (machine, holder) in cluster.machines.iter().zip(["old", "new"]) {
        let job = machine.user.json(&["job", "show", "1", "--read", "local"]);
        assert_eq!([&job["state"], &job["worker"]], ["running", holder]);
    }

    network.mend();
    cluster.agree().await;
    let minority = Queue::at(&cluster, 0).await;
    assert_eq!(write(&minority, &old_fence).await.unwrap_err().kind, Kind::Conflict);
    new.open_gate();
    each_took_effect_once(&mut cluster, 1).await;
    assert_eq!(minority.job(1).await["written"], json!(["/results/1-new"]));
    let fenced = cluster.machines[0].user.json(&["kv", "get", "/fenced"]);
    assert_eq!([&fenced["create"], &fenced["modify"]], [&written["modify"]; 2]);
}
