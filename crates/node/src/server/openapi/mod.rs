//! `GET /v1/openapi.json`: the API description for client generators.
//!
//! The document is generated from the registry, so it covers every operation. It contains no realm data and is
//! identical on all nodes of the same version. The clients in `clients/` are generated from it.

mod capsules;
mod downloads;
mod endpoints;
mod hooks;
mod operations;
mod refusals;
mod schemas;
mod types;

use super::refusal::Reply;
use crate::host::Host;
use althing_operations::Registry;
use axum::Json;
use axum::extract::State;
use endpoints::parameter;
use serde_json::{Map, Value, json};
use std::sync::Arc;

const ABOUT: &str = "A node of Althing. Every operation has a path of its own under `/v1/call/`: the body is the \
     input, the answer is the output. `POST /v1/call` runs the same operations by name.";

pub(super) async fn openapi(State(host): State<Arc<Host>>) -> Reply<Json<Value>> {
    let _permit = host.admission.requests.take()?;
    Ok(Json(document(&host.registry)))
}

fn document(registry: &Registry) -> Value {
    let mut paths = endpoints::paths();
    for descriptor in registry.list() {
        paths.insert(format!("/v1/call/{}", descriptor.name), operations::path(descriptor));
    }
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Althing",
            "version": env!("CARGO_PKG_VERSION"),
            "description": ABOUT,
            "license": { "name": "Apache-2.0 OR MIT", "identifier": "Apache-2.0 OR MIT" },
        },
        "servers": [{ "url": "/", "description": "The node that serves this document." }],
        "security": [{ "token": [] }],
        "tags": [
            { "name": "query", "description": "Operations that read." },
            { "name": "action", "description": "Operations that change the realm or the node." },
            { "name": "any", "description": "Operations by name, and instructions that their author signed." },
            { "name": "bytes", "description": "The content of capsules." },
            { "name": "stream", "description": "What happens, as it happens." },
            { "name": "app", "description": "Requests that an app answers." },
            { "name": "node", "description": "The node itself." },
        ],
        "paths": paths,
        "components": {
            "schemas": schemas::all(registry),
            "responses": refusals::responses(),
            "parameters": parameters(),
            "securitySchemes": {
                "token": {
                    "type": "http",
                    "scheme": "bearer",
                    "description": "A token of the node: DATA/callers/local.token, or one that action:token.create.v1 made.",
                },
            },
        },
    })
}

fn parameters() -> Value {
    json!({
        "Read": {
            "name": "read",
            "in": "query",
            "description": "How fresh the answer must be. `linearizable` sees every write that was acknowledged \
                before the read began, `local` is what this node has applied so far, and `at-least=INDEX` waits \
                until this node has applied the entry INDEX.",
            "schema": {
                "type": "string",
                "pattern": "^(linearizable|local|at-least=[0-9]{1,19})$",
                "default": "linearizable",
            },
        },
        "IdempotencyKey": {
            "name": "Idempotency-Key",
            "in": "header",
            "description": "For a day, a repeat of a replicated action with this key gets the first outcome, at any member.",
            "schema": { "type": "string", "pattern": r"^[\x21-\x2b\x2d-\x7e]{1,256}$" },
        },
        "From": parameter("from", "Index of the first entry. Without it, the stream begins now.", schemas::index()),
        "LastEventId": {
            "name": "Last-Event-ID",
            "in": "header",
            "description": "Id of the last event that the client has: the stream continues after it.",
            "schema": { "type": "string", "pattern": "^[0-9]{1,19}\\.[0-9]{1,9}$" },
        },
    })
}

/// `{"$ref": "#/components/KIND/NAME"}`
fn shared(kind: &str, name: &str) -> Value {
    json!({ "$ref": format!("#/components/{kind}/{name}") })
}

type Object = Map<String, Value>;
