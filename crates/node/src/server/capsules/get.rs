//! `GET` and `HEAD` for capsules, including range and conditional requests.

use crate::admission::Permit;
use crate::host::Host;
use crate::server::{etag::is_cached, http::parameters, refusal::Refusal};
use althing_capsules::{Found, WHOLE, download};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use axum::body::Body;
use axum::http::{Method, StatusCode, Version, header, request::Parts};
use axum::response::{IntoResponse, Response};
use serde::Deserialize;
use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};

/// Content security policy for capsules, which may contain scripts that must never run in this node's origin.
pub(crate) const SANDBOX: &str = "sandbox; default-src 'none'";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    #[serde(default)]
    raw: bool,
    read: Option<String>,
}

pub(super) async fn get(
    host: &Host,
    mut context: Context,
    place: Permit,
    path: &str,
    head: &Parts,
) -> Result<Response> {
    let Parameters { raw, read } = parameters(&head.uri)?;
    context.read = read.map_or(Ok(context.read), |read| read.parse())?;
    let capsules = &host.features.capsules;
    let path = capsules.resolve(&context, path).await?;
    let found = capsules.open(&context, &path, raw).await?;
    send(host, &context, place, &found, head).await
}

/// Responds with the requested range of `found`.
pub(crate) async fn send(
    host: &Host,
    context: &Context,
    place: Permit,
    found: &Found,
    head: &Parts,
) -> Result<Response> {
    let capsules = &host.features.capsules;
    let capsule = found.show(context);
    let path = &capsule.path;
    let etag = format!("\"{}\"", found.version());
    let text = |name| head.headers.get(name).and_then(|value| value.to_str().ok());
    if is_cached(&head.headers, &etag) {
        return Ok((StatusCode::NOT_MODIFIED, [(header::ETAG, etag)]).into_response());
    }
    let wanted =
        text(header::RANGE).filter(|_| text(header::IF_RANGE).is_none_or(|known| known == etag));
    // HTTP/1.0 lacks chunked encoding, so clients need a length to detect truncation.
    let needs_size =
        wanted.is_some() || head.method == Method::HEAD || head.version == Version::HTTP_10;
    let size = match found.size() {
        None if needs_size => Some(capsules.measure(found).await?.size),
        size => size,
    };
    let range = wanted.zip(size).and_then(|(wanted, size)| range(wanted, size));
    let modified = UNIX_EPOCH + Duration::from_micros(capsule.modified_us);
    let answer = Response::builder()
        .header(header::CONTENT_TYPE, capsule.content_type)
        .header(header::CONTENT_SECURITY_POLICY, SANDBOX)
        .header(header::ACCEPT_RANGES, "bytes")
        .header(header::LAST_MODIFIED, httpdate::fmt_http_date(modified))
        .header(header::ETAG, etag);
    let answer = match (&range, size) {
        (Some(range), Some(size)) if range.is_empty() => return Ok(beyond(size)),
        (Some(Range { start, end }), Some(size)) => answer
            .status(StatusCode::PARTIAL_CONTENT)
            .header(header::CONTENT_RANGE, format!("bytes {start}-{}/{size}", end - 1))
            .header(header::CONTENT_LENGTH, end - start),
        (_, Some(size)) => answer.header(header::CONTENT_LENGTH, size),
        (_, None) => answer,
    };
    let range = range.unwrap_or(WHOLE);
    let body = match head.method {
        Method::HEAD => Body::empty(),
        _ => Body::from_stream(download(capsules.read(context, found, range).await?, place)),
    };
    answer.body(body).map_err(|error| Error::internal(format!("answer for {path}: {error}")))
}

fn beyond(size: u64) -> Response {
    let error = Error::invalid(format!("range: starts past the end; the file has {size} bytes"));
    let refusal = Refusal::with_status(error, StatusCode::RANGE_NOT_SATISFIABLE);
    ([(header::CONTENT_RANGE, format!("bytes */{size}"))], refusal).into_response()
}

/// The byte range of a `Range` header; empty if it is past the end. None for a header that is malformed or has several
/// ranges: RFC 9110 lets a server answer those with the whole file.
fn range(header: &str, size: u64) -> Option<Range<u64>> {
    match header.strip_prefix("bytes=")?.trim().split_once('-')? {
        ("", length) => Some(size.saturating_sub(length.parse().ok()?)..size),
        (first, "") => Some(first.parse().ok()?..size),
        (first, last) => {
            let (first, last): (u64, u64) = (first.parse().ok()?, last.parse().ok()?);
            (first <= last).then(|| first..last.saturating_add(1).min(size))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_clamped_to_the_capsule_size() {
        for (header, bytes) in [
            ("2-4", 2..5),
            ("2-", 2..10),
            ("-3", 7..10),
            ("-30", 0..10),
            ("0-18446744073709551615", 0..10),
            ("10-", 10..10),
        ] {
            assert_eq!(range(&format!("bytes={header}"), 10), Some(bytes), "{header}");
        }
        for header in ["bytes=4-2", "bytes=0-1,3-4", "bytes=-", "lines=1-2"] {
            assert_eq!(range(header, 10), None, "{header}");
        }
    }
}
