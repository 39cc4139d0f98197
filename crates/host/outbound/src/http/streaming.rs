//! A guest's request whose bodies stream in both directions.

use super::{
    Guard, body,
    exchange::{self, Deadline},
    header::{ACCEPT_ENCODING, CONTENT_LENGTH, HeaderValue},
    input,
    limits::TIMEOUT_MS_MAX,
    place,
};
use crate::Outbound;
use althing_operations::Context;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, stream};
use http_body::Frame;
use http_body_util::StreamBody;
use parking_lot::Mutex;
use std::time::Duration;

/// A streamed body. It has no trailers, which would bypass the rules for headers.
pub type Chunks = stream::BoxStream<'static, Result<Bytes>>;

impl Outbound {
    /// Sends `request` under the grants, rules and quota of the HTTP operations. Redirects are not followed, and the
    /// response is not decoded. The request counts as open until the response's body ends or is dropped, and that body
    /// fails after [`TIMEOUT_MS_MAX`].
    ///
    /// # Errors
    /// `denied`, with the command that adds the grant; `invalid`, `exhausted` or `unavailable` as for the operations.
    pub async fn stream(
        &self,
        guard: &Guard,
        context: &Context,
        request: http::Request<Option<Chunks>>,
    ) -> Result<http::Response<Chunks>> {
        let deadline = Deadline::after(Duration::from_millis(TIMEOUT_MS_MAX));
        let request = checked(request)?;
        let method = request.method().clone();
        let url = request.url().clone();
        Guard::allow(context, &method, &url).await?;
        let turn = self.quota.turn(context.caller.key, deadline).await?;
        self.quota.count(&context.caller.key)?;
        let addresses = deadline.keep(guard.request(context, &method, &url)).await?;
        let answer = exchange::execute(request, Some(addresses), deadline, "the address").await?;

        let status = answer.status();
        let headers = answer.headers().clone();
        let chunks = stream::try_unfold((answer, turn), move |(mut answer, turn)| async move {
            let chunk = deadline.keep(body::next_chunk(&mut answer)).await?;
            Ok::<_, Error>(chunk.map(|chunk| (chunk, (answer, turn))))
        });
        let mut response = http::Response::new(chunks.boxed());
        *response.status_mut() = status;
        *response.headers_mut() = headers;
        Ok(response)
    }
}

fn checked(request: http::Request<Option<Chunks>>) -> Result<reqwest::Request> {
    let (mut head, body) = request.into_parts();
    // HTTP libraries add these two by themselves, so the node replaces them instead of refusing them.
    head.headers.remove(ACCEPT_ENCODING);
    let length = head.headers.remove(CONTENT_LENGTH).as_ref().map(parse_length).transpose()?;
    let given: Vec<_> =
        head.headers.iter().map(|(name, value)| (name.as_str(), value.as_bytes())).collect();
    let mut headers = input::headers(&given, None)?;
    headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
    if let Some(length) = length.filter(|_| body.is_some()) {
        headers.insert(CONTENT_LENGTH, length.into());
    }
    let method = place::method(head.method.as_str())?;
    let mut request = reqwest::Request::new(method, input::url(&head.uri.to_string())?);
    *request.headers_mut() = headers;
    *request.body_mut() = body.map(upload);
    Ok(request)
}

fn parse_length(value: &HeaderValue) -> Result<u64> {
    let length = value.to_str().ok().and_then(|text| text.parse().ok());
    length.ok_or_else(|| Error::invalid("the header content-length is not a number; leave it out"))
}

fn upload(chunks: Chunks) -> reqwest::Body {
    // The library wants a body that is `Sync`. The mutex is never locked.
    let mut chunks = Mutex::new(chunks);
    let chunks = stream::poll_fn(move |context| chunks.get_mut().poll_next_unpin(context));
    reqwest::Body::wrap(StreamBody::new(chunks.map_ok(Frame::data)))
}
