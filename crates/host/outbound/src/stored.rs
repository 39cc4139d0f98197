//! Helpers for `sys` values that are not [records](althing_context::records), such as sealed credentials.

use althing_capsules::write_need;
use althing_protocol::{Error, RequiredGrant, Result, SYS};
use althing_realm::{View, kv};
use serde::Serialize;
use std::ops::ControlFlow;

/// Returns the grant required to delete `key`. If the client signs, the realm checks the signer's grant later.
pub fn delete_need(key: &str, client_signs: bool) -> RequiredGrant {
    if client_signs { write_need(key, true) } else { RequiredGrant::new(SYS, "delete").at(key) }
}

/// Serialises `value` as JSON for storage.
pub fn encode(value: &impl Serialize) -> Result<Vec<u8>> {
    serde_json::to_vec(value).map_err(|error| Error::internal(format!("writing JSON: {error}")))
}

/// The first `count_max` keys below `prefix`, without the prefix, and their values. Blocks.
pub fn below(view: &View, prefix: &str, count_max: usize) -> Result<Vec<(String, Vec<u8>)>> {
    let mut all = Vec::new();
    kv::each(view, prefix, None, |key, stored| {
        all.push((String::from_utf8_lossy(&key[prefix.len()..]).into_owned(), stored.value));
        Ok(if all.len() < count_max { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    Ok(all)
}
