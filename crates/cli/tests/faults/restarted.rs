//! Tests a rolling restart of all nodes, as performed during an upgrade.

use crate::{load::Load, lots::rounds};
use althing_client::Options;
use althing_harness::Cluster;
use althing_testing::until;

const WRITES: u64 = 40;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rolling_restart_causes_no_client_errors() {
    let mut cluster = Cluster::of(3).await;
    // Ordinary clients, unaware of the restarts.
    let mut load = Load::start(cluster.clients(Options::default()).await);
    for place in (0..3).cycle().take(3 * rounds(1)) {
        load.more(WRITES).await;
        cluster.machines[place].terminate();
        load.more(WRITES).await;
        cluster.machines[place].start().await;
        let leader = cluster.leader().await;
        let goal =
            cluster.machines[leader].status().await.map_or(0, |s| s["index"].as_u64().unwrap());
        until("it has caught up", async || {
            let status = cluster.machines[place].status().await;
            status.is_some_and(|status| status["index"].as_u64() >= Some(goal))
        })
        .await;
    }
    load.more(WRITES).await;
    let ledger = load.stop().await;
    eprintln!("{} writes, the slowest took {:?}", ledger.acknowledged(), ledger.stall());
    assert!(ledger.errors().is_empty(), "{:#?}", ledger.errors());
    ledger.check(&mut cluster).await;
}
