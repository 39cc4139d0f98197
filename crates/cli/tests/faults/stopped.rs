//! A leader is paused, as if its machine slept or swapped, and later resumes.

use crate::{
    load::{Load, brisk},
    lots::rounds,
};
use althing_client::Options;
use althing_harness::Cluster;
use althing_operations::Freshness;
use althing_testing::until;
use serde_json::json;

const WRITES: u64 = 40;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_leader_steps_down_and_serves_no_stale_read() {
    let mut cluster = Cluster::of(3).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    for round in 0..rounds(3) {
        let before = format!("before {round}");
        let after = format!("after {round}");
        cluster.running().user.says(&["kv", "put", "/state", &before]);
        load.more(WRITES).await;
        let old = cluster.leader().await;
        let reader = cluster.machines[old].client(&cluster.key, Options::default()).await;
        cluster.machines[old].pause();
        let new = cluster.leader().await;
        assert_ne!(new, old);
        cluster.machines[new].user.says(&["kv", "put", "/state", &after]);
        load.more(WRITES).await;
        cluster.machines[old].resume();
        // Read immediately, while the resumed node may still consider itself the leader.
        let input = json!({"key": "/state"});
        let read = reader.call("query:kv.get.v1", input, Freshness::Linearizable).await.unwrap();
        assert_eq!(read["value"], json!(after));
        until("it follows the one that leads", async || {
            let statuses = cluster.statuses().await;
            let leader = |place: usize| Some(statuses[place].as_ref()?["leader"].clone());
            leader(old).is_some_and(|seen| seen.is_number()) && leader(old) == leader(new)
        })
        .await;
    }
    let ledger = load.stop().await;
    eprintln!(
        "{} writes, the slowest took {:?}; errors: {:#?}",
        ledger.acknowledged(),
        ledger.stall(),
        ledger.errors()
    );
    ledger.check(&mut cluster).await;
}
