//! Tests that a watcher receives each change exactly once across node failures.

use althing_client::{Client, KeyChange, Options, Watch};
use althing_harness::Cluster;
use althing_protocol::sys;
use althing_testing::until;
use futures::StreamExt as _;
use std::time::Duration;

const WRITES: usize = 60;
/// The number of changes received before the leader is killed.
const CHANGES_BEFORE_KILL: usize = 20;
/// Timeout for detecting a hang.
const PATIENCE: Duration = Duration::from_secs(60);

/// Follows `watch` until `enough` changes have arrived or the node is gone. Appends them to `heard`, and advances
/// `watch` past them.
async fn follow(client: &Client, watch: &mut Watch, heard: &mut Vec<KeyChange>, enough: usize) {
    let Ok(mut changes) = client.watch(watch).await else { return };
    while heard.len() < enough
        && let Some(Ok(change)) = changes.next().await
    {
        (watch.from, watch.after) = (change.index, Some(change.position));
        heard.push(change);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_watch_resumes_at_another_node_when_the_leader_dies() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let follower = cluster.follower().await;
    let options = Options::default;
    let writer = cluster.machines[follower].client(&cluster.key, options()).await;
    let first = writer.submit(vec![sys::put("/told/first", "")]).await.unwrap()[0].index;
    let writes = tokio::spawn(async move {
        for n in 0..WRITES {
            writer.submit(vec![sys::put("/told/n", n.to_string())]).await.unwrap();
        }
    });

    let mut heard = Vec::new();
    let mut watch = Watch { key: b"/told/".to_vec(), is_prefix: true, from: first, after: Some(0) };
    let client = cluster.machines[leader].client(&cluster.key, options()).await;
    let before = follow(&client, &mut watch, &mut heard, CHANGES_BEFORE_KILL);
    tokio::time::timeout(PATIENCE, before).await.unwrap();
    assert_eq!(heard.len(), CHANGES_BEFORE_KILL, "the leader lives");
    cluster.machines[leader].kill();

    let client = cluster.machines[follower].client(&cluster.key, options()).await;
    until("the other node tells the rest", async || {
        let rest = follow(&client, &mut watch, &mut heard, WRITES);
        tokio::time::timeout(PATIENCE, rest).await.unwrap();
        heard.len() == WRITES
    })
    .await;
    writes.await.unwrap();
    let values: Vec<_> = heard.into_iter().filter_map(|change| change.value).collect();
    let written: Vec<_> = (0..WRITES).map(|n| n.to_string().into_bytes()).collect();
    assert_eq!(values, written, "each once, in order");
}
