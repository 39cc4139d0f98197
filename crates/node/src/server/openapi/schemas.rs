//! Schemas that are not those of one operation.

use super::{Object, shared};
use althing_protocol::Kind;
use althing_realm::{ShownEntry, ShownEvent, ShownOutcome};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

/// Schemas that several endpoints share, by name.
pub(super) fn common() -> Object {
    let schemas = [
        ("Error", error()),
        ("Refusal", refusal()),
        ("KeyChange", key_change()),
        ("Event", written::<ShownEvent>()),
        ("Entry", written::<ShownEntry>()),
        ("Outcome", written::<ShownOutcome>()),
    ];
    schemas.map(|(name, schema)| (name.into(), schema)).into_iter().collect()
}

fn error() -> Value {
    json!({
        "description": "Why a request failed.",
        "type": "object",
        "required": ["kind", "message"],
        "properties": {
            "kind": {
                "description": "What a program can act on.",
                "type": "string",
                "enum": Kind::ALL.map(Kind::name),
            },
            "message": {
                "description": "The thing, the reason and the remedy, for people.",
                "type": "string",
            },
            "retry_after_ms": {
                "description": "Milliseconds after which it is worth trying again, if the node can tell.",
                "type": "integer",
                "minimum": 0,
            },
        },
    })
}

fn refusal() -> Value {
    json!({
        "description": "The answer to a request that failed.",
        "type": "object",
        "required": ["error"],
        "properties": { "error": shared("schemas", "Error") },
    })
}

/// The documents of `althing_operations::text::changed_key`.
fn key_change() -> Value {
    let text = |about: &str| json!({ "description": about, "type": "string" });
    json!({
        "description": "A change of a key.",
        "type": "object",
        "required": ["modify"],
        "properties": {
            "key": text("The key. Present if the key is text."),
            "key_base64": text("The key in base64. Present if the key is not text."),
            "value": text("The new value. Present if the value is text."),
            "value_base64": text("The new value in base64. Present if the value is not text."),
            "deleted": { "description": "Present if the key was deleted.", "const": true },
            "modify": index(),
        },
    })
}

/// The index of an entry.
pub(super) fn index() -> Value {
    json!({ "description": "Index of an entry.", "type": "integer", "format": "uint64", "minimum": 0 })
}

/// Schema of a `T` that a client sends.
pub(super) fn read<T: JsonSchema>() -> Value {
    settings().into_generator().into_root_schema_for::<T>().into()
}

/// Schema of a `T` that the node sends.
fn written<T: JsonSchema>() -> Value {
    settings().for_serialize().into_generator().into_root_schema_for::<T>().into()
}

/// The same as for the schemas of operations.
fn settings() -> SchemaSettings {
    SchemaSettings::draft2020_12().with(|settings| {
        settings.meta_schema = None;
        settings.inline_subschemas = true;
    })
}
