//! `GET /v1/log`: entries as NDJSON, or as raw records.

use super::admitted::Admitted;
use super::http::parameters;
use super::refusal::Reply;
use super::source;
use crate::feed::{LogFeed, stream_of};
use crate::records::RecordFeed;
use althing_protocol::{Error, Result};
use althing_rpc::v1::LogRequest;
use axum::body::{Body, Bytes};
use axum::http::{Uri, header};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use serde::{Deserialize, Deserializer};
use serde_json::Value;
use std::convert::Infallible;

const NDJSON: &str = "application/x-ndjson";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LogParameters {
    #[serde(default)]
    from: u64,
    limit: Option<u64>,
    #[serde(default, deserialize_with = "flag")]
    follow: bool,
    /// Raw records, for observers.
    #[serde(default, deserialize_with = "flag")]
    bytes: bool,
    /// Include results, for light observers that do not execute entries.
    #[serde(default, deserialize_with = "flag")]
    results: bool,
}

/// One line per entry. An error during the stream becomes the last line.
pub(super) async fn log(Admitted { host, caller }: Admitted, uri: Uri) -> Reply<Response> {
    let LogParameters { from, limit, follow, bytes, results } = parameters(&uri)?;
    if (bytes && limit.is_some()) || (results && !bytes) {
        return Err(Error::invalid(format!(
            "parameters of {}: `limit` cannot be combined with `bytes`, and `results` requires `bytes`",
            uri.path()
        ))
        .into());
    }
    if bytes {
        let feed = RecordFeed::open(&host, caller, from, follow, results).await?;
        return Ok(source::bytes(stream_of(feed, |feed| Box::pin(feed.next()))));
    }
    let query = LogRequest { from, limit: limit.unwrap_or(0), follow };
    let feed = LogFeed::open(&host, caller, query).await?;
    let entries = stream_of(feed, |feed| Box::pin(next_line(feed)));
    let lines = entries.map(|line| {
        let line = line.unwrap_or_else(|error| error.to_json());
        Ok::<_, Infallible>(Bytes::from(format!("{line}\n")))
    });
    Ok(([(header::CONTENT_TYPE, NDJSON)], Body::from_stream(lines)).into_response())
}

async fn next_line(feed: &mut LogFeed) -> Result<Option<Value>> {
    let entry = feed.next_shown().await?;
    let shown = entry.map(serde_json::to_value).transpose();
    shown.map_err(|error| Error::internal(format!("showing an entry: {error}")))
}

/// Deserialises a boolean query parameter, such as `follow`, `follow=true` or `follow=1`.
fn flag<'de, D: Deserializer<'de>>(deserializer: D) -> Result<bool, D::Error> {
    match String::deserialize(deserializer)?.as_str() {
        "" | "true" | "1" => Ok(true),
        "false" | "0" => Ok(false),
        other => Err(serde::de::Error::custom(format!("{other:?} is neither true nor false"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_query_parameters() {
        let of = |text: &'static str| parameters::<LogParameters>(&Uri::from_static(text));
        let given = of("/v1/log?from=7&limit=2&follow").unwrap();
        assert_eq!((given.from, given.limit, given.follow), (7, Some(2), true));
        assert!(!of("/v1/log?follow=0").unwrap().follow);
        for bad in ["/v1/log?follow=perhaps", "/v1/log?form=1", "/v1/log?from=-1"] {
            assert!(of(bad).is_err(), "{bad}");
        }
    }
}
