//! The bytes of capsules: uploads that resume, and downloads that say why they broke off.

use crate::{
    Body, Client, Endpoint,
    client::no_answer,
    retry::{is_passing, pause, retry, was_not_begun},
};
use althing_operations::Freshness;
use althing_protocol::{Cause, Error, Kind, Result};
use futures::{Stream, TryStreamExt as _};
use hyper::body::Bytes;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::json;
use std::{fmt::Display, time::Duration};
use tokio::time::{Instant, sleep, timeout};

/// The answer to a part of an upload, in bytes.
const ANSWER_BYTES_MAX: usize = 4 << 10;
/// One announced value in an address. A node takes 16 KiB for the head of a request.
const ANNOUNCED_BYTES_MAX: usize = 6 << 10;
/// For the next bytes of a download. A transform may read a whole capsule before it gives a byte.
const BYTES_WAIT: Duration = Duration::from_secs(10 * 60);
/// For the reason why a download broke off.
const REASON_WAIT: Duration = Duration::from_secs(30);
/// Bytes that may get lost with a connection. The fault lies at most this far behind the last byte that came.
const LOST_BYTES_MAX: u64 = 8 << 20;
/// The smallest chunk that a node cuts, so that probes at this distance meet each chunk.
const PROBE_STEP_BYTES: usize = 512 << 10;

/// Bytes on their way to a node. `action:capsule.put.v1` makes a capsule of them.
#[derive(Clone, Debug)]
pub struct Upload {
    /// The path of the capsule, with a slash in front.
    pub path: String,
    /// Uploads with the same name must have the same bytes, because one continues the other.
    pub name: String,
    /// Whether the `on-write` transforms are left out.
    pub raw: bool,
    /// Parameters of the first request.
    announced: String,
}

impl Upload {
    /// An upload with a name like no other.
    pub fn new(path: &str, raw: bool) -> Self {
        let name = format!("{:032x}", rand::random::<u128>());
        Self { path: path.to_owned(), name, raw, announced: String::new() }
    }

    /// Tells the placement program the `size`, the `type` or the `metadata` before the first byte. If the address
    /// has no room for the value, the program decides without it.
    pub fn announce(&mut self, name: &str, value: &str) {
        let parameter = format!("&{name}={}", encoded(value));
        if parameter.len() <= ANNOUNCED_BYTES_MAX {
            self.announced += &parameter;
        }
    }
}

#[derive(Deserialize)]
struct Uploaded {
    offset: u64,
}

impl Client {
    /// The number of bytes that the node has of `upload`.
    ///
    /// # Errors
    /// Those of `query:capsule.upload.v1`.
    pub async fn uploaded(&self, upload: &Upload) -> Result<u64> {
        let input =
            json!({ "path": upload.path, "upload": upload.name, "sign": self.author().is_some() });
        let output = self.call("query:capsule.upload.v1", input, Freshness::Local).await?;
        offset_in(serde_json::from_value(output))
    }

    /// Sends the stream `bytes_from(offset)`, and gives the offset of its end. If the connection breaks, the upload
    /// goes on with a stream from the node's offset.
    ///
    /// # Errors
    /// Those of the stream; the node's refusal; `unavailable` when the time for retries passes without progress.
    pub async fn append<S: Stream<Item = Result<Bytes>>>(
        &self,
        upload: &Upload,
        mut offset: u64,
        bytes_from: impl Fn(u64) -> S,
    ) -> Result<u64> {
        let policy = self.options.retry;
        let (mut backoff, mut farthest, mut stuck_since) = (policy.backoff(), offset, None);
        loop {
            let mut source_failed = false;
            let pieces = bytes_from(offset).inspect_err(|_| source_failed = true);
            let error = match self.append_once(upload, offset, pieces).await {
                Ok(end) => return Ok(end),
                Err(error) => error,
            };
            let may_pass = is_passing(&error) || error.kind == Kind::Conflict;
            // Only a person can end a split.
            if source_failed || !may_pass || error.is(Cause::OtherHistory) {
                return Err(error);
            }
            sleep(pause(&mut backoff, &error)).await;
            let tried = std::mem::replace(&mut offset, self.uploaded(upload).await?);
            if offset > farthest {
                (farthest, stuck_since) = (offset, None);
                backoff.reset();
            }
            // Another try mends a conflict only if the offset was its reason.
            if (error.kind == Kind::Conflict && offset == tried)
                || stuck_since.get_or_insert_with(Instant::now).elapsed() > policy.total
            {
                return Err(error);
            }
        }
    }

    async fn append_once(
        &self,
        upload: &Upload,
        offset: u64,
        pieces: impl Stream<Item = Result<Bytes>>,
    ) -> Result<u64> {
        let (address, name) = (address(&upload.path, upload.raw), encoded(&upload.name));
        let announced = if offset == 0 { upload.announced.as_str() } else { "" };
        let address = format!("{address}&upload={name}&offset={offset}{announced}");
        let answer = self.endpoint.put(&address, pieces).await?.all(ANSWER_BYTES_MAX).await?;
        offset_in(serde_json::from_slice(&answer))
    }

    /// Begins to read the capsule at `path`. A `range` is written as in HTTP: `0-99`, `100-` or `-100`.
    ///
    /// # Errors
    /// The node's refusal; `unavailable`.
    pub async fn download(
        &self,
        path: &str,
        raw: bool,
        range: Option<&str>,
        read: Freshness,
    ) -> Result<Download<'_>> {
        let address = format!("{}&read={}", address(path, raw), encoded(&read.to_string()));
        let first = range.and_then(|range| range.split_once('-')?.0.parse().ok());
        let place = Place { endpoint: &self.endpoint, address, offset: first.unwrap_or(0) };
        let open = || self.endpoint.get_range(&place.address, range, BYTES_WAIT);
        let opened = retry(self.options.retry, was_not_begun, open).await.answer;
        match opened {
            Ok(body) => Ok(Download { body, place }),
            // An early break takes the head of the answer along.
            Err(error) if error.kind == Kind::Unavailable => {
                Err(place.fault().await.unwrap_or(error))
            }
            Err(error) => Err(error),
        }
    }
}

/// The bytes of a capsule, in pieces.
#[derive(Debug)]
pub struct Download<'a> {
    body: Body,
    place: Place<'a>,
}

impl Download<'_> {
    /// The number of bytes to come, if the node knows it.
    pub fn length(&self) -> Option<u64> {
        self.body.length()
    }

    /// The next piece; none once the capsule is whole.
    ///
    /// # Errors
    /// The reason why the stream broke off, if the node gives one; else `unavailable`.
    pub async fn next(&mut self) -> Result<Option<Bytes>> {
        match timeout(BYTES_WAIT, self.body.next()).await.map_err(|_| no_answer(BYTES_WAIT))? {
            Ok(piece) => {
                self.place.offset += piece.as_ref().map_or(0, |piece| piece.len() as u64);
                Ok(piece)
            }
            Err(error) => Err(self.place.fault().await.unwrap_or_else(|| {
                Error::unavailable(format!(
                    "download: interrupted ({}); try again, or see the node's log",
                    error.message
                ))
            })),
        }
    }
}

/// The byte of a capsule that comes next.
#[derive(Debug)]
struct Place<'a> {
    endpoint: &'a Endpoint,
    address: String,
    offset: u64,
}

impl Place<'_> {
    /// HTTP carries no error after the first byte. But a read that begins at the fault gets an ordinary error.
    async fn fault(&self) -> Option<Error> {
        let probe = async {
            let end = self.offset.saturating_add(LOST_BYTES_MAX);
            let near = (self.offset..end).step_by(PROBE_STEP_BYTES).map(|at| format!("{at}-{at}"));
            // The last chunk may be shorter than a step.
            for range in ["-1".to_owned()].into_iter().chain(near) {
                self.endpoint.get_range(&self.address, Some(&range), REASON_WAIT).await?;
            }
            Ok(())
        };
        let fault: Error = timeout(REASON_WAIT, probe).await.ok()?.err()?;
        // A probe behind the capsule's end is invalid.
        (fault.kind != Kind::Invalid).then_some(fault)
    }
}

fn offset_in(answer: serde_json::Result<Uploaded>) -> Result<u64> {
    let uploaded = answer.map_err(|e| Error::internal(format!("answer about an upload: {e}")))?;
    Ok(uploaded.offset)
}

fn address(path: &str, raw: bool) -> String {
    format!("/v1/capsules{}?raw={raw}", encoded(path))
}

fn encoded(text: &str) -> impl Display {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'.').remove(b'-');
    utf8_percent_encode(text, ESCAPED)
}
