//! The operation that does nothing: it shows a client its own key, the node's version, and the time that any call takes.

use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant};
use althing_protocol::Build;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A text to get back.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Ping {
    /// Any text.
    #[serde(default)]
    text: String,
}

/// The answer to a ping.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Pong {
    /// The text of the input.
    pub text: String,
    /// The public key whose grants count for the caller.
    pub key: String,
    /// The node's version, commit and profile, like `0.1.1+1a2b3c4d.unoptimised`. The version 0.1.0 leaves it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

pub(crate) fn operation() -> Operation {
    Operation::query(
        "query:node.ping.v1",
        "Repeats a text, and names the caller's key and the node's version.",
        GrantTemplate::none(),
        |_: &Ping| Ok(None::<RequiredGrant>),
        |context: Context, Ping { text }| async move {
            let version = Some(Build::current().to_semver());
            Ok(Pong { text, key: context.caller.key.to_string(), version })
        },
    )
}
