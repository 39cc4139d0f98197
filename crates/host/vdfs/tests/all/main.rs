//! Tests entries, metadata and sidecars, and their interaction with `kv`, on an in-process realm.
#![allow(clippy::unwrap_used, missing_docs)]

mod house;
mod migration;
mod rules;
mod search;
mod words;

use althing_protocol::Kind;
use althing_test_host::{OWNER, TestHost, TestNode, refused};
use althing_vdfs::{EntryPage, Tree, limits::PAGE_LOOKS_MAX};
use serde_json::{Value, json};
use std::{collections::BTreeSet, sync::Arc};
use tokio::task::JoinSet;

const CREATE: &str = "action:vdfs.create_entry.input.v1";
const READ: &str = "query:vdfs.read_sidecar.v1";
const PUT: &str = "action:kv.put.v1";

async fn alone() -> TestNode {
    let node = TestHost::new(Vec::new()).with_capsules().node().await;
    node.offer(&Tree::new(&node.storing_capsules().await), althing_vdfs::operations);
    node
}

/// Creates enough keys under `/m` to reach the per-page scan limit.
async fn fill_a_page(node: &TestNode) {
    for hundred in 0..PAGE_LOOKS_MAX / 100 {
        let puts: Value = (0..100)
            .map(|one| json!({"put": {"key": format!("/m/{hundred}-{one}"), "value": ""}}))
            .collect();
        node.call("action:kv.txn.v1", json!({"success": puts})).await;
    }
}

/// The paths of each page, with `|` between the pages.
async fn pages(node: &TestNode, operation: &str, mut input: Value) -> String {
    let mut pages = Vec::new();
    loop {
        let page: EntryPage =
            serde_json::from_value(node.call(operation, input.clone()).await).unwrap();
        let paths = page.entries.into_iter().map(|entry| entry.path).chain(page.folders);
        pages.push(Vec::from_iter(paths).join(" "));
        let Some(next) = page.next else { return pages.join("|") };
        input["after"] = next.into();
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_creates_and_updates_are_not_lost() {
    let node = Arc::new(alone().await);
    let created = node.call(CREATE, json!({"path": "r/new.eml", "name": "Bread"})).await;
    assert_eq!(created["path"], "/r/new.eml");
    let again = node.call_as(OWNER, CREATE, json!({"path": "r/new.eml"})).await;
    refused(again, Kind::Conflict, "on_conflict");
    let mut racers = JoinSet::new();
    for number in 0..6 {
        let node = Arc::clone(&node);
        racers.spawn(async move {
            let update =
                json!({"entry": "r/new.eml", "namespace": "n", "fields": {number.to_string(): 1}});
            node.call("action:vdfs.update_metadata.v1", update).await;
            let create = json!({"path": "r/new.eml", "on_conflict": "rename"});
            node.call(CREATE, create).await["path"].as_str().unwrap().to_owned()
        });
    }
    let paths = BTreeSet::from_iter(racers.join_all().await);
    assert_eq!(paths, (2..8).map(|number| format!("/r/new-{number}.eml")).collect());
    let entry = node.call("query:vdfs.get_entry.v1", json!({"entry": "r/new.eml"})).await;
    assert_eq!(entry["metadata"]["n"].as_object().unwrap().len(), 6);
}

#[tokio::test]
async fn recreated_key_does_not_inherit_orphaned_sidecars() {
    let node = alone().await;
    node.call(PUT, json!({"key": "/k", "value": "1"})).await;
    let sidecar = json!({"entry": "/k", "name": "s"});
    let id = node.call("action:vdfs.write_sidecar.v1", sidecar.clone()).await["id"].take();
    let piece = node.call(READ, sidecar).await;
    assert!(piece["data_base64"] == "" && piece["next"].is_null(), "{piece}");
    node.call("action:kv.delete.v1", json!({"key": "/k"})).await;
    node.call(PUT, json!({"key": "/k", "value": "2"})).await;
    let moved = node.call("action:vdfs.move_entry.v1", json!({"entry": "/k", "to": "/k2"})).await;
    assert_ne!(moved["id"], id);
    let read = node.call_as(OWNER, READ, json!({"entry": "/k2", "name": "s"})).await;
    refused(read, Kind::NotFound, "has not written");
    assert_eq!(node.get("/k2").await.unwrap(), b"2");
    node.call("action:vdfs.delete_entry.v1", json!({"entry": "/k2"})).await;
    assert_eq!(node.keys("/k").await, 0);
}

#[tokio::test]
async fn pagination_returns_each_entry_once_and_respects_the_scan_limit() {
    let node = alone().await;
    for (path, shop) in [
        ("/a", "BÄCKER"),
        ("/a.b", "Kiosk"),
        ("/c/d", "Kiosk"),
        ("/c/e/f", "Kiosk"),
        ("/z", "Bäckerei"),
    ] {
        let input = json!({"path": path, "entry_type": shop, "metadata": {"n": {"shop": shop}}});
        node.call(CREATE, input).await;
    }
    let list = |input| pages(&node, "query:vdfs.list_entries.v1", input);
    assert_eq!(list(json!({"limit": 1})).await, "/a|/a.b|/c/|/z");
    assert_eq!(list(json!({"path": "c", "recursive": true})).await, "/c/d /c/e/f");
    let search = |input| pages(&node, "query:vdfs.search.v1", input);
    assert_eq!(search(json!({"metadata": {"n": {"shop": "Kiosk"}}})).await, "/a.b /c/d /c/e/f");
    assert_eq!(search(json!({"entry_type": "BÄCKER"})).await, "/a");
    fill_a_page(&node).await;
    assert_eq!(search(json!({"text": "bäcker"})).await, "/a|/z");
}
