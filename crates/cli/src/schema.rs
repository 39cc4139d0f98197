//! Human-readable descriptions of JSON schemas.

use crate::{commands::inline, output::printable};
use serde_json::Value;

/// Bounds this large come from the numeric type, and are not worth showing.
const BOUND_HIDDEN_MIN: f64 = i32::MAX as f64;
/// The JSON types, in display order.
const TYPES: [&str; 7] = ["boolean", "integer", "number", "string", "array", "object", "null"];

/// Returns the text for `keyword`, or an empty string. Schemas are user-written, so any keyword may be missing.
pub(crate) fn text(schema: &Value, keyword: &str) -> String {
    inline(&schema[keyword])
}

/// Returns the array for `keyword`, or an empty slice.
pub(crate) fn list<'a>(schema: &'a Value, keyword: &str) -> &'a [Value] {
    schema[keyword].as_array().map_or(&[], Vec::as_slice)
}

/// Describes a schema, like `integer from 0 to 255` or `list of string`.
pub(crate) fn words(schema: &Value) -> String {
    let list = |keyword: &str| schema.get(keyword).and_then(Value::as_array);
    if let Some(one) = schema.get("const") {
        return one.to_string();
    }
    if let Some(values) = list("enum") {
        return either(values.iter().map(Value::to_string));
    }
    if let Some(forms) = list("anyOf").or_else(|| list("oneOf")) {
        return either(forms.iter().map(words));
    }
    let is = |kind: &str| match schema.get("type") {
        Some(Value::Array(kinds)) => kinds.iter().any(|one| one == kind),
        one => one.is_some_and(|one| one == kind),
    };
    let text = either(TYPES.into_iter().filter(|kind| is(kind)).map(|kind| one(kind, schema)));
    match schema.get("title").and_then(Value::as_str) {
        _ if !text.is_empty() => text,
        Some(title) => printable(title).into_owned(),
        None => "any JSON".to_owned(),
    }
}

fn either(forms: impl Iterator<Item = String>) -> String {
    forms.collect::<Vec<_>>().join(" or ")
}

/// Describes the values of type `kind` that a schema accepts.
fn one(kind: &str, schema: &Value) -> String {
    let below = |keyword: &str| schema.get(keyword).filter(|below| below.is_object()).map(words);
    match kind {
        "integer" | "number" => format!("{kind}{}", bounds(schema)),
        "array" => match (schema.get("prefixItems").and_then(Value::as_array), below("items")) {
            (Some(items), _) => {
                format!("[{}]", items.iter().map(words).collect::<Vec<_>>().join(", "))
            }
            (None, Some(item)) => format!("list of {item}"),
            (None, None) => "list".to_owned(),
        },
        "object" => match (fields(schema), below("additionalProperties")) {
            (Some(fields), _) => format!("{{{fields}}}"),
            (None, Some(value)) => format!("object with values of {value}"),
            (None, None) => "object".to_owned(),
        },
        kind => kind.to_owned(),
    }
}

/// Describes an object's properties, if the schema lists any.
fn fields(schema: &Value) -> Option<String> {
    let fields = schema.get("properties")?.as_object()?.iter();
    let text = fields.map(|(name, rule)| format!("{}: {}", printable(name), words(rule)));
    Some(text.collect::<Vec<_>>().join(", ")).filter(|text| !text.is_empty())
}

fn bounds(schema: &Value) -> String {
    let bound = |keyword: &str| {
        let bound = schema.get(keyword)?;
        let is_shown = bound.as_f64()?.abs() < BOUND_HIDDEN_MIN;
        is_shown.then(|| bound.to_string())
    };
    let from = bound("minimum").map(|min| format!(" from {min}"));
    let to = bound("maximum").map(|max| format!(" to {max}"));
    from.into_iter().chain(to).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn schemas_are_described_in_words() {
        for (schema, text) in [
            (json!({"type": "integer", "minimum": 0, "maximum": 255}), "integer from 0 to 255"),
            (json!({"type": "integer", "minimum": 0, "maximum": u64::MAX}), "integer from 0"),
            (json!({"type": "integer", "minimum": i64::MIN, "maximum": i64::MAX}), "integer"),
            (json!({"type": ["string", "null"]}), "string or null"),
            (json!({"anyOf": [{"title": "Rule"}, {"type": "null"}]}), "Rule or null"),
            (json!({"enum": ["on", "off"]}), "\"on\" or \"off\""),
            (json!({"type": "array", "items": {"type": "string"}}), "list of string"),
            (
                json!({"type": "array", "prefixItems": [{"type": "string"}, {"const": 1}]}),
                "[string, 1]",
            ),
            (
                json!({"type": "object", "additionalProperties": {"type": "boolean"}}),
                "object with values of boolean",
            ),
            (json!({"type": "object", "additionalProperties": false}), "object"),
            (
                json!({"title": "Point", "type": "object", "properties": {"x": {"type": "number"}}}),
                "{x: number}",
            ),
            (json!({"title": "\u{1b}[2J"}), "\\u{1b}[2J"),
            (json!({}), "any JSON"),
            (json!(7), "any JSON"),
        ] {
            assert_eq!(words(&schema), text, "{schema}");
        }
    }
}
