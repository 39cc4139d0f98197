//! The endpoints that are not operations.

use super::{Object, capsules, downloads, hooks, refusals, schemas, shared};
use crate::server::calls::{CALLS_MAX, CallRequest};
use crate::server::http::SubmitRequest;
use crate::server::identity::{AUTHORITY, CERTIFICATE, IDENTITY};
use althing_operations::input_schema;
use serde_json::{Value, json};

/// Describes the public API endpoints, omitting those used only by the dashboard.
pub(super) fn paths() -> Object {
    let paths = [
        ("/v1/call", json!({ "post": call() })),
        ("/v1/calls/{operation}", json!({ "post": calls() })),
        ("/v1/submit", json!({ "post": submit() })),
        ("/v1/operations", json!({ "get": operations() })),
        ("/v1/openapi.json", json!({ "get": document() })),
        (IDENTITY, json!({ "get": identity() })),
        (CERTIFICATE, json!({ "get": certificate() })),
        (AUTHORITY, json!({ "get": authority() })),
        ("/v1/capsules/{path}", capsules::methods()),
        ("/v1/downloads/{ticket}/{name}", downloads::methods()),
        ("/hooks/{app}/{secret}/{path}", hooks::methods()),
        ("/v1/log", json!({ "get": log() })),
        ("/v1/events", json!({ "get": events() })),
        ("/v1/watch", json!({ "get": watch() })),
        ("/v1/follow", json!({ "get": follow() })),
        ("/v1/live", json!({ "get": live() })),
        ("/metrics", json!({ "get": metrics() })),
        ("/healthz", json!({ "get": probe("Healthz", "the process is alive") })),
        (
            "/readyz",
            json!({ "get": probe("Readyz", "the node accepts requests, and if not, why not") }),
        ),
    ];
    paths.map(|(path, methods)| (path.into(), methods)).into_iter().collect()
}

fn call() -> Value {
    let output =
        json!({ "type": "object", "required": ["output"], "properties": { "output": {} } });
    json!({
        "operationId": "Call",
        "tags": ["any"],
        "summary": "Runs an operation by its name.",
        "requestBody": {
            "required": true,
            "content": { "application/json": {
                "schema": input_schema::<CallRequest>().to_value(),
                "example": { "operation": "query:kv.get.v1", "input": { "key": "/a" }, "read": "local" },
            } },
        },
        "responses": answers(refusals::all(), "The output of the operation.", "application/json", output),
    })
}

fn calls() -> Value {
    let operation = json!({
        "name": "operation",
        "in": "path",
        "required": true,
        "description": "The name of the operation.",
        "schema": { "type": "string" },
        "example": "query:kv.get.v1",
    });
    let result = json!({
        "type": "object",
        "properties": { "output": {}, "error": shared("schemas", "Error") },
    });
    let about = "For each input, in order, its output or its error.";
    json!({
        "operationId": "Calls",
        "tags": ["any"],
        "summary": "Runs an operation for many inputs at once.",
        "parameters": [operation, shared("parameters", "Read"), shared("parameters", "IdempotencyKey")],
        "requestBody": {
            "required": true,
            "content": { "application/json": {
                "schema": { "type": "array", "maxItems": CALLS_MAX, "items": {} },
                "example": [{ "key": "/a" }, { "key": "/b" }],
            } },
        },
        "responses": answers(refusals::all(), about, "application/json", json!({ "type": "array", "items": result })),
    })
}

fn submit() -> Value {
    let outcomes = json!({
        "type": "object",
        "required": ["outcomes"],
        "properties": { "outcomes": { "type": "array", "items": shared("schemas", "Outcome") } },
    });
    json!({
        "operationId": "Submit",
        "tags": ["any"],
        "summary": "Accepts instructions that their author signed.",
        "requestBody": {
            "required": true,
            "content": {
                "application/json": { "schema": input_schema::<SubmitRequest>().to_value() },
                "application/octet-stream": {},
            },
        },
        "responses": answers(refusals::all(), "An outcome for each instruction.", "application/json", outcomes),
    })
}

fn operations() -> Value {
    let summary = "Lists all operations, as `query:operation.list.v1` does.";
    let schema = shared("schemas", "QueryOperationListV1Output");
    of_node("Operations", summary, "All operations.", "application/json", schema)
}

fn document() -> Value {
    let about = "An OpenAPI document.";
    let schema = json!({ "type": "object" });
    of_node("Document", "Returns this document.", about, "application/json", schema)
}

fn identity() -> Value {
    let text = |about: &str| json!({ "description": about, "type": "string" });
    let told = json!({
        "type": "object",
        "required": ["realm", "node"],
        "properties": {
            "realm": text("Id of the realm, in hexadecimal."),
            "node": text("Public key of the node, in hexadecimal."),
            "url": text("Where clients on other machines reach the node, if they do."),
            "certificate_sha256": text("Hash of the certificate that the node shows, in hexadecimal."),
            "signature": text("The node's signature of that certificate, in base64."),
            "is_self_made": {
                "description": "Whether the node made the certificate itself.",
                "type": "boolean",
            },
            "realm_url": text("The address of the whole realm, for links."),
            "authority_id": text("The value by which a token names the realm's authority, if there is one."),
            "members": {
                "description": "The members that listen on the network, voters first.",
                "type": "array",
                "items": {
                    "type": "object",
                    "required": ["node", "url"],
                    "properties": { "node": text("Its public key."), "url": text("Its address.") },
                },
            },
        },
    });
    let summary = "Identifies the node, so that a client can check its certificate.";
    let about = "Its key, and its signature of its certificate if connections are encrypted.";
    without_token("Identity", summary, about, "application/json", told)
}

fn certificate() -> Value {
    let summary = "Returns the certificate by which a client can trust this node, in PEM.";
    let about = "The certificate of the authority that the node made for itself.";
    certificate_download("Certificate", summary, about)
}

fn authority() -> Value {
    let summary = "Returns the certificate by which a client can trust all members, in PEM.";
    let about = "The certificate of the realm's authority.";
    certificate_download("Authority", summary, about)
}

fn certificate_download(id: &str, summary: &str, about: &str) -> Value {
    let mut endpoint = without_token(id, summary, about, "application/x-x509-ca-cert", text());
    let formats = json!({ "type": "string", "enum": ["pem", "mobileconfig"], "default": "pem" });
    endpoint["parameters"] =
        json!([parameter("format", "`mobileconfig` is a profile for Apple's devices.", formats)]);
    endpoint["responses"]["200"]["content"]["application/x-apple-aspen-config"] =
        json!({ "schema": text() });
    endpoint
}

fn log() -> Value {
    let follow = json!({ "type": "boolean", "default": false });
    json!({
        "operationId": "Log",
        "tags": ["stream"],
        "summary": "Streams the log, one line for each entry.",
        "description": "Requires the grant `sys/log_read`. Each line is an `Entry` in JSON. If the stream ends for a \
            reason, its last line is a `Refusal`.",
        "parameters": [
            parameter("from", "Index of the first entry.", schemas::index()),
            parameter("limit", "Maximum number of entries. 0 is no limit.", schemas::index()),
            parameter("follow", "Wait for new entries at the end of the log.", follow),
        ],
        "responses": answers(refusals::without_body(), "Entries.", "application/x-ndjson", text()),
    })
}

fn events() -> Value {
    json!({
        "operationId": "Events",
        "tags": ["stream"],
        "summary": "Streams the events that programs emit.",
        "description": "Requires the grant `PROGRAM/events`, or `sys/log_read` if no program is named. The data of an \
            event is an `Event` in JSON, and its id is INDEX.POSITION. If the stream ends for a reason, its last \
            event is named `refused` and has a `Refusal`.",
        "parameters": [
            parameter("program", "Only events of this program.", text()),
            parameter("topic", "Only events with one of these topics.", json!({ "type": "array", "items": text() })),
            shared("parameters", "From"),
            shared("parameters", "LastEventId"),
        ],
        "responses": resumable("Events of programs."),
    })
}

fn watch() -> Value {
    json!({
        "operationId": "Watch",
        "tags": ["stream"],
        "summary": "Streams changes of keys.",
        "description": "Requires the same grant as reading these keys. Give exactly one of key, key_base64, prefix \
            and prefix_base64. The data of an event is a `KeyChange` in JSON, and its id is INDEX.POSITION. If the \
            stream ends for a reason, its last event is named `refused` and has a `Refusal`.",
        "parameters": [
            parameter("key", "The key, as text.", text()),
            parameter("key_base64", "The key, in base64.", text()),
            parameter("prefix", "The beginning of the keys, as text.", text()),
            parameter("prefix_base64", "The beginning of the keys, in base64.", text()),
            shared("parameters", "From"),
            shared("parameters", "LastEventId"),
        ],
        "responses": resumable("Changes of keys."),
    })
}

fn follow() -> Value {
    let required = |name, about| {
        let mut parameter = parameter(name, about, text());
        parameter["required"] = true.into();
        parameter
    };
    json!({
        "operationId": "Follow",
        "tags": ["stream"],
        "summary": "Streams the current answer of a contract's query, and then each changed one.",
        "description": "Requires the grant `PROGRAM/METHOD`. The data of an event is a `LiveAnswer` in JSON, and its \
            id is the index at which the query ran. If the stream ends for a reason, its last event is named \
            `refused` and has a `Refusal`.",
        "parameters": [
            required("program", "The program's id."),
            required("method", "The query's name."),
            parameter("args", "The args, as JSON. Default: an empty object.", text()),
        ],
        "responses": stream("Answers of the query."),
    })
}

fn live() -> Value {
    let id = json!({
        "name": "Last-Event-ID",
        "in": "header",
        "description": "Id of the last event that the client has: the index of an entry.",
        "schema": { "type": "string", "pattern": "^[0-9]{1,19}$" },
    });
    json!({
        "operationId": "Live",
        "tags": ["stream"],
        "summary": "Reports when the state of the house, the readings or the log change.",
        "description": "The event `house` has the output of `query:house.show.v1`, `log` has the index of the last \
            entry, and `readings` has readings that are new.",
        "parameters": [id],
        "responses": stream("Changes of the house, of readings and of the log."),
    })
}

fn metrics() -> Value {
    let summary = "Returns metrics in the OpenMetrics text format.";
    of_node("Metrics", summary, "Metrics.", "application/openmetrics-text", text())
}

/// Describes a health probe, which returns either `ok` or an error.
fn probe(id: &str, whether: &str) -> Value {
    let ok =
        json!({ "type": "object", "required": ["ok"], "properties": { "ok": { "const": true } } });
    without_token(id, &format!("Reports whether {whether}."), "Yes.", "application/json", ok)
}

/// An endpoint without parameters that describes the node itself.
fn of_node(id: &str, summary: &str, about: &str, kind: &str, schema: Value) -> Value {
    let responses = answers(refusals::without_body(), about, kind, schema);
    json!({ "operationId": id, "tags": ["node"], "summary": summary, "responses": responses })
}

fn without_token(id: &str, summary: &str, about: &str, kind: &str, schema: Value) -> Value {
    let responses = answers(refusals::without_token(), about, kind, schema);
    json!({ "operationId": id, "tags": ["node"], "summary": summary, "security": [], "responses": responses })
}

/// Builds an endpoint's responses by adding the 200 response to `refusals`.
pub(super) fn answers(mut refusals: Object, about: &str, kind: &str, schema: Value) -> Object {
    let content = json!({ "description": about, "content": { kind: { "schema": schema } } });
    refusals.insert("200".into(), content);
    refusals
}

fn stream(about: &str) -> Object {
    answers(refusals::without_body(), about, "text/event-stream", text())
}

/// Describes the responses of a stream that reports its starting index in a header.
fn resumable(about: &str) -> Object {
    let mut answers = stream(about);
    answers["200"]["headers"] = json!({
        "Althing-Index": {
            "description": "Index of the last entry that the node had applied when the stream began. If the connection \
                breaks before the first event, continue with the entry after it.",
            "schema": schemas::index(),
        },
    });
    answers
}

pub(super) fn parameter(name: &str, about: &str, schema: Value) -> Value {
    json!({ "name": name, "in": "query", "description": about, "schema": schema })
}

pub(super) fn text() -> Value {
    json!({ "type": "string" })
}
