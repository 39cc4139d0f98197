//! Conditional `GET` requests.

use axum::http::HeaderMap;
use headers::{ETag, HeaderMapExt, IfNoneMatch};

/// Whether the request's `If-None-Match` says that the client already has the version `etag`.
pub(super) fn is_cached(asked: &HeaderMap, etag: &str) -> bool {
    let tags = asked.typed_get::<IfNoneMatch>().zip(etag.parse::<ETag>().ok());
    tags.is_some_and(|(known, etag)| !known.precondition_passes(&etag))
}
