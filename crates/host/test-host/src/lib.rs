//! Runs an in-process node or cluster for tests, with only the requested features and no HTTP server.
//!
//! ```text
//!   let node = TestHost::new(althing_readings::grants()).node().await;
//!   let mqtt = node.add(|context| Mqtt::new(context, &outbound));
//!   node.call("action:mqtt.set.v1", json!({"address": broker})).await;
//! ```
//!
//! Out of scope: specific features.
#![allow(clippy::unwrap_used, reason = "only tests use this crate, and a panic fails them")]

mod caller;
mod founding;
mod node;

pub use althing_testing::{until, until_some};
pub use caller::{OWNER, context, key};
pub use founding::TestHost;
pub use node::TestNode;

use althing_protocol::{Kind, Result};
use serde_json::Value;

/// Asserts that `answer` is an error of `kind` whose message contains `words`.
#[track_caller]
pub fn refused(answer: Result<Value>, kind: Kind, words: &str) {
    let error = answer.unwrap_err();
    assert!(error.kind == kind && error.message.contains(words), "{error}");
}
