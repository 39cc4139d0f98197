//! Runs a node or a cluster inside a test, with only the features that the test adds. There is no HTTP and no process.
//!
//! ```text
//!   let node = TestHost::new(althing_readings::grants()).node().await;
//!   let mqtt = node.add(|context| Mqtt::new(context, &node.capsules()));
//!   node.call("action:mqtt.set.v1", json!({"address": broker})).await;
//! ```
//!
//! Does not know: any feature.
#![allow(clippy::unwrap_used, reason = "only tests use this crate, and a panic fails them")]

mod caller;
mod founding;
mod node;

pub use caller::{OWNER, context, key};
pub use founding::TestHost;
pub use node::TestNode;

use althing_protocol::{Kind, Result};
use serde_json::Value;
use std::time::{Duration, Instant};

/// Generous, because other tests share the processor.
const PATIENCE: Duration = Duration::from_secs(120);

/// Asks until the answer is `Some`. Panics with `condition` if that takes too long.
pub async fn until_some<T>(condition: &str, mut ask: impl AsyncFnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        if let Some(answer) = ask().await {
            return answer;
        }
        assert!(begun.elapsed() < PATIENCE, "{condition}: did not come to pass");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// As [`until_some`], for a condition without a value.
pub async fn until(condition: &str, mut holds: impl AsyncFnMut() -> bool) {
    until_some(condition, async || holds().await.then_some(())).await;
}

/// The call must have failed with this kind and with `words`.
#[track_caller]
pub fn refused(answer: Result<Value>, kind: Kind, words: &str) {
    let error = answer.unwrap_err();
    assert!(error.kind == kind && error.message.contains(words), "{error}");
}
