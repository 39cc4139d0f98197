//! `GET /v1/watch`: changes of keys as server-sent events.

use super::admitted::Admitted;
use super::http::{LAST_EVENT_ID, parameters};
use super::refusal::Reply;
use crate::feed::stream_of;
use crate::watch::{Start, Watched, Watcher};
use althing_operations::text;
use althing_protocol::{Error, Result};
use axum::body::{Body, Bytes};
use axum::http::{HeaderMap, Uri, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use serde::Deserialize;
use std::convert::Infallible;
use std::time::Duration;
use tokio::time::timeout;

/// After this long without a change, a comment is sent as a keep-alive.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    key: Option<String>,
    key_base64: Option<String>,
    prefix: Option<String>,
    prefix_base64: Option<String>,
    from: Option<u64>,
}

pub(super) async fn watch(
    Admitted { host, caller }: Admitted,
    headers: HeaderMap,
    uri: Uri,
) -> Reply<Response> {
    let asked: Parameters = parameters(&uri)?;
    let start = start(&headers, asked.from)?;
    let key = text::optional_bytes("key", asked.key, asked.key_base64)?;
    let watched = match (key, text::optional_bytes("prefix", asked.prefix, asked.prefix_base64)?) {
        (Some(key), None) => Ok(Watched::Key(key)),
        (None, Some(prefix)) => Ok(Watched::Prefix(prefix)),
        _ => Err(Error::invalid("watch: expected one key or one prefix, like prefix=/notes/")),
    };
    let watcher = Watcher::open(&host, caller, watched?, start).await?;
    Ok(respond(watcher, |error| refused("refused", error).into()))
}

/// Determines the start position. Event ids have the form `INDEX.POSITION`, and a reconnecting browser sends the last
/// one it received.
pub(super) fn start(headers: &HeaderMap, from: Option<u64>) -> Result<Start> {
    let Some(id) = headers.get(LAST_EVENT_ID) else {
        return Ok(from.map_or(Start::Now, Start::Entry));
    };
    let id = id.to_str().unwrap_or_default();
    let parsed = id.split_once('.').and_then(|(index, position)| {
        Some(Start::After(index.parse().ok()?, position.parse().ok()?))
    });
    parsed.ok_or_else(|| {
        Error::invalid(format!(
            "{LAST_EVENT_ID} {id:?}: is not an event id; ids are INDEX.POSITION"
        ))
    })
}

/// Streams the updates of `watcher` as server-sent events. An error that ends the stream is sent last.
pub(super) fn respond(watcher: Watcher, last: fn(&Error) -> Bytes) -> Response {
    let later_start = watcher.later_start.map(|first| [(althing_rpc::FROM, first)]);
    let chunks = stream_of(watcher, |watcher| Box::pin(chunk(watcher)));
    let chunks =
        chunks.map(move |chunk| Ok::<_, Infallible>(chunk.unwrap_or_else(|error| last(&error))));
    let headers =
        [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-cache")];
    (headers, later_start, Body::from_stream(chunks)).into_response()
}

/// All pending updates, or a keep-alive comment.
async fn chunk(watcher: &mut Watcher) -> Result<Option<Bytes>> {
    // `next` is cancel-safe.
    let Ok(told) = timeout(KEEP_ALIVE, watcher.next()).await else {
        return Ok(Some(Bytes::from_static(b":\n\n")));
    };
    Ok(told?.map(|told| told.text()))
}

pub(crate) fn refused(name: &str, error: &Error) -> String {
    format!("event: {name}\ndata: {}\n\n", error.to_json())
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    #[test]
    fn last_event_id_takes_precedence_over_from() {
        let of = |id: &[u8]| {
            let id = HeaderValue::from_bytes(id).unwrap();
            start(&HeaderMap::from_iter([(LAST_EVENT_ID.parse().unwrap(), id)]), Some(7))
        };
        assert_eq!(of(b"12.3").unwrap(), Start::After(12, 3));
        for bad in ["", "12", "12.", ".3", "12.3.4", "a.b", "-1.0", "1.4294967296", "\u{e9}.1"] {
            assert!(of(bad.as_bytes()).is_err(), "{bad}");
        }
        assert_eq!(start(&HeaderMap::new(), Some(7)).unwrap(), Start::Entry(7));
        assert_eq!(start(&HeaderMap::new(), None).unwrap(), Start::Now);
    }
}
