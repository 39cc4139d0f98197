//! Words for the transactions that write capsules, policies, publishers and realm keys.

use super::{Deed, named};
use althing_operations::text::decode_base64;
use serde_json::Value;

/// The first bytes of a capsule's record. The log has no realm keys, so it cannot check the seal.
const RECORD: &[u8] = b"\xffcapsule";
const POLICIES: &str = "/.althing/policies";
const IMAGES: &str = "/.althing/images/";
const PUBLISHERS: &str = "/.althing/publishers/";
const SECRETS: &str = "/.althing/secrets/";
const KEYS: &str = "/.althing/nodes/keys";

#[derive(Clone, Copy)]
enum Write {
    Capsule,
    Value,
    Delete,
}

/// The deed that all of `ops` make up together. None if the words would leave a write out.
pub(super) fn deed(ops: &[Value]) -> Option<Deed> {
    let mut writes = ops.iter().map(write).collect::<Option<Vec<_>>>()?;
    // The modules of a policy come and go with the policy.
    if writes.iter().any(|(_, key)| key.starts_with(POLICIES)) {
        writes.retain(|(_, key)| !key.starts_with(IMAGES));
    }
    match writes[..] {
        [(write, key)] => of_one(write, key),
        [(Write::Capsule, to), (Write::Delete, from)]
        | [(Write::Delete, from), (Write::Capsule, to)] => {
            Some(Deed::new("moved", "move", format!("{} to {}", named(from), named(to))))
        }
        _ => None,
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

fn of_one(write: Write, key: &str) -> Option<Deed> {
    Some(match (write, reserved(key)) {
        (Write::Delete, Some(thing)) => Deed::new("removed", "remove", thing),
        (_, Some(thing)) => Deed::new("set", "set", thing),
        (Write::Delete, None) => Deed::new("deleted", "delete", named(key)).many("keys"),
        (Write::Capsule, None) => {
            Deed::new("put", "put", format!("the capsule {}", named(key))).many("capsules")
        }
        (Write::Value, None) => return None,
    })
}

/// The thing that a reserved key holds.
fn reserved(key: &str) -> Option<String> {
    if let Some(prefix) = key.strip_prefix(POLICIES) {
        return Some(format!("the policy of {}", named(prefix)));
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
    fn words_cover_every_write_or_there_are_none() {
        let capsule =
            |key: &str| json!({"put": {"key": key, "value_base64": encode_base64(RECORD)}});
        let put = |key: &str| json!({"put": {"key": key, "value": "v"}});
        let delete = |key: &str| json!({"delete": {"key": key}});
        let (policy, image) = ("/.althing/policies/photos", "/.althing/images/1/2");
        for (ops, words) in [
            (vec![capsule("/a")], Some("put the capsule /a")),
            (vec![capsule("/a"), delete("/b")], Some("moved /b to /a")),
            (vec![delete("/a")], Some("deleted /a")),
            (vec![capsule(image), put(policy)], Some("set the policy of /photos")),
            (vec![delete(image), delete(policy)], Some("removed the policy of /photos")),
            (vec![put(KEYS)], Some("set the realm keys")),
            (vec![put(policy), delete("/a")], None),
            (vec![capsule(image), capsule("/a")], None),
            (vec![put("/a")], None),
        ] {
            let told = deed(&ops).map(|deed| format!("{} {}", deed.past, deed.object));
            assert_eq!(told.as_deref(), words);
        }
    }
}
