//! OpenAPI description of `/hooks/{app}/{secret}/{path}`, which passes a request to an app without a token.

use super::downloads::part;
use serde_json::{Value, json};

pub(super) fn methods() -> Value {
    json!({
        "parameters": [
            part("app", "The name of the app."),
            part("secret", "From `action:hook.create.v1`."),
            part("path", "A path in `http.hooks` of the app's manifest, without its first slash."),
        ],
        "post": {
            "operationId": "SendWebhook",
            "tags": ["app"],
            "summary": "Sends a webhook to an app.",
            "description": "The app gets the query and the body unchanged. Every other method works the same way.",
            "security": [],
            "requestBody": { "content": { "application/octet-stream": {} } },
            "responses": {
                "200": { "description": "The response of the app, which may have any other status too." },
                "403": { "description": "The request crossed a network unencrypted, or names a foreign host." },
                "404": { "description": "The app, the secret or the path is unknown." },
                "default": { "description": "The response of the app, or the reason why it gave none." },
            },
        },
    })
}
