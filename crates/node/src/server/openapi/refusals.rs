//! Error responses.

use super::{Object, shared};
use serde_json::{Value, json};

/// Status code, component name and description.
type Answer = (u16, &'static str, &'static str);

/// Errors that any endpoint can return.
const ANY: [Answer; 3] = [
    (
        400,
        "Invalid",
        "`invalid`: the request is malformed or breaks a limit. Sending it again is pointless.",
    ),
    (401, "Unauthorised", "`denied`: the token is missing, or this node does not know it."),
    (403, "Denied", "`denied`: a grant is missing. The message names the command that gives it."),
];

/// Additional errors for endpoints that access the realm.
const REALM: [Answer; 5] = [
    (404, "NotFound", "`not-found`: the thing that the request names does not exist."),
    (409, "Conflict", "`conflict`: the state is not what the request assumed."),
    (429, "Exhausted", "`exhausted`: a limit on use is reached. Later it may work."),
    (500, "Internal", "`internal`: a defect of the node."),
    (
        503,
        "Unavailable",
        "`unavailable`: the node cannot serve this now. Another node can, or this one later.",
    ),
];

/// Additional errors for requests with a body.
const BODY: [Answer; 3] = [
    (408, "Late", "`invalid`: the body did not arrive in time."),
    (413, "TooLarge", "`invalid`: the body was cut off, or is too large."),
    (422, "GuestFailed", "`contract-violation` or `guest-failed`: a program refused, or failed."),
];

/// Returns references to all error responses.
pub(super) fn all() -> Object {
    references(ANY.iter().chain(&REALM).chain(&BODY))
}

/// Returns the error responses for an endpoint without a request body.
pub(super) fn without_body() -> Object {
    references(ANY.iter().chain(&REALM))
}

/// Returns the error responses for an unauthenticated endpoint.
pub(super) fn without_token() -> Object {
    let mut answers = without_body();
    answers.remove("401");
    answers
}

fn references<'a>(answers: impl Iterator<Item = &'a Answer>) -> Object {
    answers.map(|(status, name, _)| (status.to_string(), shared("responses", name))).collect()
}

/// Builds the shared error response components.
pub(super) fn responses() -> Object {
    let answers = ANY.iter().chain(&REALM).chain(&BODY);
    answers.map(|(status, name, about)| ((*name).into(), response(*status, about))).collect()
}

fn response(status: u16, about: &str) -> Value {
    let mut response = json!({
        "description": about,
        "content": { "application/json": { "schema": shared("schemas", "Refusal") } },
    });
    if matches!(status, 429 | 503) {
        response["headers"] = json!({
            "Retry-After": {
                "description": "Seconds after which it is worth trying again, if the node can tell.",
                "schema": { "type": "integer", "minimum": 1 },
            },
        });
    }
    response
}
