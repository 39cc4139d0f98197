//! Tests reading and changing settings on a running node.

use crate::common::TestNode;
use serde_json::{Value, json};
use std::{fs, time::Duration};

const GET: &str = "query:config.get.v1";
const SET: &str = "action:config.set.v1";

async fn until_status(test: &TestNode, fits: impl Fn(&Value) -> bool) {
    let wait = async {
        while !fits(&test.output("query:backup.status.v1", json!({})).await) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), wait).await.expect("the schedule follows");
}

#[tokio::test]
async fn backup_schedule_is_set_changed_and_removed_without_a_restart() {
    let test = TestNode::start().await;
    let disk = tempfile::tempdir().unwrap();
    test.output(SET, json!({"key": "backup.unencrypted", "value": "true"})).await;
    for folder in ["first", "second"] {
        let to = disk.path().join(folder).to_str().unwrap().to_owned();
        let set = test.output(SET, json!({"key": "backup.to", "value": to})).await;
        assert_eq!(set["needs_restart"], false, "{set}");
        until_status(&test, |it| it["last"]["to"] == to && it["schedule"]["last_us"].is_u64())
            .await;
        assert_eq!(test.output("action:backup.take.v1", json!({})).await["place"], to);
    }
    let heartbeat = test.output(SET, json!({"key": "backup.heartbeat", "value": "watch"})).await;
    assert_eq!(heartbeat["needs_restart"], true, "{heartbeat}");
    test.output(SET, json!({"key": "backup.to"})).await;
    until_status(&test, |status| status["schedule"].is_null()).await;
}

#[tokio::test]
async fn only_local_can_access_settings_and_secrets_are_hidden() {
    let test = TestNode::start().await;
    for key in ["backup.secret_key", "bucket.secret_key"] {
        let set = test.output(SET, json!({"key": key, "value": "hush"})).await;
        assert_eq!(set["value"], "(hidden)");
        assert_eq!(test.output(GET, json!({"key": key})).await, set);
    }
    let made = test.output("action:token.create.v1", json!({"name": "tablet"})).await;
    let subject = format!("key:{}", made["key"].as_str().unwrap());
    let all = json!({"subject": subject, "program": "*", "method": "*"});
    test.output("action:grant.add.v1", all).await;
    let file = || fs::read_to_string(test.dir().join("config/host.toml")).unwrap();
    let before = file();
    for operation in [GET, SET] {
        let input = json!({"key": "backup.secret_key"});
        let reply = test.call_as(made["token"].as_str().unwrap(), operation, input).await;
        assert!(reply.status == 403 && reply.body.contains("caller local"), "{}", reply.body);
    }
    let refused = test.call(SET, json!({"key": "ai.program", "value": "/bin/true"})).await;
    assert!(refused.status == 403 && refused.body.contains("names a program"), "{}", refused.body);
    assert_eq!(file(), before);
}
