//! Capsule transfers: resumable uploads, and downloads that report why they were interrupted.

use crate::{
    Body, Client, Endpoint,
    client::no_answer,
    retry::{is_transient, pause, retry, was_not_begun},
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

/// Size limit for the response to one part of an upload.
const ANSWER_BYTES_MAX: usize = 4 << 10;
/// Size limit for one announced value in the URL. A node accepts a request head of up to 16 KiB.
const ANNOUNCED_BYTES_MAX: usize = 6 << 10;
/// Read timeout for downloads. A transform may read a whole capsule before it outputs a byte.
const BYTES_WAIT: Duration = Duration::from_secs(10 * 60);
/// Timeout for finding out why a download was interrupted.
const REASON_WAIT: Duration = Duration::from_secs(30);
/// Bytes that may be lost when a connection drops. The fault is at most this far past the last byte received.
const LOST_BYTES_MAX: u64 = 8 << 20;
/// A node's minimum chunk size, so that probes at this interval hit every chunk.
const PROBE_STEP_BYTES: usize = 512 << 10;

/// An upload in progress. `action:capsule.put.v1` turns it into a capsule.
#[derive(Clone, Debug)]
pub struct Upload {
    /// The capsule's path, with a leading slash.
    pub path: String,
    /// The upload's id. Reusing it resumes the upload, so the content must be identical.
    pub name: String,
    /// Whether to skip the `on-write` transforms.
    pub raw: bool,
    /// Parameters of the first request.
    announced: String,
}

impl Upload {
    /// Creates an upload with a unique name.
    pub fn new(path: &str, raw: bool) -> Self {
        let name = format!("{:032x}", rand::random::<u128>());
        Self { path: path.to_owned(), name, raw, announced: String::new() }
    }

    /// Passes the `size`, `type` or `metadata` to the placement program before the first byte. If the value does not
    /// fit in the URL, the program decides without it.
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
    /// Returns how many bytes of `upload` the node has received.
    ///
    /// # Errors
    /// Returns any error from `query:capsule.upload.v1`.
    pub async fn uploaded(&self, upload: &Upload) -> Result<u64> {
        let input =
            json!({ "path": upload.path, "upload": upload.name, "sign": self.author().is_some() });
        let output = self.call("query:capsule.upload.v1", input, Freshness::Local).await?;
        offset_in(serde_json::from_value(output))
    }

    /// Sends the stream `bytes_from(offset)` and returns its end offset. If the connection drops, the upload resumes
    /// with a new stream from the node's offset.
    ///
    /// # Errors
    /// The stream's or the node's error; `unavailable` if the retry period passes without progress.
    pub async fn append<S: Stream<Item = Result<Bytes>>>(
        &self,
        upload: &Upload,
        mut offset: u64,
        bytes_from: impl Fn(u64) -> S,
    ) -> Result<u64> {
        let policy = self.options.retry;
        let mut backoff = policy.backoff();
        let mut farthest = offset;
        let mut stuck_since = None;
        loop {
            let mut source_failed = false;
            let pieces = bytes_from(offset).inspect_err(|_| source_failed = true);
            let error = match self.append_once(upload, offset, pieces).await {
                Ok(end) => return Ok(end),
                Err(error) => error,
            };
            let may_pass = is_transient(&error) || error.kind == Kind::Conflict;
            // A diverged history needs manual intervention.
            if source_failed || !may_pass || error.is(Cause::OtherHistory) {
                return Err(error);
            }
            sleep(pause(&mut backoff, &error)).await;
            let tried = std::mem::replace(&mut offset, self.uploaded(upload).await?);
            if offset > farthest {
                (farthest, stuck_since) = (offset, None);
                backoff.reset();
            }
            // A retry only resolves a conflict that was caused by the offset.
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
        let address = address(&upload.path, upload.raw);
        let name = encoded(&upload.name);
        let announced = if offset == 0 { upload.announced.as_str() } else { "" };
        let address = format!("{address}&upload={name}&offset={offset}{announced}");
        let answer = self.endpoint.put(&address, pieces).await?.all(ANSWER_BYTES_MAX).await?;
        offset_in(serde_json::from_slice(&answer))
    }

    /// Starts downloading the capsule at `path`. `range` uses HTTP syntax: `0-99`, `100-` or `-100`.
    ///
    /// # Errors
    /// The node's error, or `unavailable`.
    pub async fn download(
        &self,
        path: &str,
        raw: bool,
        range: Option<&str>,
        read: Freshness,
    ) -> Result<Download<'_>> {
        let address = format!("{}&read={}", address(path, raw), encoded(&read.to_string()));
        let first = range.and_then(|range| range.split_once('-')?.0.parse().ok());
        let place =
            DownloadCursor { endpoint: &self.endpoint, address, offset: first.unwrap_or(0) };
        let open = || self.endpoint.get_range(&place.address, range, BYTES_WAIT);
        let opened = retry(self.options.retry, was_not_begun, open).await.answer;
        match opened {
            Ok(body) => Ok(Download { body, place }),
            // If the connection drops early, the response headers are lost too.
            Err(error) if error.kind == Kind::Unavailable => {
                Err(place.fault().await.unwrap_or(error))
            }
            Err(error) => Err(error),
        }
    }
}

/// A streaming download of a capsule.
#[derive(Debug)]
pub struct Download<'a> {
    body: Body,
    place: DownloadCursor<'a>,
}

impl Download<'_> {
    /// Returns the content length, if known.
    pub fn length(&self) -> Option<u64> {
        self.body.length()
    }

    /// Returns the next piece, or `None` once the download is complete.
    ///
    /// # Errors
    /// The reason for the interruption if the node reports one, otherwise `unavailable`.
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

/// The position of the next byte to download.
#[derive(Debug)]
struct DownloadCursor<'a> {
    endpoint: &'a Endpoint,
    address: String,
    offset: u64,
}

impl DownloadCursor<'_> {
    /// Finds out why a download failed. HTTP cannot report an error mid-body, but a read that starts at the failing
    /// offset returns a normal error.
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
        // A probe past the end of the capsule is invalid.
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
