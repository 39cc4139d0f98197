//! Tests that policies cannot be bypassed and that data is unreadable without the keys.

use super::{UPPERCASE, alone};
use crate::capsules::HttpClients as _;
use althing_harness::Machine;
use althing_testing::until;
use serde_json::json;
use std::fs;

const SECRET: &str = "the code of the door is 4711";

fn lies_on_disk(node: &Machine, text: &str) -> bool {
    let read = |file| String::from_utf8_lossy(&fs::read(file).unwrap_or_default()).into_owned();
    node.files("").into_iter().any(|file| read(file).contains(text))
}

#[tokio::test]
async fn no_plaintext_is_stored_unless_the_policy_says_so() {
    let node = alone(&[]).await;
    let http = node.http();
    http.set_transform("/t", "on-read", UPPERCASE);
    http.set_policy("/open", json!({"encryption": "none"}));
    http.put("/open/a", SECRET.as_bytes()).ok();
    assert!(lies_on_disk(&node, SECRET));
    // Neither dedupe nor a move may reuse the unencrypted chunk.
    http.put("/t/a", SECRET.as_bytes()).ok();
    http.call("action:capsule.move.v1", json!({"from": "/open/a", "to": "/t/b"}));
    http.gc();
    assert_eq!(http.get("/t/b").ok(), SECRET.to_uppercase().as_bytes());
    assert!(!lies_on_disk(&node, SECRET) && !lies_on_disk(&node, &SECRET.to_uppercase()));
}

#[tokio::test]
async fn global_write_access_cannot_bypass_policies() {
    let node = alone(&[]).await;
    let owner = node.http();
    let writer = node.guest(&["--role", "writer"]);
    owner.set_transform("/read", "on-read", UPPERCASE);
    owner.set_transform("/write", "on-write", UPPERCASE);
    owner.put("/read/a", SECRET.as_bytes()).ok();
    writer.get("/read/a?raw=true").refused(403, "sys/get_raw");
    for operation in ["action:capsule.copy.v1", "action:capsule.move.v1"] {
        writer
            .try_call(operation, json!({"from": "/read/a", "to": "/lax"}))
            .refused(403, "sys/get_raw");
    }
    assert!(
        writer.call("query:capsule.stat.v1", json!({"path": "/read/a"}))["capsule"]["hash"]
            .is_null()
    );

    let record = writer.call("query:kv.get.v1", json!({"key": "/read/a"}));
    assert_eq!(record["capsule_bytes"], SECRET.len());
    writer.call("action:kv.put.v1", json!({"key": "/lax", "value_base64": record["value_base64"]}));
    writer.get("/lax").refused(404, "plain bytes");

    writer.put("/write/a?raw=true", b"a").refused(403, "sys/put_raw");
    writer.put("/lax", b"a").ok();
    writer.call("action:capsule.move.v1", json!({"from": "/lax", "to": "/write/a"}));
    assert_eq!(writer.get("/write/a").ok(), b"A");

    writer
        .try_call("action:kv.delete.v1", json!({"key": "/.althing/policies/read"}))
        .refused(403, "exclusive");
    writer.try_call("action:keys.export.v1", json!({})).refused(403, "exclusive");
    owner.put("/.althing/nodes/keys", b"a").refused(400, "another path");
}

#[tokio::test]
async fn folder_grant_does_not_cover_a_sibling_with_the_same_prefix() {
    let node = alone(&[]).await;
    let phone = node.guest(&["--grant", "sys/get|put|list", "--prefix", "/phone"]);
    phone.put("/phone/a", b"a").ok();
    phone.put("/phones/a", b"a").refused(403, "sys/put");
    node.http().put("/phones/a", b"a").ok();
    phone.get("/phones/a").refused(403, "sys/get");
    assert_eq!(
        phone.call("query:capsule.list.v1", json!({"prefix": "/phone"}))["folders"],
        json!(["/phone/"])
    );
}

#[tokio::test]
async fn deleted_realm_keys_are_restored_from_the_spare_copy() {
    let node = alone(&[]).await;
    let http = node.http();
    let key = json!({"key": "/.althing/nodes/keys"});
    http.put("/a", b"a").ok();
    http.call("action:kv.delete.v1", key.clone());
    until("the keys are back", async || {
        http.try_call("query:kv.get.v1", key.clone()).status == 200
    })
    .await;
    assert_eq!(http.get("/a").ok(), b"a");
}

#[tokio::test]
async fn another_machine_reads_only_files_whose_keys_were_imported() {
    let mut old = alone(&[]).await;
    let exports = ["/early", "/late"].map(|path| {
        old.http().call("action:keys.rotate.v1", json!({}));
        old.http().put(path, path.as_bytes()).ok();
        json!({"export": old.http().call("action:keys.export.v1", json!({}))})
    });
    let saved = old.http().call("action:snapshot.save.v1", json!({}));
    old.terminate();
    let mut new = Machine::new(&[]);
    new.user.says(&["snapshot", "restore", "--yes", saved["path"].as_str().unwrap()]);
    fs::rename(old.data().join("capsules"), new.data().join("capsules")).unwrap();
    new.start().await;
    let http = new.http();
    http.get("/early").refused(409, "althing realm-keys import");
    http.put("/new", b"new").refused(409, "althing realm-keys import");
    assert!(http.needs("keys-missing"));
    assert_eq!(http.metric("is_stale"), 1);

    new.user.says(&["grant", "local", "sys/put|delete", "--prefix", "/.althing"]);
    let wrong = json!({"export": {"realm": saved["realm"], "keys": ["ab".repeat(32)]}});
    http.try_call("action:keys.import.v1", wrong).refused(400, "none of them");
    let [early, late] = exports;
    http.call("action:keys.import.v1", early);
    assert_eq!(http.get("/early").ok(), b"/early");
    assert_eq!(http.metric("is_stale"), 0);
    http.get("/late").refused(409, "a later export");
    assert_eq!(http.gc(), 0);
    http.call("action:keys.import.v1", late);
    assert_eq!(http.get("/late").ok(), b"/late");
}
