//! Identifies entries about private folders, so that overviews can leave them out.

use super::ShownEntry;
use althing_protocol::capsules::is_reserved;
use althing_realm::access::Privacy;
use serde_json::Value;

/// Unlike the rest of the reserved folder, this holds what people wrote.
const APP_DATA: &str = "/.althing/nodes/app-data/";

pub(crate) fn names_private_path(entry: &ShownEntry, privacy: &Privacy) -> bool {
    let is_private_path = |text: &str| {
        let is_ordinary = text.starts_with('/') && !is_reserved(text);
        text.starts_with(APP_DATA) || (is_ordinary && privacy.is_private(text.as_bytes()))
    };
    let mut args = entry.instructions.iter().filter_map(|instruction| instruction.args.as_ref());
    // A summary may name a path that is only a part of an argument, like the folder in the key of a policy.
    args.any(|args| any_string(args, &is_private_path))
        || entry.summary.split(' ').any(is_private_path)
}

fn any_string(value: &Value, matches: &impl Fn(&str) -> bool) -> bool {
    match value {
        Value::String(text) => matches(text),
        Value::Array(items) => items.iter().any(|item| any_string(item, matches)),
        Value::Object(fields) => fields.values().any(|field| any_string(field, matches)),
        _ => false,
    }
}
