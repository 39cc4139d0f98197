//! Keeps connections alive during copies and multipart completions, which may exceed the client's read timeout.
//!
//! S3 responds with 200 and whitespace, followed by the result or error. s3s only does this for completions, and its
//! late errors are not well-formed XML.

use crate::{body, screen};
use bytes::Bytes;
use futures::{StreamExt, future::BoxFuture, stream};
use hyper::{
    Method,
    header::{CONTENT_TYPE, HeaderValue},
    http::request::Parts,
};
use s3s::{HttpResponse, header::X_AMZ_COPY_SOURCE};
use std::time::Duration;
use tokio::time::timeout;

const SILENCE_MAX: Duration = Duration::from_secs(5);
const DECLARATION: &[u8] = br#"<?xml version="1.0" encoding="UTF-8"?>"#;

type Pending = BoxFuture<'static, HttpResponse>;

/// Whether the client of this request checks the body of a 200 response for an error.
pub(crate) fn applies_to(head: &Parts) -> bool {
    match head.method {
        Method::PUT => head.headers.contains_key(X_AMZ_COPY_SOURCE),
        Method::POST => screen::parameters(&head.uri).any(|(name, _)| name == "uploadId"),
        _ => false,
    }
}

/// Returns the response if it is ready quickly. Otherwise, streams whitespace until it is.
pub(crate) async fn during(mut pending: Pending) -> HttpResponse {
    timeout(SILENCE_MAX, &mut pending).await.unwrap_or_else(|_| padded(pending, SILENCE_MAX))
}

fn padded(pending: Pending, silence: Duration) -> HttpResponse {
    let rest = stream::unfold(Some(pending), move |pending| async move {
        let mut pending = pending?;
        let Ok(response) = timeout(silence, &mut pending).await else {
            return Some((Bytes::from_static(b" "), Some(pending)));
        };
        let xml = response.body().bytes().unwrap_or_default();
        Some((xml.slice_ref(xml.strip_prefix(DECLARATION).unwrap_or(&xml)), None))
    });
    let pieces = stream::iter([Bytes::from_static(DECLARATION)]).chain(rest).map(Ok);
    let mut response = HttpResponse::new(s3s::Body::from(body::blob(pieces.boxed())));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/xml"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Error;

    #[tokio::test]
    async fn late_error_after_whitespace_forms_a_single_xml_document() {
        let (fail, failed) = tokio::sync::oneshot::channel();
        let pending = Box::pin(async { crate::refuse(failed.await.unwrap()) });
        let mut body = padded(pending, Duration::from_millis(1)).into_body().map(Result::unwrap);
        assert_eq!(body.next().await.unwrap(), DECLARATION);
        assert_eq!(body.next().await.unwrap(), " ");
        fail.send(Error::denied("revoked")).unwrap();
        assert!(body.next().await.unwrap().starts_with(b"<Error><Code>AccessDenied</Code>"));
        assert!(body.next().await.is_none());
    }
}
