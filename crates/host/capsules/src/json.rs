//! JSON in records, and between nodes.

use althing_protocol::{Error, Result};
use serde::{Serialize, de::DeserializeOwned};

/// Only for values whose map keys are strings, so that encoding cannot fail.
pub fn encode(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).unwrap_or_default()
}

pub(crate) fn decode<T: DeserializeOwned>(name: &str, bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::conflict(format!(
            "{name}: cannot be read ({error}); somebody changed it by hand, or a newer Althing wrote it"
        ))
    })
}
