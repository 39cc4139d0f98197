//! Converts Rust types to JSON schemas, by their names alone.

use serde_json::{Value, json};
use syn::{Expr, ExprLit, GenericArgument, Lit, Path, PathArguments, PathSegment, Type};

/// The crates whose types this module recognises.
const STANDARD: [&str; 3] = ["std", "core", "alloc"];

/// The schema of the JSON that deserializes to `ty`. The schema of an unknown type has at most its name.
pub(super) fn schema(ty: &Type) -> Value {
    match ty {
        Type::Group(group) => schema(&group.elem),
        Type::Paren(paren) => schema(&paren.elem),
        Type::Tuple(tuple) if tuple.elems.is_empty() => json!({ "type": "null" }),
        Type::Tuple(tuple) => tuple_of(tuple.elems.iter()),
        Type::Array(array) => match literal(&array.len) {
            Some(len) => {
                let items = schema(&array.elem);
                json!({ "type": "array", "items": items, "minItems": len, "maxItems": len })
            }
            None => json!({}),
        },
        Type::Path(path) if path.qself.is_none() => named(&path.path),
        _ => json!({}),
    }
}

/// Returns the schema for a tuple of `types`.
pub(super) fn tuple_of<'a>(types: impl Iterator<Item = &'a Type>) -> Value {
    let items: Vec<Value> = types.map(schema).collect();
    let len = items.len();
    json!({ "type": "array", "prefixItems": items, "minItems": len, "maxItems": len })
}

/// The value of a missing field with `#[serde(default)]`, if the schema determines it.
pub(super) fn default(schema: &Value) -> Option<Value> {
    if is_option(schema) {
        return Some(Value::Null);
    }
    match schema.get("type")?.as_str()? {
        "integer" | "number" => Some(json!(0)),
        "string" => Some(json!("")),
        "boolean" => Some(json!(false)),
        "array" if schema.get("minItems").is_none() => Some(json!([])),
        "object" => Some(json!({})),
        _ => None,
    }
}

/// Whether `schema` describes an `Option`, whose field may be missing.
pub(super) fn is_option(schema: &Value) -> bool {
    schema.get("anyOf").is_some() || schema.get("type").is_some_and(Value::is_array)
}

fn named(path: &Path) -> Value {
    let Some(last) = path.segments.last() else { return json!({}) };
    let name = last.ident.to_string();
    let unknown = || json!({ "title": name });
    if path.segments.len() > 1 && !STANDARD.iter().any(|root| path.segments[0].ident == root) {
        return unknown();
    }
    match (name.as_str(), arguments(last).as_slice()) {
        ("bool", []) => json!({ "type": "boolean" }),
        ("String" | "str", []) => json!({ "type": "string" }),
        ("f32" | "f64", []) => json!({ "type": "number" }),
        ("Box", [inner]) => schema(inner),
        ("Option", [inner]) => optional(schema(inner)),
        ("Vec" | "VecDeque" | "BTreeSet" | "HashSet", [item]) => {
            json!({ "type": "array", "items": schema(item) })
        }
        ("BTreeMap" | "HashMap", [key, value]) if schema(key) == json!({ "type": "string" }) => {
            json!({ "type": "object", "additionalProperties": schema(value) })
        }
        (name, []) => integer(name).unwrap_or_else(unknown),
        _ => unknown(),
    }
}

/// Returns a path segment's generic type arguments.
fn arguments(segment: &PathSegment) -> Vec<&Type> {
    let PathArguments::AngleBracketed(arguments) = &segment.arguments else { return Vec::new() };
    let types = arguments.args.iter().filter_map(|argument| match argument {
        GenericArgument::Type(ty) => Some(ty),
        _ => None,
    });
    types.collect()
}

fn integer(name: &str) -> Option<Value> {
    let (sign, bits) = name.split_at_checked(1)?;
    let bits: u32 = match bits {
        "8" | "16" | "32" | "64" => bits.parse().ok()?,
        // Guests are 32-bit.
        "size" => 32,
        // The bounds of 128-bit integers do not fit a `serde_json` number.
        "128" if sign == "i" => return Some(json!({ "type": "integer" })),
        "128" if sign == "u" => return Some(json!({ "type": "integer", "minimum": 0 })),
        _ => return None,
    };
    let beyond = 64 - bits;
    let (min, max) = match sign {
        "u" => (json!(0), json!(u64::MAX >> beyond)),
        "i" => (json!(i64::MIN >> beyond), json!(i64::MAX >> beyond)),
        _ => return None,
    };
    Some(json!({ "type": "integer", "minimum": min, "maximum": max }))
}

fn optional(mut schema: Value) -> Value {
    match schema.get("type") {
        Some(Value::String(one)) if one != "null" => {
            schema["type"] = json!([one, "null"]);
            schema
        }
        _ if is_option(&schema) => schema,
        _ => json!({ "anyOf": [schema, { "type": "null" }] }),
    }
}

fn literal(len: &Expr) -> Option<u64> {
    match len {
        Expr::Lit(ExprLit { lit: Lit::Int(len), .. }) => len.base10_parse().ok(),
        _ => None,
    }
}
