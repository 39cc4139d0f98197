//! The statuses of background tasks.

use crate::Bare;
use althing_context::{Features, TaskStatus, note_error};
use althing_protocol::Error;
use althing_test_host::{TestHost, until, until_some};
use std::future::pending;

#[tokio::test]
async fn panicked_task_is_listed_as_crashed_and_finished_task_is_removed() {
    let node = TestHost::new(Vec::new()).node().await;
    let mut features = Features::new(&node.realm, node.key.clone());
    let feature = features.add(Bare::new);
    feature.0.spawn("fragile", async { panic!("as the test wants") });
    feature.0.spawn("short", async {});
    feature.0.spawn("steady", pending());
    let status = |name: &str, state: &str, has_crashed| TaskStatus {
        feature: "bare".into(),
        name: name.into(),
        state: state.into(),
        has_crashed,
        last_error: None,
    };
    let expected = [status("fragile", "has crashed", true), status("steady", "runs", false)];
    until("the list shows the crash", async || features.tasks() == expected).await;
    features.stop().await.unwrap();
    assert_eq!(features.tasks(), expected[..1]);
}

#[tokio::test]
async fn task_status_reports_its_last_error() {
    let node = TestHost::new(Vec::new()).node().await;
    let mut features = Features::new(&node.realm, node.key.clone());
    let feature = features.add(Bare::new);
    feature.0.spawn("steady", pending());
    feature.0.spawn("troubled", async {
        note_error(&Error::invalid("first"));
        note_error(&Error::unavailable("second"));
        pending::<()>().await;
    });
    let error = until_some("an error", async || features.tasks().remove(1).last_error).await;
    assert_eq!((error.kind.as_str(), error.message.as_deref()), ("unavailable", Some("second")));

    note_error(&Error::internal("of no background task"));
    let tasks = features.tasks();
    assert_eq!((&tasks[0].last_error, &tasks[1].last_error), (&None, &Some(error)));
    assert!(tasks.iter().all(|task| task.state == "runs" && !task.has_crashed), "{tasks:?}");
}
