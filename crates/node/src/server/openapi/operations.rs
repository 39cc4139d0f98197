//! Describes each operation's path, such as `POST /v1/call/query:kv.get.v1`.

use super::{endpoints::answers, refusals, shared};
use althing_context::words::capital;
use althing_operations::{Descriptor, OperationKind};
use serde_json::{Value, json};

pub(super) fn path(descriptor: &Descriptor) -> Value {
    let id = identifier(&descriptor.name);
    let input = shared("schemas", &format!("{id}Input"));
    let output = shared("schemas", &format!("{id}Output"));

    let mut body = json!({ "schema": input });
    if let Some(example) = &descriptor.example {
        body["example"] = example.clone();
    }
    let about = "The output of the operation.";
    let answers = answers(refusals::all(), about, "application/json", output);
    let (tag, parameters) = match descriptor.kind {
        OperationKind::Query => ("query", vec![shared("parameters", "Read")]),
        OperationKind::Action if descriptor.replicated => {
            ("action", vec![shared("parameters", "IdempotencyKey")])
        }
        OperationKind::Action => ("action", Vec::new()),
    };
    let article = if descriptor.grant.program.is_empty() { "" } else { "the grant " };
    json!({
        "post": {
            "operationId": id,
            "tags": [tag],
            "summary": descriptor.summary,
            "description": format!("Requires {article}{}.", descriptor.grant),
            "x-althing-operation": descriptor.name,
            "x-althing-grant": descriptor.grant,
            "parameters": parameters,
            "requestBody": {
                "required": descriptor.input.inlined().get("required").is_some(),
                "content": { "application/json": body },
            },
            "responses": answers,
        },
    })
}

/// Converts an operation name like `query:kv.get.v1` to `QueryKvGetV1`.
pub(super) fn identifier(name: &str) -> String {
    name.split([':', '.', '_', '-']).map(capital).collect()
}
