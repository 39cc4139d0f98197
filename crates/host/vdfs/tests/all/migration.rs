//! Tests that the versions of release 0.1.2 become the history of their files. The archives in `verify/corpus/releases/`
//! cover its ties, and what it had hidden.

use super::house::{ANN, BEN, House};
use althing_capsules::Change;
use althing_operations::text::encode_base64;
use althing_protocol::capsules::clear_part;
use althing_realm::{Freshness, now_us};
use serde_json::{Value, json};
use uuid::Uuid;

const HOUR_US: u64 = 3_600_000_000;

/// Writes records as that release did. Capsule number N was written and dropped in hour N.
struct Release(House);

fn id(capsule: u64) -> Uuid {
    Uuid::from_u64_pair(1, capsule)
}

impl Release {
    async fn record(&self, seal: &str, capsule: u64, mut details: Value) -> Vec<u8> {
        let (_, keys) = self.0.capsules.keyring.provide().await.unwrap();
        let common = json!({
            "id": id(capsule), "hash": capsule.to_string(), "etag": "", "content_type": "text/plain",
            "metadata": {}, "modified_us": capsule * HOUR_US, "is_encrypted": true,
        });
        details.as_object_mut().unwrap().extend(common.as_object().unwrap().clone());
        let clear = clear_part(&[]);
        let sealed = keys.seal(&[&clear, seal.as_bytes()].concat(), details.to_string().as_bytes());
        [clear, sealed.unwrap()].concat()
    }

    async fn file(&self, path: &str, capsule: u64, details: Value) {
        let value = encode_base64(&self.record(path, capsule, details).await);
        self.0.node.call("action:kv.put.v1", json!({"key": path, "value_base64": value})).await;
    }

    async fn version(&self, path: &str, capsule: u64, replaced_by: Option<u64>) {
        let index = self.0.node.realm.view(Freshness::Linearizable).await.unwrap().applied().index;
        let position = format!("{index:016x}00000000");
        let origin = json!({
            "path": path, "create": 1, "revision": 1, "dropped_us": capsule * HOUR_US + HOUR_US / 2,
            "until_us": now_us() + HOUR_US, "fate": replaced_by.map(|_| "overwritten"),
            "replaced_by": replaced_by.map(id),
        });
        let record =
            self.record(&format!("trash {position}"), capsule, json!({"origin": origin})).await;
        let change = Change::default().put(&format!("/.althing/nodes/trash/{position}"), record);
        self.0.capsules.commit_as_node(change).await.unwrap();
    }
}

#[tokio::test]
async fn old_versions_are_hidden_with_their_own_file_and_no_other() {
    let old = Release(House::start().await);
    // Edited twice, with a rename in between. Then another file took the first name.
    old.version("/draft", 1, Some(2)).await;
    old.version("/letter", 2, Some(3)).await;
    old.file("/letter", 3, json!({})).await;
    old.file("/draft", 4, json!({})).await;
    // Edited, and then renamed by a copy and a delete.
    old.version("/key", 5, Some(6)).await;
    old.version("/key", 6, None).await;
    old.file("/renamed", 6, json!({})).await;
    // Rewritten by a policy.
    old.version("/plain", 7, None).await;
    old.file("/encrypted", 8, json!({"earlier_ids": [id(7)]})).await;
    // Deleted long before another file took its name.
    old.version("/list", 9, None).await;
    old.file("/list", 10, json!({})).await;

    let Release(house) = old;
    for (path, left) in [
        ("/draft", &["/draft", "/key", "/key", "/letter", "/list", "/plain"][..]),
        ("/letter", &["/key", "/key", "/list", "/plain"]),
        ("/renamed", &["/list", "/plain"]),
        ("/encrypted", &["/list"]),
        ("/list", &["/list"]),
    ] {
        house.call(ANN, "action:vdfs.hide.v1", json!({"path": path})).await;
        assert_eq!(house.trash(BEN).await, left, "{path}");
    }
}
