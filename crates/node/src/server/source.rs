//! The files and streams for observers: the raw log, the state, images, and this node's signatures.
//!
//! All routes use `GET`, so any download tool can mirror a realm.

use super::http::parameters;
use super::{admitted::Admitted, refusal::Reply};
use althing_operations::Freshness;
use althing_protocol::{Error, Hash, Head, Result};
use althing_realm::blocking;
use axum::Json;
use axum::body::{Body, Bytes};
use axum::extract::Path;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use data_encoding::BASE64;
use futures::{Stream, stream};
use serde::Deserialize;
use serde_json::{Value, json};
use std::sync::Arc;

const BYTES: &str = "application/octet-stream";
/// The maximum size of a body chunk.
const PIECE_BYTES_MAX: usize = 1 << 20;

pub(super) async fn genesis(Admitted { host, caller }: Admitted) -> Reply<Response> {
    host.allow_log(&caller)?;
    Ok(([(header::CONTENT_TYPE, BYTES)], host.realm.genesis()).into_response())
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct HeadParameters {
    /// Entry index. Defaults to the latest.
    at: Option<u64>,
    /// `linearizable`, for a head that covers everything acknowledged so far.
    read: Option<String>,
}

/// Returns the chain hashes after an entry, signed by this node.
pub(super) async fn head(Admitted { host, caller }: Admitted, uri: Uri) -> Reply<Json<Value>> {
    let asked: HeadParameters = parameters(&uri)?;
    let read = asked.read.map_or(Ok(Freshness::Local), |read| read.parse())?;
    host.realm.view(read).await?;
    host.allow_log(&caller)?;
    let head = match asked.at {
        None => host.realm.head(),
        Some(index) => {
            let realm = Arc::clone(&host.realm);
            blocking(move || realm.head_at(index)).await?.ok_or_else(|| {
                Error::not_found(format!(
                    "chains of entry {index}: this node does not have these hashes yet, or they are no longer kept"
                ))
            })?
        }
    };
    let (node, signature) = host.realm.sign(&head)?;
    let Head { index, entry_chain, result_chain } = head;
    Ok(Json(json!({
        "realm": host.realm.id().to_string(),
        "index": index,
        "entry_chain": entry_chain.to_string(),
        "result_chain": result_chain.to_string(),
        "node": node.to_string(),
        "signature": BASE64.encode(&signature),
    })))
}

/// Offers a state snapshot file signed by this node. Each request extends the file's lifetime.
pub(super) async fn offer(Admitted { host, caller }: Admitted) -> Reply<Json<Value>> {
    host.allow_log(&caller)?;
    let (outgoing, signature) = host.realm.offer_state().await?;
    let offer = outgoing.offer();
    Ok(Json(json!({
        "file": offer.file_hash.to_string(),
        "bytes": offer.bytes,
        "index": offer.applied.index,
        "offer": BASE64.encode(&offer.encode()),
        "node": data_encoding::HEXLOWER.encode(&signature.node),
        "signature": BASE64.encode(&signature.signature),
    })))
}

pub(super) async fn state(
    Admitted { host, caller }: Admitted,
    Path(file): Path<String>,
    headers: HeaderMap,
) -> Reply<Response> {
    host.allow_log(&caller)?;
    let outgoing = host.realm.offered_state(&file.parse()?).ok_or_else(|| {
        Error::not_found(format!(
            "state {file:?}: is not offered any more; ask GET /v1/state for a new one"
        ))
    })?;
    let start = start(&headers)?;
    let size = outgoing.offer().bytes;
    let pieces = stream::try_unfold(start, move |offset| {
        let outgoing = Arc::clone(&outgoing);
        async move {
            let piece = blocking(move || outgoing.chunk(offset, PIECE_BYTES_MAX)).await?;
            let next = offset + piece.len() as u64;
            Ok::<_, Error>((!piece.is_empty()).then_some((piece, next)))
        }
    });
    Ok(part(start, size, pieces))
}

pub(super) async fn image(
    Admitted { host, caller }: Admitted,
    Path(hash): Path<String>,
    headers: HeaderMap,
) -> Reply<Response> {
    host.allow_log(&caller)?;
    let (hash, start): (Hash, _) = (hash.parse()?, start(&headers)?);
    let realm = Arc::clone(&host.realm);
    let read = move |offset| {
        let realm = Arc::clone(&realm);
        blocking(move || realm.image_part(&hash, offset, PIECE_BYTES_MAX))
    };
    let found = read(start).await?;
    let (size, first) =
        found.ok_or_else(|| Error::not_found(format!("image {hash}: is not on this node")))?;
    let pieces = stream::try_unfold((start, Some(first)), move |(offset, first)| {
        let read = read.clone();
        async move {
            let piece = match first {
                Some(first) => first,
                None => read(offset).await?.map(|(_, piece)| piece).unwrap_or_default(),
            };
            let next = offset + piece.len() as u64;
            Ok::<_, Error>((!piece.is_empty()).then_some((Bytes::from(piece), (next, None))))
        }
    });
    Ok(part(start, size, pieces))
}

/// The offset in `Range: bytes=N-`, which a client sends to resume a download.
fn start(headers: &HeaderMap) -> Result<u64> {
    let Some(range) = headers.get(header::RANGE) else { return Ok(0) };
    let start =
        range.to_str().ok().and_then(|range| range.strip_prefix("bytes=")?.strip_suffix('-'));
    start.and_then(|start| start.parse().ok()).ok_or_else(|| {
        Error::invalid(format!("range {range:?}: expected `bytes=N-`, from a byte to the end"))
    })
}

/// Responds with the bytes from `start` on, out of `size` in total.
fn part(
    start: u64,
    size: u64,
    pieces: impl Stream<Item = Result<Bytes>> + Send + 'static,
) -> Response {
    let length = [(header::CONTENT_LENGTH, size.saturating_sub(start).to_string())];
    if start == 0 {
        return (length, bytes(pieces)).into_response();
    }
    let range = format!("bytes {start}-{}/{size}", size.saturating_sub(1));
    let range = [(header::CONTENT_RANGE, range)];
    (StatusCode::PARTIAL_CONTENT, length, range, bytes(pieces)).into_response()
}

pub(super) fn bytes(pieces: impl Stream<Item = Result<Bytes>> + Send + 'static) -> Response {
    ([(header::CONTENT_TYPE, BYTES)], Body::from_stream(pieces)).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    #[test]
    fn a_range_header_sets_the_resume_offset() {
        let of = |range: &'static str| {
            start(&HeaderMap::from_iter([(header::RANGE, HeaderValue::from_static(range))]))
        };
        assert_eq!((start(&HeaderMap::new()).unwrap(), of("bytes=7-").unwrap()), (0, 7));
        for bad in ["bytes=-7", "bytes=1-2", "bytes=1-,3-", "lines=1-", "bytes=x-"] {
            assert!(of(bad).is_err(), "{bad}");
        }
    }
}
