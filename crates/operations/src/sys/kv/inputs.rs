//! The inputs of `kv.*`.

use crate::schema::{plain_enum, without_default};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The key to write, and its value.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub key: Option<String>,
    /// The key, in base64.
    pub key_base64: Option<String>,
    /// The value, as text. Exactly one of value and value_base64.
    pub value: Option<String>,
    /// The value, in base64.
    pub value_base64: Option<String>,
    /// The name of a lease. Unless the caller holds the lease, the call fails with a conflict.
    pub lease: Option<String>,
    /// The fence that the lease must have. Default: any fence.
    pub fence: Option<u64>,
    /// Whether the key is deleted when the lease ends. Defaults to true if a lease is given.
    pub bind: Option<bool>,
}

/// A key.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub key: Option<String>,
    /// The key, in base64.
    pub key_base64: Option<String>,
    /// The name of a lease. Unless the caller holds the lease, the call fails with a conflict.
    pub lease: Option<String>,
    /// The fence that the lease must have. Default: any fence.
    pub fence: Option<u64>,
}

/// The key to write, and its value.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PutStep {
    /// The key, as text. Exactly one of key and key_base64.
    pub key: Option<String>,
    /// The key, in base64.
    pub key_base64: Option<String>,
    /// The value, as text. Exactly one of value and value_base64.
    pub value: Option<String>,
    /// The value, in base64.
    pub value_base64: Option<String>,
}

/// A key.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct KeyInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub key: Option<String>,
    /// The key, in base64.
    pub key_base64: Option<String>,
}

/// The key to write, its expected current state, and its new value.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CasInput {
    /// The key, as text. Exactly one of key and key_base64.
    pub key: Option<String>,
    /// The key, in base64.
    pub key_base64: Option<String>,
    /// The key's expected current state.
    pub expected: Expected,
    /// The new value, as text. Exactly one of value and value_base64.
    pub value: Option<String>,
    /// The new value, in base64.
    pub value_base64: Option<String>,
}

/// A key's expected current state. Set exactly one of absent, value, value_base64 and modify.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// Expect the key not to exist. Must be true if set.
    pub absent: Option<bool>,
    /// The key has this value, as text.
    pub value: Option<String>,
    /// The key has this value, in base64.
    pub value_base64: Option<String>,
    /// The entry with this index was the last to change the key.
    pub modify: Option<u64>,
}

/// Conditions, and the operations to run.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TxnInput {
    /// Conditions that must all hold. An empty list always holds.
    #[serde(default)]
    #[schemars(transform = without_default)]
    pub conditions: Vec<Condition>,
    /// Operations to run if all conditions hold.
    #[serde(default)]
    #[schemars(transform = without_default)]
    pub success: Vec<Step>,
    /// Operations to run if any condition fails.
    #[serde(default)]
    #[schemars(transform = without_default)]
    pub failure: Vec<Step>,
    /// The name of a lease. Unless the caller holds the lease, the call fails with a conflict.
    pub lease: Option<String>,
    /// The fence that the lease must have. Default: any fence.
    pub fence: Option<u64>,
    /// Whether the keys written by the transaction are deleted when the lease ends. Default: false.
    pub bind: Option<bool>,
}

/// A condition on a key. Give exactly one of value, value_base64, create and modify.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    /// The key, as text. Exactly one of key and key_base64.
    pub key: Option<String>,
    /// The key, in base64.
    pub key_base64: Option<String>,
    /// The comparison operator, with the key's current state on the left and the given one on the right.
    #[serde(default)]
    #[schemars(transform = without_default)]
    pub comparison: Comparison,
    /// The value, as text. An absent key has no value, so only not-equal holds.
    pub value: Option<String>,
    /// The value, in base64.
    pub value_base64: Option<String>,
    /// Index of the entry that created the key; 0 for an absent key.
    pub create: Option<u64>,
    /// Index of the entry that last changed the key; 0 for an absent key.
    pub modify: Option<u64>,
}

/// A comparison operator.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(transform = plain_enum)]
pub enum Comparison {
    /// The current state equals the given one.
    #[default]
    Equal,
    /// The current state differs from the given one.
    NotEqual,
    /// The current state is less than the given one.
    Less,
    /// The current state is greater than the given one.
    Greater,
}

/// One operation of a transaction.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Step {
    /// Writes a key.
    Put(PutStep),
    /// Deletes a key.
    Delete(KeyInput),
    /// Reads a key.
    Get(KeyInput),
}
