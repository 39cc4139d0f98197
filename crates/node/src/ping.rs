//! The operation that does nothing: it shows a client its own key, and the time that any call takes.

use althing_operations::{Context, GrantNeeded, Need, Operation};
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
}

pub(crate) fn operation() -> Operation {
    Operation::query(
        "query:node.ping.v1",
        "Repeats a text, and names the caller's key.",
        GrantNeeded::none(),
        |_: &Ping| Ok(None::<Need>),
        |context: Context, Ping { text }| async move {
            Ok(Pong { text, key: context.caller.key.to_string() })
        },
    )
}
