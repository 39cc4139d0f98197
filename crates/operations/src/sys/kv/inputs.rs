//! The inputs of `kv.*`.

use crate::text;
use althing_protocol::Result;
use schemars::JsonSchema;
use serde::Deserialize;

/// The key to write, and its value.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PutInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub(super) key: Option<String>,
    /// The key, in base64.
    pub(super) key_base64: Option<String>,
    /// The value, as text. Exactly one of value and value_base64.
    pub(super) value: Option<String>,
    /// The value, in base64.
    pub(super) value_base64: Option<String>,
    /// The name of a lease. Unless the caller holds the lease, the call fails with a conflict.
    pub(super) lease: Option<String>,
    /// The fence that the lease must have. Default: any fence.
    pub(super) fence: Option<u64>,
    /// Whether the key disappears with the lease. Default, if there is a lease: true.
    pub(super) bind: Option<bool>,
}

/// A key.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct DeleteInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub(super) key: Option<String>,
    /// The key, in base64.
    pub(super) key_base64: Option<String>,
    /// The name of a lease. Unless the caller holds the lease, the call fails with a conflict.
    pub(super) lease: Option<String>,
    /// The fence that the lease must have. Default: any fence.
    pub(super) fence: Option<u64>,
}

/// The key to write, and its value.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PutStep {
    /// The key, as text. Exactly one of key and key_base64.
    pub(super) key: Option<String>,
    /// The key, in base64.
    pub(super) key_base64: Option<String>,
    /// The value, as text. Exactly one of value and value_base64.
    pub(super) value: Option<String>,
    /// The value, in base64.
    pub(super) value_base64: Option<String>,
}

/// A key.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct KeyInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub(super) key: Option<String>,
    /// The key, in base64.
    pub(super) key_base64: Option<String>,
}

impl KeyInput {
    pub(super) fn bytes(self) -> Result<Vec<u8>> {
        text::bytes("key", self.key, self.key_base64)
    }
}

/// The key to write, the state in which it must be now, and its new value.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CasInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub(super) key: Option<String>,
    /// The key, in base64.
    pub(super) key_base64: Option<String>,
    /// The state in which the key must be now.
    pub(super) expected: Expected,
    /// The new value, as text. Exactly one of value and value_base64.
    pub(super) value: Option<String>,
    /// The new value, in base64.
    pub(super) value_base64: Option<String>,
}

/// The state in which the key must be now: exactly one of absent, value, value_base64 and modify.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Expected {
    /// The key does not exist. The only value is true.
    pub(super) absent: Option<bool>,
    /// The key has this value, as text.
    pub(super) value: Option<String>,
    /// The key has this value, in base64.
    pub(super) value_base64: Option<String>,
    /// The entry with this index was the last to change the key.
    pub(super) modify: Option<u64>,
}

/// Conditions, and the operations to run.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TxnInput {
    /// Conditions that must all hold. An empty list always holds.
    #[serde(default)]
    pub(super) conditions: Vec<Condition>,
    /// Operations to run if all conditions hold.
    #[serde(default)]
    pub(super) success: Vec<Op>,
    /// Operations to run if one condition does not hold.
    #[serde(default)]
    pub(super) failure: Vec<Op>,
    /// The name of a lease. Unless the caller holds the lease, the call fails with a conflict.
    pub(super) lease: Option<String>,
    /// The fence that the lease must have. Default: any fence.
    pub(super) fence: Option<u64>,
    /// Whether the keys that the transaction puts disappear with the lease. Default: false.
    pub(super) bind: Option<bool>,
}

/// A condition on a key. Give exactly one of value, value_base64, create and modify.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Condition {
    /// The key, as text. Exactly one of key and key_base64.
    pub(super) key: Option<String>,
    /// The key, in base64.
    pub(super) key_base64: Option<String>,
    /// How the key's current state must compare with the one given here. Less: the current one is
    /// less.
    #[serde(default)]
    pub(super) comparison: Comparison,
    /// The value, as text. An absent key has no value, so only not-equal holds.
    pub(super) value: Option<String>,
    /// The value, in base64.
    pub(super) value_base64: Option<String>,
    /// Index of the entry that created the key; 0 for an absent key.
    pub(super) create: Option<u64>,
    /// Index of the entry that last changed the key; 0 for an absent key.
    pub(super) modify: Option<u64>,
}

#[derive(Clone, Copy, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Comparison {
    #[default]
    Equal,
    NotEqual,
    Less,
    Greater,
}

/// One operation of a transaction.
#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum Op {
    /// Writes a key.
    Put(PutStep),
    /// Deletes a key.
    Delete(KeyInput),
    /// Reads a key.
    Get(KeyInput),
}
