//! Tests that events are delivered in order, at least once, and only for granted paths.

use crate::{
    PUT, alone,
    probe::{Probe, ask},
};
use althing_capsules::Change;
use althing_extensions::Health;
use althing_protocol::{sys, v1};
use althing_realm::{Freshness, kv};
use althing_test_host::{OWNER, key, until};
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_change_by_another_writer_delivers_one_event() {
    let node = alone().await;
    let owner = format!("key:{}", key(OWNER).public());
    let get = |key| ask("query:kv.get.v1", &json!({"key": key}));
    let write = json!({"must": [PUT, {"key": "/in/own", "value": "1"}]});
    let manifest = json!({
        "events": ["/in"],
        "grants": [{"operations": ["query:kv.*", "action:vdfs.*"], "path": "/in", "reason": "To test."}],
        "settings": {"/in/wake": [write, get("/in/wake"), get("/in/own")]},
    });
    let ear = Probe::install(&node, "ear", manifest).await;
    node.submit(sys::grant(&v1::Grant {
        subject: owner.clone(),
        program: "sys".into(),
        method: "list".into(),
        prefix: "/in/secret".into(),
        exclusive: true,
        expires_us: 0,
    }))
    .await;
    for key in ["/inn", "/in/secret", "/in/wake"] {
        node.call(PUT, json!({"key": key, "value": ""})).await;
    }
    until("the guest writes", async || node.keys("/in/own").await > 0).await;
    let id = node.call("action:vdfs.create_entry.v1", json!({"path": "/in/z"})).await["id"].take();
    let metadata = json!({"entry": id, "namespace": "n", "fields": {"a": 1}});
    node.call("action:vdfs.update_metadata.v1", metadata).await;
    node.call("action:vdfs.write_sidecar.v1", json!({"entry": id, "name": "s"})).await;
    node.call("action:vdfs.move_entry.v1", json!({"entry": id, "to": "/in/a"})).await;
    node.call("action:capsule.remove.v1", json!({"path": "/in/a"})).await;
    node.call("action:trash.empty.v1", json!({"path": "/"})).await;
    let expected = [
        "start",
        "written /in/wake",
        "written /in/z",
        "metadata /in/z",
        "sidecar /in/z",
        "deleted /in/z",
        "written /in/a",
        "deleted /in/a",
    ];
    assert_eq!(ear.heard("deleted /in/a").await, expected);
    let events = ear.logged("debug").await;
    assert!(events[2..].iter().all(|event| event["id"] == id && event["writer"] == owner));
    let reads = ear.logged("info").await;
    assert_eq!(reads.iter().map(|read| &read["key"]).collect::<Vec<_>>(), ["/in/wake", "/in/own"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_resync_that_traps_is_never_skipped() {
    let node = alone().await;
    let manifest = json!({"events": ["/in"], "settings": {"": ["trap"]}});
    let ear = Probe::install(&node, "ear", manifest).await;
    until("a fourth instance gets it", async || ear.logged("debug").await.len() > 3).await;
    let shown = ear.query("list").await["extensions"][0].take();
    assert!(shown["state"] == "failing" && shown["skipped"] == 0, "{shown}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_trouble_of_a_former_member_does_not_count() {
    let node = alone().await;
    Probe::install(&node, "ear", json!({"placement": "every-node"})).await;
    let key = |member: u64| format!("/.althing/nodes/extensions/ear/{member}");
    let view = async || node.realm.view(Freshness::Linearizable).await.unwrap();
    let stored = kv::get(&view().await, &key(node.realm.me())).unwrap().unwrap();
    let mut progress: Value = serde_json::from_slice(&stored.value).unwrap();
    progress["trouble"] = "stuck".into();
    for (member, counts) in [(99, false), (node.realm.me(), true)] {
        progress["member"] = member.into();
        let change = Change::default().put(&key(member), progress.to_string().into_bytes());
        node.capsules().commit_as_node(change).await.unwrap();
        let health = Health::of(&node.realm, &view().await, "ear").unwrap().unwrap();
        assert_eq!(health.is_failing, counts);
    }
}
