//! Summaries of transactions that write capsules, sidecars and reserved keys.

use super::{SummaryAction, named};
use althing_operations::text::decode_base64;
use serde_json::Value;

/// Magic prefix of a capsule record. The seal cannot be verified here, without the realm keys.
const RECORD: &[u8] = b"\xffcapsule";
const POLICIES: &str = "/.althing/policies";
const IMAGES: &str = "/.althing/images/";
const PUBLISHERS: &str = "/.althing/publishers/";
const SECRETS: &str = "/.althing/secrets/";
const KEYS: &str = "/.althing/nodes/keys";
const EXTENSIONS: &str = "/.althing/extensions/records/";
const ATTACHED: &str = "/.vdfs/";
const SIDECARS: &str = "sidecars/";

#[derive(Clone, Copy)]
enum Write {
    Capsule,
    Value,
    Delete,
}

/// Summarises a contract call that takes capsules.
pub(super) fn call(args: &Value) -> Option<SummaryAction> {
    let method = named(&format!("{}/{}", args["program"].as_str()?, args["method"].as_str()?));
    let object = match &args["capsules"].as_array()?[..] {
        [] => method,
        [only] => format!("{method} with the capsule {}", named(only.as_str()?)),
        many => format!("{method} with {} capsules", many.len()),
    };
    Some(SummaryAction::new("called", "call", object))
}

/// Summarises `ops` as a single action. Returns `None` if that would omit a write.
pub(super) fn deed(ops: &[Value]) -> Option<SummaryAction> {
    let mut writes = ops.iter().map(write).collect::<Option<Vec<_>>>()?;
    let keys: Vec<_> = writes.iter().map(|(_, key)| *key).collect();
    writes.retain(|(_, part)| !keys.iter().any(|whole| goes_with(part, whole)));
    match writes[..] {
        [(write, key)] => of_one(write, key),
        [(Write::Capsule, to), (Write::Delete, from)]
        | [(Write::Delete, from), (Write::Capsule, to)] => {
            Some(SummaryAction::new("moved", "move", format!("{} to {}", named(from), named(to))))
        }
        _ => None,
    }
}

/// Whether the summary of the key `whole` also covers a write of `part` in the same transaction.
fn goes_with(part: &str, whole: &str) -> bool {
    if let Some(name) = whole.strip_prefix(EXTENSIONS) {
        return part.starts_with(&format!("/.althing/extensions/components/{name}/"))
            || part.starts_with(&format!("/.althing/extensions/apps/{name}/"))
            || part == format!("/.althing/nodes/extensions/{name}");
    }
    match (part.split_once(ATTACHED), whole.split_once(ATTACHED)) {
        (Some((path, _)), None) => path == whole,
        (Some((path, name)), Some((same, other))) if path == same => {
            (name.starts_with("id/") && other == "entry")
                || (name == "entry" && other.starts_with(SIDECARS))
        }
        _ => whole.starts_with(POLICIES) && part.starts_with(IMAGES),
    }
}

fn write(op: &Value) -> Option<(Write, &str)> {
    if let Some(key) = op["delete"]["key"].as_str() {
        return Some((Write::Delete, key));
    }
    let bytes =
        op["put"]["value_base64"].as_str().and_then(|text| decode_base64("value", text).ok());
    let is_record = bytes.is_some_and(|bytes| bytes.starts_with(RECORD));
    Some((if is_record { Write::Capsule } else { Write::Value }, op["put"]["key"].as_str()?))
}

fn of_one(write: Write, key: &str) -> Option<SummaryAction> {
    Some(match (write, reserved(key)) {
        (Write::Delete, Some(thing)) => SummaryAction::new("removed", "remove", thing),
        (_, Some(thing)) => SummaryAction::new("set", "set", thing),
        (Write::Delete, None) => SummaryAction::new("deleted", "delete", named(key)).many("keys"),
        (Write::Capsule, None) => {
            SummaryAction::new("put", "put", format!("the file {}", named(key))).many("files")
        }
        (Write::Value, None) => return None,
    })
}

/// Describes the content of a reserved key.
fn reserved(key: &str) -> Option<String> {
    if let Some(prefix) = key.strip_prefix(POLICIES) {
        return Some(format!("the policy of {}", named(prefix)));
    }
    if let Some(name) = key.strip_prefix(EXTENSIONS) {
        return Some(format!("the extension {}", named(name)));
    }
    if let Some((path, name)) = key.split_once(ATTACHED) {
        return Some(match name.strip_prefix(SIDECARS).and_then(|name| name.split_once('/')) {
            Some((_, name)) => format!("the sidecar {} of {}", named(name), named(path)),
            None => format!("the metadata of {}", named(path)),
        });
    }
    let things = [
        (PUBLISHERS, "a trusted publisher"),
        (SECRETS, "a sealed secret"),
        (KEYS, "the realm keys"),
    ];
    things.iter().find(|(prefix, _)| key.starts_with(prefix)).map(|(_, thing)| (*thing).to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_operations::text::encode_base64;
    use serde_json::json;

    #[test]
    fn a_summary_covers_every_write_or_is_omitted() {
        let capsule =
            |key: &str| json!({"put": {"key": key, "value_base64": encode_base64(RECORD)}});
        let put = |key: &str| json!({"put": {"key": key, "value": "v"}});
        let delete = |key: &str| json!({"delete": {"key": key}});
        let policy = "/.althing/policies/photos";
        let image = "/.althing/images/1/2";
        for (ops, words) in [
            (vec![capsule("/a")], Some("put the file /a")),
            (vec![capsule("/a"), delete("/b")], Some("moved /b to /a")),
            (vec![delete("/a")], Some("deleted /a")),
            (vec![capsule(image), put(policy)], Some("set the policy of /photos")),
            (vec![delete(image), delete(policy)], Some("removed the policy of /photos")),
            (vec![put(KEYS)], Some("set the realm keys")),
            (vec![put("/a/.vdfs/entry"), put("/a/.vdfs/id/1")], Some("set the metadata of /a")),
            (
                vec![put("/a/.vdfs/entry"), capsule("/a/.vdfs/sidecars/w/s")],
                Some("set the sidecar s of /a"),
            ),
            (vec![delete("/a"), delete("/a/.vdfs/entry")], Some("deleted /a")),
            (vec![delete("/a"), delete("/b/.vdfs/entry")], None),
            (vec![put(policy), delete("/a")], None),
            (vec![capsule(image), capsule("/a")], None),
            (vec![put("/a")], None),
        ] {
            let told = deed(&ops).map(|deed| format!("{} {}", deed.past, deed.object));
            assert_eq!(told.as_deref(), words);
        }
    }
}
