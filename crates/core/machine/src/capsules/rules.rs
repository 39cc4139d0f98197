//! Determines whether a policy transforms files on read. This is the only part of a policy that the core uses.

use super::with_value;
use crate::{Halt, grants::Read};
use althing_protocol::capsules::{POLICIES, has_policy, prefixes};
use serde_json::Value;

/// The rule that applies to a path, and the cost of finding it.
#[derive(Debug, Default)]
pub(crate) struct Found {
    /// Whether the rule has `on-read` transforms, or cannot be read.
    pub(crate) hides_original: bool,
    /// Number of keys looked up.
    pub(crate) looks: u64,
    /// Size of the rule, in bytes.
    pub(crate) bytes: u64,
}

pub(crate) fn find(rows: &dyn Read, path: &str) -> Result<Found, Halt> {
    if !has_policy(path) {
        return Ok(Found::default());
    }
    let mut looks = 0;
    for prefix in prefixes(path) {
        looks += 1;
        let read = |rule: &[u8]| Found {
            hides_original: !shows_original(rule),
            looks,
            bytes: rule.len() as u64,
        };
        if let Some(found) = with_value(rows, &format!("{POLICIES}{prefix}"), read)? {
            return Ok(found);
        }
    }
    Ok(Found { looks, ..Found::default() })
}

/// Returns whether `rule` has no `on-read` transforms. A transform without a trigger runs on read.
fn shows_original(rule: &[u8]) -> bool {
    let Ok(rule) = serde_json::from_slice::<Value>(rule) else { return false };
    let Some(policy) = rule["policy"].as_object() else { return false };
    match policy.get("transform") {
        None => true,
        Some(Value::Array(chain)) => chain.iter().all(|step| step["trigger"] == "on-write"),
        Some(_) => false,
    }
}
