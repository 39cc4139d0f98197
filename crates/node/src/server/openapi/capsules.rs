//! OpenAPI description of `/v1/capsules/{path}`.

use super::endpoints::{answers, parameter, text};
use super::{Object, refusals, schemas, shared};
use serde_json::{Value, json};

pub(super) fn methods() -> Value {
    let about = "Path of the capsule. Slashes may be percent-encoded.";
    let path = json!({ "name": "path", "in": "path", "required": true, "description": about, "schema": text() });
    json!({
        "parameters": [path],
        "get": read("GetCapsule", "Returns the bytes of a capsule, after its transforms."),
        "head": read("HeadCapsule", "Returns the headers of a read. If the size is not known, the transforms run."),
        "put": put(),
        "delete": delete(),
    })
}

fn raw(about: &str) -> Value {
    parameter("raw", about, json!({ "type": "boolean", "default": false }))
}

/// Describes the responses to a read, including range and conditional requests.
pub(super) fn bytes() -> Object {
    let about = "The bytes. If an error occurs after the first byte, the connection breaks.";
    let mut responses = answers(refusals::all(), about, "*/*", json!({}));
    responses.insert("206".into(), json!({ "description": "The bytes of the header `Range`." }));
    responses.insert("304".into(), json!({ "description": "`If-None-Match` names these bytes." }));
    responses.insert("416".into(), shared("responses", "Invalid"));
    responses
}

fn read(id: &str, summary: &str) -> Value {
    json!({
        "operationId": id,
        "tags": ["bytes"],
        "summary": summary,
        "description": "Requires the grant `sys/get` at the path.",
        "parameters": [
            raw("Return the original. Under `on-read` transforms, this requires `sys/get_raw`."),
            parameter("read", "`linearizable`, `local` or `at-least=INDEX`.", text()),
        ],
        "responses": bytes(),
    })
}

fn put() -> Value {
    let either = ["ActionCameraPutV1Output", "QueryCapsuleUploadV1Output"]
        .map(|name| shared("schemas", name));
    let about = "The entry that wrote the capsule, or why a camera folder left it out. With `upload`, the next offset.";
    json!({
        "operationId": "PutCapsule",
        "tags": ["bytes"],
        "summary": "Writes a capsule, or the next part of an upload.",
        "description": "Requires the grant `sys/put` at the path. `action:capsule.put.v1` ends an upload.",
        "parameters": [
            raw("Skip the `on-write` transforms. If there are any, this requires `sys/put_raw`."),
            parameter("if_revision", "Write only while the path has this revision; 0 for a free path.", schemas::index()),
            parameter("again", "Store it even if its camera folder has received it before.", json!({ "type": "boolean" })),
            parameter("upload", "A name of your choice for an upload that can be resumed.", text()),
            parameter("offset", "Bytes of the upload before this body. 0 restarts it.", schemas::index()),
            parameter("size", "With `upload`: the total size, for the placement program.", schemas::index()),
            parameter("type", "With `upload`: the media type, for the placement program.", text()),
            parameter("metadata", "With `upload`: a JSON object of strings, for the placement program.", text()),
        ],
        "requestBody": { "content": { "*/*": {} } },
        "responses": answers(refusals::all(), about, "application/json", json!({ "anyOf": either })),
    })
}

fn delete() -> Value {
    let output = shared("schemas", "ActionCapsuleRemoveV1Output");
    json!({
        "operationId": "DeleteCapsule",
        "tags": ["bytes"],
        "summary": "Removes one path of a capsule, as `action:capsule.remove.v1` does.",
        "responses": answers(refusals::without_body(), "The entry that removed it.", "application/json", output),
    })
}
