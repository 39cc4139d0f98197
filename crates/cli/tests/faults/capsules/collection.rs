//! Tests that garbage collection frees space without deleting live data.

use super::{MIB, alone, noise};
use crate::{
    capsules::HttpClients as _,
    jobs::clocks::{Clock, YEAR},
};
use althing_harness::{Cluster, Machine};
use althing_testing::until;
use serde_json::json;
use std::{fs, thread};

#[tokio::test]
async fn gc_keeps_chunks_used_by_a_path_or_snapshot_and_restore_reports_missing_ones() {
    let mut node = alone(&[]).await;
    let http = node.http();
    http.put("/a", &noise(1, 16 * MIB)).ok();
    http.call("action:capsule.copy.v1", json!({"from": "/a", "to": "/b"}));
    http.remove("/a");
    assert_eq!(http.gc(), 0);
    let saved = http.call("action:snapshot.save.v1", json!({}));
    http.remove("/b");
    assert!(http.sum("action:capsule.gc.v1", "held_bytes") as usize > 16 * MIB);
    fs::rename(saved["path"].as_str().unwrap(), node.user.path("moved")).unwrap();
    assert!(http.gc() as usize > 16 * MIB);
    assert_eq!(node.stored(), 0);
    node.terminate();
    let restored = althing_node::restore(
        &node.data(),
        &node.user.path("moved"),
        althing_node::Purpose::DryRun,
    )
    .await
    .unwrap();
    assert_eq!(restored.incomplete, ["/b"]);
}

#[tokio::test]
async fn gc_aborts_if_a_chunk_list_is_missing() {
    let node = alone(&[]).await;
    let http = node.http();
    let bytes = noise(2, 16 * MIB);
    http.put("/a", &bytes).ok();
    let list = node.chunks().into_iter().min_by_key(|file| file.metadata().unwrap().len()).unwrap();
    fs::rename(&list, node.user.path("list")).unwrap();
    assert!(http.call("action:capsule.gc.v1", json!({})).to_string().contains("capsule /a"));
    fs::rename(node.user.path("list"), &list).unwrap();
    assert!(http.get("/a").ok() == bytes);
}

#[tokio::test]
async fn a_put_protects_reused_chunks_from_gc_on_all_nodes() {
    let mut cluster = Cluster::of(3).await;
    let [one, two, _] = [0, 1, 2].map(|place| cluster.machines[place].http());
    let bytes = noise(3, 2 * MIB);
    one.put("/old", &bytes).ok();
    one.settle().await;
    one.remove("/old");
    two.put("/new?upload=u", &bytes).ok();
    let sealed = two.call(
        "action:capsule.put.v1",
        json!({"path": "/new", "upload": "u", "size": bytes.len(), "sign": true}),
    );
    assert_eq!(two.metric("shared_bytes_total"), bytes.len());
    assert_eq!(one.gc(), 0, "no record names the chunks, and a put holds them");
    two.call("action:kv.txn.v1", sealed["unsigned"]["txn"].clone());
    two.call("action:capsule.confirm.v1", json!({"ticket": sealed["unsigned"]["ticket"]}));

    thread::scope(|scope| {
        let writer = scope.spawn(|| {
            for _ in 0..20 {
                assert!(one.get("/new").ok() == bytes);
                two.capsule("/new", &["-X", "DELETE"]).ok();
                one.empty_trash();
                two.put("/new", &bytes).ok();
            }
        });
        while !writer.is_finished() {
            one.gc();
        }
    });
    one.settle().await;
    assert_eq!(one.sum("action:capsule.verify.v1", "damaged"), 0);

    one.remove("/new");
    cluster.machines[2].kill();
    cluster.agree_on_leader().await;
    assert!(
        one.call("action:capsule.gc.v1", json!({})).to_string().contains("member 3 did not report")
    );
    assert!(cluster.machines[0].stored() > bytes.len());
}

#[tokio::test]
async fn deleted_file_is_trashed_exactly_once_despite_leader_failure() {
    let mut cluster = Cluster::of(3).await;
    // Only the first machine has owner permissions, so make another one the leader to kill.
    let leader = 1;
    let bytes = noise(4, MIB);
    cluster.hand_over(leader).await;
    let [first, other] = [leader, 0].map(|place| cluster.machines[place].http());
    for path in ["/kept", "/destroyed"] {
        first.put(path, &bytes).ok();
    }
    first.settle().await;
    let deletes = json!([{"delete": {"key": "/kept"}}, {"delete": {"key": "/destroyed"}}]);
    first.call("action:kv.txn.v1", json!({"success": deletes}));
    cluster.machines[leader].kill();
    cluster.agree_on_leader().await;
    assert_eq!(other.call("action:trash.empty.v1", json!({"path": "/destroyed"}))["capsules"], 1);

    cluster.machines[leader].start().await;
    cluster.agree().await;
    assert_eq!(first.sum("action:capsule.gc.v1", "freed_bytes"), 0);
    assert_eq!(first.call("action:trash.undelete.v1", json!({"path": "/"}))["capsules"], 1);
    assert!(other.get("/kept").ok() == bytes);
}

#[tokio::test]
async fn clock_a_year_ahead_does_not_purge_the_trash() {
    let mut machines: Vec<_> = (0..3).map(|_| Machine::new(&[])).collect();
    let clock = Clock::of(&mut machines[0]);
    let mut cluster = Cluster::on(machines).await;
    cluster.hand_over(1).await;
    let user = &cluster.machines[0].user;
    let http = cluster.machines[0].http();
    let bytes = noise(9, MIB);
    http.put("/photo", &bytes).ok();
    user.says(&["file", "rm", "/photo"]);
    let is_listed = || user.says(&["file", "list", "--deleted"]).contains("/photo");
    until("the trash has the photo", async || is_listed()).await;

    clock.shift(YEAR);
    assert_eq!(http.sum("action:capsule.gc.v1", "freed_bytes"), 0);
    assert!(is_listed());
    clock.shift(0);
    user.says(&["file", "undelete", "/photo"]);
    assert!(http.get("/photo").ok() == bytes);
}
