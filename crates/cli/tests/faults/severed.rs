//! Network partitions between running nodes.

use crate::{
    load::{Load, brisk},
    lots::{Lots, rounds},
};
use althing_harness::{Cluster, Network};
use althing_operations::Freshness;
use althing_protocol::{Kind, Result};
use althing_testing::until;
use serde_json::{Value, json};

const WRITES: u64 = 40;

async fn state(cluster: &Cluster, place: usize) -> Result<Value> {
    let client = cluster.machines[place].client(&cluster.key, brisk()).await;
    let input = json!({"key": "/state"});
    let item = client.call("query:kv.get.v1", input, Freshness::Linearizable).await?;
    Ok(item["value"].clone())
}

async fn term(cluster: &mut Cluster, place: usize) -> u64 {
    cluster.machines[place].status().await.unwrap()["term"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_partitioned_leader_commits_nothing_and_serves_no_stale_read() {
    let network = Network::of(3);
    let mut cluster = Cluster::on(network.machines()).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    cluster.running().user.says(&["kv", "put", "/state", "old"]);
    let old = cluster.leader().await;
    let follower = cluster.follower().await;
    network.cut(old);
    until("another leads", async || {
        let status = cluster.machines[follower].status().await;
        let status = status.unwrap();
        status["leader"].is_number() && status["leader"] != json!(old + 1)
    })
    .await;
    cluster.machines[follower].user.says(&["kv", "put", "/state", "new"]);
    let refused = state(&cluster, old).await.unwrap_err();
    assert_eq!(refused.kind, Kind::Unavailable, "{refused}");
    load.more(WRITES).await;

    network.mend();
    assert_eq!(state(&cluster, old).await.unwrap(), "new");
    load.more(WRITES).await;
    load.stop().await.check(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_way_links_do_not_block_other_nodes() {
    let network = Network::of(3);
    let mut lots = Lots::draw();
    let mut cluster = Cluster::on(network.machines()).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    let mut kinds =
        ["the leader is mute", "the leader is deaf", "a follower is mute", "a follower is deaf"];
    lots.shuffle(&mut kinds);
    for kind in kinds.into_iter().cycle().take(rounds(kinds.len())) {
        load.more(WRITES).await;
        let leader = cluster.leader().await;
        let ill = if kind.contains("leader") { leader } else { cluster.follower().await };
        let before = term(&mut cluster, leader).await;
        for other in (0..3).filter(|place| *place != ill) {
            match kind.contains("mute") {
                true => network.silence(ill, other),
                false => network.silence(other, ill),
            }
        }
        // The two nodes that can still communicate form a majority and have a leader.
        load.more(3 * WRITES).await;
        network.mend();
        cluster.agree_on_leader().await;
        let passed = term(&mut cluster, leader).await - before;
        eprintln!("{kind}: {passed} terms passed");
        assert!(ill == leader || passed == 0, "a follower that hears nobody disturbed the others");
    }
    load.stop().await.check(&mut cluster).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nothing_commits_until_quorum_is_restored() {
    let network = Network::of(3);
    let mut cluster = Cluster::on(network.machines()).await;
    let mut load = Load::start(cluster.clients(brisk()).await);
    load.more(WRITES).await;
    cluster.running().user.says(&["kv", "put", "/state", "known"]);
    // A follower may apply the write after its acknowledgement. A linearizable read waits for that.
    for machine in &cluster.machines {
        machine.user.says(&["kv", "get", "/state", "--read", "linearizable"]);
    }
    (0..3).for_each(|place| network.cut(place));
    for place in 0..3 {
        let refused = state(&cluster, place).await.unwrap_err();
        assert_eq!(refused.kind, Kind::Unavailable, "{refused}");
        // The node still serves local reads.
        let local = cluster.machines[place].user.json(&["kv", "get", "/state", "--read", "local"]);
        assert_eq!(local["value"], "known");
    }
    network.mend();
    load.more(WRITES).await;
    load.stop().await.check(&mut cluster).await;
}
