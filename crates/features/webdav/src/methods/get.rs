//! `GET` and `HEAD`. The library decides on conditions and ranges, and the content streams past it.

use crate::{
    call::{Call, internal},
    reply::{self, Answer},
    request::Head,
};
use althing_capsules::{WHOLE, download};
use althing_protocol::Error;
use axum::{body::Body, response::Response};
use headers::{ContentRange, HeaderMapExt};
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use std::ops::Range;
use tokio::sync::OwnedSemaphorePermit;

pub(crate) async fn get(mut call: Call, permit: OwnedSemaphorePermit) -> Answer<Response> {
    let entry = call.entry()?.clone();
    if entry.is_folder() {
        return Ok(reply::text(
            StatusCode::OK,
            "This is a WebDAV folder. Open it in a file manager.",
        ));
    }
    let method = std::mem::replace(&mut call.head.method, Method::HEAD);
    if method == Method::GET {
        call.files.begin_download(&call.place.path).await?;
    }
    drop_unsafe_range(&mut call.head);
    let (mut head, _) = call.ask(&call.snapshot(), String::new()).await?.into_parts();
    head.headers.insert(header::LAST_MODIFIED, entry.http_date().try_into().map_err(internal)?);
    if matches!(head.status, StatusCode::NOT_MODIFIED | StatusCode::RANGE_NOT_SATISFIABLE) {
        head.headers.remove(header::CONTENT_LENGTH);
        return Ok(Response::from_parts(head, Body::empty()));
    }
    call.check(head.status)?;
    if let Ok(stored) = HeaderValue::try_from(&entry.content_type) {
        head.headers.insert(header::CONTENT_TYPE, stored);
    }
    if method == Method::HEAD {
        return Ok(Response::from_parts(head, Body::empty()));
    }
    let found = call.place.content()?;
    let drive = &call.files.local;
    // A phone's receipt has the size of the upload, which a policy may have changed.
    let size = drive.capsules.measure(found).await?.size;
    if size != entry.size {
        head.status = StatusCode::OK;
        head.headers.remove(header::CONTENT_RANGE);
        head.headers.insert(header::CONTENT_LENGTH, size.into());
    }
    let range = match head.status {
        StatusCode::PARTIAL_CONTENT => granted_range(&head.headers)
            .ok_or_else(|| Error::internal("a partial response has no range"))?,
        _ => WHOLE,
    };
    let content = drive.capsules.read(&drive.context, found, range).await?;
    Ok(Response::from_parts(head, Body::from_stream(download(content, permit))))
}

/// Keeps only a single range, with numbers that do not overflow the library's sums. Sending the whole file is always allowed.
fn drop_unsafe_range(head: &mut Head) {
    let is_bound = |text: &str| text.is_empty() || text.parse::<i64>().is_ok();
    let bounds = head.text("range").and_then(|it| it.strip_prefix("bytes=")?.split_once('-'));
    if !bounds.is_some_and(|(first, last)| is_bound(first) && is_bound(last)) {
        head.headers.remove(header::RANGE);
    }
}

fn granted_range(headers: &HeaderMap) -> Option<Range<u64>> {
    let (first, last) = headers.typed_get::<ContentRange>()?.bytes_range()?;
    Some(first..last + 1)
}
