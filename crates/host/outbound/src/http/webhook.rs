//! Posts to a webhook. Its URL is a secret, so errors never include any part of the URL or the response.

use super::{
    Method, Request, StatusCode, Url, exchange,
    header::{CONTENT_TYPE, HeaderValue},
};
use althing_operations::text::on_one_line;
use althing_protocol::{Error, Result};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

/// Timeout from the DNS lookup to the response headers.
const ANSWER_WAIT: Duration = Duration::from_secs(10);
/// Discord's message length limit. Slack's is 3,000 characters.
const TEXT_CHARS_MAX: usize = 2_000;
/// ntfy turns a longer message into an attachment.
const NTFY_BYTES_MAX: usize = 4_000;
/// Gotify's app plays a sound for priority 4 and above.
const GOTIFY_PRIORITY: u8 = 5;

/// A service that expects notices in its own format.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum WebhookFormat {
    Ntfy,
    Gotify,
    Discord,
    Slack,
}

/// Returns the content type and body. Markup is always disabled, since devices may control parts of the text.
fn render(format: Option<WebhookFormat>, notice: &Value) -> (&'static str, String) {
    let text = notice["text"].as_str().map_or_else(|| notice.to_string(), str::to_owned);
    let line = |text: &str| on_one_line(text, TEXT_CHARS_MAX);
    let body = match format {
        None => notice.clone(),
        Some(WebhookFormat::Ntfy) => {
            let text = line(&text);
            return ("text/plain", text[..text.floor_char_boundary(NTFY_BYTES_MAX)].to_owned());
        }
        Some(WebhookFormat::Gotify) => json!({"message": line(&text), "priority": GOTIFY_PRIORITY}),
        Some(WebhookFormat::Discord) => {
            let escape = |text: String, mark: char| text.replace(mark, &format!(r"\{mark}"));
            let text = r"\*_~|`[]<>#@".chars().fold(text, escape).replace("://", r":\/\/");
            json!({"content": line(&text), "allowed_mentions": {"parse": []}})
        }
        Some(WebhookFormat::Slack) => {
            let text = line(&text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;"));
            // Slack auto-links URLs in `text`. Adding a block limits `text` to the notification.
            let block = json!({"type": "section", "text": {"type": "plain_text", "text": text}});
            json!({"text": text, "mrkdwn": false, "blocks": [block]})
        }
    };
    ("application/json", body.to_string())
}

/// Posts to a webhook and checks the status, without reading the response body.
pub(crate) async fn post(
    address: Url,
    format: Option<WebhookFormat>,
    id: &str,
    notice: &Value,
) -> Result<()> {
    let id = HeaderValue::from_str(id)
        .map_err(|_| Error::invalid("the id cannot be used in a header; use printable ASCII"))?;
    let (media_type, body) = render(format, notice);
    let mut request = Request { body: body.into(), ..Request::new(Method::POST, address) };
    request.headers.insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    request.headers.insert("idempotency-key", id);
    let deadline = exchange::Deadline::after(ANSWER_WAIT);
    judge(exchange::begin(&request, None, deadline, "the stored address").await?.status())
}

fn judge(status: StatusCode) -> Result<()> {
    match status.as_u16() {
        200..300 => Ok(()),
        300..400 => Err(Error::invalid(format!(
            "the server redirects ({status}), and the node does not follow redirects; store the final address"
        ))),
        400 | 415 | 422 => Err(Error::invalid(format!(
            "the server refused the message ({status}); store the webhook with --format ntfy, gotify, discord or slack"
        ))),
        408 | 425 | 429 | 500.. => {
            Err(Error::unavailable(format!("the server returned {status}; check the server")))
        }
        _ => Err(Error::invalid(format!("the server returned {status}; check the stored address"))),
    }
}
