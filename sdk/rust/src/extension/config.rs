//! Configuration passed to `init`.

use serde::Deserialize;
use std::collections::BTreeMap;

/// An instance's configuration. Changing it starts a new instance.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Config {
    /// The name of the extension.
    pub name: String,
    /// The id of the realm.
    pub realm: String,
    /// The id of the member on which this instance runs.
    #[serde(default)]
    pub member: u64,
    /// The manifest's `settings`, with the owner's changes.
    pub settings: BTreeMap<String, String>,
    /// The manifest's `limits`.
    pub limits: Limits,
}

/// An extension's resource limits. The defaults match the manifest's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub struct Limits {
    /// Maximum operation calls per minute.
    pub calls_per_minute: u32,
    /// Maximum size of linear memory.
    pub memory_bytes_max: u32,
    /// CPU time per call of an export.
    pub cpu_ms_max: u32,
    /// Wall-clock time per call of an export, including waits.
    pub wall_ms_max: u32,
    /// Maximum size of an operation's input.
    pub payload_bytes_max: u32,
    /// Maximum size of an operation's output.
    pub reply_bytes_max: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            calls_per_minute: 6_000,
            memory_bytes_max: 64 << 20,
            cpu_ms_max: 5_000,
            wall_ms_max: 300_000,
            payload_bytes_max: 1 << 20,
            reply_bytes_max: 4 << 20,
        }
    }
}
