//! The `components.schemas` section of the OpenAPI document.

use super::types::{self, Types};
use super::{Object, operations::identifier, shared};
use althing_operations::{Registry, TypeSchema};
use althing_protocol::{Cause, Kind};
use althing_realm_api::{ShownEntry, ShownEvent, ShownOutcome};
use serde_json::{Value, json};

/// Returns all schemas by name. Each operation has stable aliases for its input and output types.
pub(super) fn all(registry: &Registry) -> Object {
    let mut read = Types::read();
    let mut written = Types::written();
    let common = [
        ("Error", error()),
        ("MissingGrant", missing_grant()),
        ("ContractRefusal", contract_refusal()),
        ("Refusal", refusal()),
        ("KeyChange", key_change()),
        ("LiveAnswer", live_answer()),
        ("Event", written.add("log", &TypeSchema::of_output::<ShownEvent>())),
        ("Entry", written.add("log", &TypeSchema::of_output::<ShownEntry>())),
        ("Outcome", written.add("log", &TypeSchema::of_output::<ShownOutcome>())),
    ];
    let mut schemas = Object::from_iter(common.map(|(name, schema)| (name.into(), schema)));
    for operation in registry.list() {
        let name = &operation.name;
        let id = identifier(&operation.name);
        schemas.insert(format!("{id}Input"), read.add(name, &operation.input));
        schemas.insert(format!("{id}Output"), written.add(name, &operation.output));
    }
    types::name(read, written, &mut schemas);
    schemas
}

fn error() -> Value {
    let causes = Cause::ALL.iter().map(|cause| format!("`{cause}`")).collect::<Vec<_>>().join(", ");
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
            "cause": {
                "description": format!("A more exact cause than the kind, if there is one. Later versions add to these: {causes}."),
                "type": "string",
            },
            "grant": shared("schemas", "MissingGrant"),
            "refusal": shared("schemas", "ContractRefusal"),
            "retry_after_ms": {
                "description": "Milliseconds after which it is worth trying again, if the node can tell.",
                "type": "integer",
                "minimum": 0,
            },
        },
    })
}

fn live_answer() -> Value {
    json!({
        "description": "What a followed query answers now: an output, or the reason why it has none.",
        "type": "object",
        "required": ["query"],
        "properties": {
            "query": { "description": "The number of the query in its stream.", "type": "integer", "minimum": 0 },
            "output": { "description": "The output, if it is JSON." },
            "output_base64": { "description": "The output in base64, if it is not JSON.", "type": "string" },
            "error": shared("schemas", "Error"),
        },
    })
}

fn missing_grant() -> Value {
    json!({
        "description": "The grant that a refused caller lacks.",
        "type": "object",
        "required": ["name"],
        "properties": {
            "name": { "description": "Program and method, like `sys/put`.", "type": "string" },
            "command": { "description": "The command that gives it, quoted for a shell.", "type": "string" },
        },
    })
}

fn contract_refusal() -> Value {
    json!({
        "description": "Present if a contract has refused, rather than crashed.",
        "type": "object",
        "required": ["code", "data"],
        "properties": {
            "code": { "description": "The contract's own code, `refused` or `bad-arguments`.", "type": "string" },
            "data": { "description": "Any JSON." },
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

/// Returns the schema for the JSON produced by `althing_operations::text::changed_key`.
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

pub(super) fn index() -> Value {
    json!({ "description": "Index of an entry.", "type": "integer", "format": "uint64", "minimum": 0 })
}
