//! Flattens a JSON schema into a set of constraints, so that schemas compare equal with or without `$ref`.

use serde_json::Value;
use std::collections::BTreeSet;

/// Path length at which to stop expanding recursive types. Other types never reach it.
const PATH_BYTES_MAX: usize = 200;

/// One schema constraint on the value at a path.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Fact {
    /// Like `.success[]<put>.put.key`. A variant is in angle brackets.
    pub path: String,
    /// A JSON Schema keyword. `const` is normalised to `enum`.
    pub keyword: String,
    pub value: String,
}

/// Flattens `schema`, resolving its references against `document`.
pub fn facts(schema: &Value, document: &Value) -> BTreeSet<Fact> {
    let mut found = BTreeSet::new();
    collect(schema, document, "", &mut found);
    found
}

fn collect(schema: &Value, document: &Value, path: &str, found: &mut BTreeSet<Fact>) {
    if path.len() > PATH_BYTES_MAX {
        return;
    }
    let fact = |keyword: &str, value: &Value| Fact {
        path: path.into(),
        keyword: keyword.into(),
        value: value.to_string(),
    };
    if ["type", "$ref", "oneOf", "anyOf"].iter().all(|keyword| schema.get(keyword).is_none()) {
        found.insert(fact("type", &"any".into()));
    }
    for (keyword, value) in schema.as_object().into_iter().flatten() {
        let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
        let mut below = |step: &str, schema: &Value| {
            collect(schema, document, &format!("{path}{step}"), found);
        };
        match keyword.as_str() {
            "title" | "$defs" => {}
            "$ref" => below("", document.pointer(&value.as_str().unwrap()[1..]).unwrap()),
            "allOf" | "anyOf" => items.iter().for_each(|item| below("", item)),
            "oneOf" => items.iter().for_each(|item| below(&variant(item), item)),
            "items" => below("[]", value),
            "prefixItems" => {
                items.iter().enumerate().for_each(|(at, item)| below(&format!("[{at}]"), item));
            }
            "additionalProperties" if *value != false => below(".*", value),
            "properties" => {
                for (name, field) in value.as_object().unwrap() {
                    below(&format!(".{name}"), field);
                }
            }
            "type" | "required" => found.extend(items.iter().map(|item| fact(keyword, item))),
            "const" | "enum" => {
                let values = items.iter().filter(|item| !item.is_null());
                found.extend(values.map(|item| fact("enum", item)));
            }
            _ => {
                found.insert(fact(keyword, value));
            }
        }
    }
}

/// Labels an enum variant by its tag, or else by its only field.
fn variant(schema: &Value) -> String {
    let Some(fields) = schema["properties"].as_object() else { return String::new() };
    let tag = fields.values().find_map(|field| field["const"].as_str());
    format!("<{}>", tag.or(schema["required"][0].as_str()).unwrap_or_default())
}
