//! Checks caller-supplied schemas, to bound the work done by the SDK's validator.

use crate::limits::{SCHEMA_BYTES_MAX, SCHEMA_DEPTH_MAX, SCHEMA_PARTS_MAX};
use althing_protocol::{Error, Result};
use serde_json::Value;

/// Rejects schemas that cannot be fully validated, before any text is sent.
pub(super) fn check(schema: &Value) -> Result<()> {
    let refused = |reason: &str| Error::invalid(format!("schema: {reason}"));
    if !schema.is_object() || schema.to_string().len() > SCHEMA_BYTES_MAX {
        return Err(refused(&format!("must be a JSON object of at most {SCHEMA_BYTES_MAX} bytes")));
    }
    let mut parts_left = SCHEMA_PARTS_MAX;
    if !is_small(schema, schema, SCHEMA_DEPTH_MAX, &mut parts_left) {
        return Err(refused(&format!(
            "refers to itself, or has more than {SCHEMA_PARTS_MAX} parts or {SCHEMA_DEPTH_MAX} levels; \
             use a simpler schema"
        )));
    }
    althing_sdk::schema::check_schema(schema)
        .map_err(|fault| refused(&format!("cannot be checked ({fault}); leave that part out")))
}

/// Checks the schema's expanded size. A few `$ref`s can expand to billions of values, all of which validation would
/// visit.
fn is_small(root: &Value, part: &Value, depth: usize, parts_left: &mut usize) -> bool {
    if depth == 0 || *parts_left == 0 {
        return false;
    }
    *parts_left -= 1;
    let mut below = |part| is_small(root, part, depth - 1, parts_left);
    match part {
        Value::Array(items) => items.iter().all(below),
        Value::Object(fields) => {
            let pointer = fields.get("$ref").and_then(|to| to.as_str()?.strip_prefix('#'));
            fields.values().chain(pointer.and_then(|pointer| root.pointer(pointer))).all(&mut below)
        }
        _ => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Map, json};

    #[test]
    fn expensive_or_unsupported_schemas_are_rejected() {
        let twice = |n| json!({"allOf": vec![json!({"$ref": format!("#/$defs/{}", n + 1)}); 2]});
        let mut doubling: Map<_, _> = (0..15).map(|n| (n.to_string(), twice(n))).collect();
        doubling.insert("15".into(), json!({}));
        for (schema, words) in [
            (json!({"anyOf": [{"$ref": "#"}, {"$ref": "#"}]}), "refers to itself"),
            (json!({"$ref": "#/$defs/0", "$defs": doubling}), "4096 parts"),
            (json!({"$ref": "https://example.com/schema"}), "does not have"),
            (json!({"if": {}}), "`if`"),
            (json!({"title": "x".repeat(SCHEMA_BYTES_MAX)}), "at most"),
            (json!("object"), "JSON object"),
        ] {
            let message = check(&schema).unwrap_err().message;
            assert!(message.contains(words), "{message}");
        }
        check(&json!({"items": {"$ref": "#/$defs/a"}, "$defs": {"a": {"type": "string"}}}))
            .unwrap();
    }
}
