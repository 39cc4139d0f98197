//! JSON helpers for records and inter-node messages.

use althing_protocol::{Error, Result};
use serde::{Serialize, de::DeserializeOwned};

/// Serialises `value`. Map keys must be strings, so that encoding cannot fail.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).unwrap_or_default()
}

/// Parses the value that errors call `name`.
///
/// # Errors
/// `conflict` if it is malformed.
pub fn decode<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::conflict(format!(
            "{name}: cannot be read ({error}); somebody changed it by hand, or a newer Althing wrote it"
        ))
    })
}
