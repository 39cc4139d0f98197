//! OpenAPI description of `/v1/downloads/{ticket}/{name}`, which serves a file or ZIP without a token.

use super::{capsules::bytes, endpoints::text};
use serde_json::{Value, json};

pub(super) fn methods() -> Value {
    json!({
        "parameters": [
            part("ticket", "From `query:download.address.v1` or `query:download.zip.v1`."),
            part("name", "A file name for clients that take it from the address. The node ignores it."),
        ],
        "get": read("GetDownload", "Returns the file or the ZIP that an address opens."),
        "head": read("HeadDownload", "Returns the headers of a download."),
    })
}

pub(super) fn part(name: &str, about: &str) -> Value {
    json!({ "name": name, "in": "path", "required": true, "description": about, "schema": text() })
}

fn read(id: &str, summary: &str) -> Value {
    let mut responses = bytes();
    responses.remove("401");
    json!({
        "operationId": id,
        "tags": ["bytes"],
        "summary": summary,
        "description": "Reads with the rights of the token that made the address. A ZIP has no ranges.",
        "security": [],
        "responses": responses,
    })
}
