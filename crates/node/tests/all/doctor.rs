//! Tests the background task list in `althing doctor`.

use crate::common::TestNode;
use serde_json::{Value, json};
use std::time::Duration;

/// Returns the status of task `name` as seen with `token`, or null.
async fn task(test: &TestNode, token: &str, name: &str) -> Value {
    let reply = test.call_as(token, "query:doctor.check.v1", json!({})).await;
    assert_eq!(reply.status, 200, "{}", reply.body);
    let tasks = reply.json()["output"]["tasks"].as_array().unwrap().clone();
    tasks.into_iter().find(|task| task["name"] == name).unwrap_or_default()
}

#[tokio::test]
async fn task_error_messages_require_log_read_permission() {
    // The destination is under a regular file, so the first backup fails.
    let file = tempfile::NamedTempFile::new().unwrap();
    let to = file.path().join("backups");
    let test = TestNode::start_with(&[("backup.to", to.to_str().unwrap())]).await;
    let made = test.output("action:token.create.v1", json!({"name": "tablet"})).await;
    let subject = format!("key:{}", made["key"].as_str().unwrap());
    let grant = |method| json!({"subject": subject, "program": "sys", "method": method});
    let token = made["token"].as_str().unwrap();
    let error = async || task(&test, token, "the schedule").await["last_error"].clone();

    test.output("action:grant.add.v1", grant("status")).await;
    let failed = async {
        while error().await.is_null() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), failed).await.expect("the backup fails");
    let hidden = error().await;
    assert!(hidden["kind"].is_string() && hidden["message"].is_null(), "{hidden}");

    test.output("action:grant.add.v1", grant("log_read")).await;
    let shown = error().await;
    assert!(shown["message"].is_string(), "{shown}");
}

#[tokio::test]
async fn task_list_includes_the_recorder_and_a_worker_without_its_role() {
    let test = TestNode::start_with(&[("board.kind", "simulated"), ("worker.tasks", "true")]).await;
    assert_eq!(task(&test, &test.token, "recording the readings").await["state"], "runs");

    let worker = althing_testing::until_some("the worker is refused", async || {
        Some(task(&test, &test.token, "running jobs").await)
            .filter(|it| it["last_error"]["kind"] == "denied")
    })
    .await;
    assert_eq!(worker["state"], "is not accepting jobs");
    let remedy = worker["last_error"]["message"].as_str().unwrap();
    assert!(remedy.contains("althing role add worker"), "{remedy}");
}
