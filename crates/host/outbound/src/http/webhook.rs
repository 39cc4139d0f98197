//! Posts to a webhook. Its address is a secret, so no error repeats a part of the address or of the answer.

use super::{
    Method, Request, StatusCode, Url, exchange,
    header::{CONTENT_TYPE, HeaderValue},
};
use althing_protocol::{Error, Result};
use serde_json::Value;
use std::time::Duration;

/// From the look-up of the host to the head of the answer.
const ANSWER_WAIT: Duration = Duration::from_secs(10);

/// Posts JSON. Only the status counts, so the body of the answer is never read.
pub(crate) async fn post(address: Url, id: &str, body: &Value) -> Result<()> {
    let id = HeaderValue::from_str(id)
        .map_err(|_| Error::invalid("the id cannot stand in a header; use printable ASCII"))?;
    let mut request =
        Request { body: body.to_string().into(), ..Request::new(Method::POST, address) };
    request.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    request.headers.insert("idempotency-key", id);
    let deadline = exchange::Deadline::after(ANSWER_WAIT);
    judge(exchange::begin(&request, None, deadline, "the stored address").await?.status())
}

fn judge(status: StatusCode) -> Result<()> {
    match status.as_u16() {
        200..300 => Ok(()),
        300..400 => Err(Error::invalid(format!(
            "the server redirects ({status}), and the node follows no redirect; store the final address"
        ))),
        408 | 425 | 429 | 500.. => {
            Err(Error::unavailable(format!("the server answers {status}; look at the server")))
        }
        _ => Err(Error::invalid(format!("the server answers {status}; check the stored address"))),
    }
}
