//! A no-op operation that lets a client check its own key, the node's version and the round-trip time.

use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::Build;
use althing_realm::Realm;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Text to echo back.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Ping {
    /// Any text.
    #[serde(default)]
    text: String,
}

/// The response to a ping.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Pong {
    /// The input text, echoed back.
    pub text: String,
    /// The public key whose grants apply to the caller.
    pub key: String,
    /// The node's version, commit and profile, like `0.1.1+1a2b3c4d.unoptimised`.
    pub version: String,
    /// Whether the realm honours idempotency keys. It does once its upgrade has ended.
    #[serde(default)]
    pub takes_idempotency_keys: bool,
}

pub(crate) fn operation(realm: &Arc<Realm>) -> Operation {
    Operation::query(
        "query:node.ping.v1",
        "Repeats a text, and names the caller's key and the node's version.",
        GrantTemplate::none(),
        |_: &Ping| Ok(None::<RequiredGrant>),
        with(realm, |realm, context: Context, Ping { text }| async move {
            Ok(Pong {
                text,
                key: context.caller.key.to_string(),
                version: Build::current().to_semver(),
                takes_idempotency_keys: realm.is_upgraded()?,
            })
        }),
    )
}
