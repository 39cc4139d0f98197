//! JSON in keys of `sys`, and the names in those keys.

use althing_capsules::write_need;
use althing_operations::text::on_one_line;
use althing_protocol::{Error, Need, Result, SYS};
use althing_realm::{View, kv};
use serde::Serialize;
use std::ops::ControlFlow;

/// The name of a credential, a device or a measurement.
pub const NAME_BYTES_MAX: usize = 64;

/// Checks that `name` is one part of a path, and one word of a shell.
pub fn check_name(what: &str, name: &str) -> Result<()> {
    let fits = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-' || b == b'_';
    if (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(fits) {
        return Ok(());
    }
    // A careless user has put a secret in the place of the name, so the error does not repeat the name.
    Err(Error::invalid(format!("name of the {what}: wants 1 to {NAME_BYTES_MAX} of a-z 0-9 - _")))
}

/// The grant for the deletion of `key`. If the client signs, the realm checks the signer's grant later.
pub fn delete_need(key: &str, client_signs: bool) -> Need {
    if client_signs { write_need(key, true) } else { Need::new(SYS, "delete").at(key) }
}

/// The beginning of a text that somebody else chose, in quotes.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", on_one_line(text, 60))
}

/// The value of a key.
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
