//! The host's denial messages.

use crate::{
    PUT, alone,
    probe::{Probe, ask},
};
use serde_json::json;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_command_in_a_denial_shell_quotes_the_guests_path() {
    let node = alone().await;
    let steps = json!([ask(PUT, &json!({"key": "/a'; reboot #", "value": ""}))]);
    let sly = Probe::install(&node, "sly", json!({"settings": {"init": steps}})).await;
    let answers = sly.logged("info").await;
    let message = answers[0]["error"]["message"].as_str().unwrap();
    assert!(
        message.ends_with(r"althing extension grant sly sys/put --prefix '/a'\''; reboot #'"),
        "{message}"
    );
}
