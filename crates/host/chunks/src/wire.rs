//! Messages between the nodes of a realm. Each request has a pipe of its own.

use crate::{counters::Counters, tasks::in_time};
use althing_context::json;
use althing_peers::{Pipe, Progress};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{ops::Range, pin::pin, sync::Arc};
use uuid::Uuid;

/// Frame size for sending long lists.
const FRAME_BYTES: usize = 1 << 20;
/// Maximum encoded size of a list of chunk hashes or links.
const LIST_BYTES_MAX: usize = 1 << 30;
const PEER: &str = "other node";

/// A request, sent as the first frame on a pipe.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[expect(missing_docs, reason = "each variant explains its fields")]
pub enum Request {
    /// Store, fetch or verify copies and shards.
    Parts(crate::PartRequest),
    /// Run a capsule's transforms as of log index `index`, and return a range of the output.
    Run { path: String, index: u64, result: String, range: Range<u64> },
    /// Start recording pinned chunks for GC, and return them on request.
    Witness,
    /// A store maintenance request.
    #[serde(rename = "care")]
    Maintenance(Question),
}

/// A maintenance request for a member's chunk store.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[expect(missing_docs, reason = "each variant explains its fields")]
pub enum Question {
    /// Report how often each capsule was read in the last day.
    Reads,
    /// Report which of these capsules have all their local parts, as of entry `index` or later.
    Complete { index: u64, ids: Vec<Uuid> },
    /// Verify the local parts of these capsules, because one was reported missing or corrupt.
    Doubt { ids: Vec<Uuid> },
    /// Report the remaining work, as of entry `index` or later.
    // The serialised name is part of the wire format.
    Standing { index: u64 },
    /// Report the status of the store, as of entry `index` or later.
    Report { index: u64 },
    /// Garbage-collect unused chunks.
    Collect,
    /// Free space for a failed put.
    MakeRoom(crate::Shortage),
    /// Verify the local chunks of all capsules under a prefix.
    Verify { prefix: String },
}

/// A pipe with byte counters and stall timeouts.
pub struct Line {
    pipe: Pipe,
    counters: Arc<Counters>,
}

impl Line {
    /// Counts the bytes of `pipe` in `counters`.
    pub fn new(pipe: Pipe, counters: Arc<Counters>) -> Self {
        Self { pipe, counters }
    }

    /// Sends one frame.
    pub async fn send(&mut self, frame: Bytes) -> Result<()> {
        self.counters.peer_sent_bytes.add(frame.len() as u64);
        unless_stalled(self.pipe.progress(), self.pipe.send(frame)).await
    }

    /// Receives the next frame with no timeout. Fails if the connection dies.
    pub async fn next(&mut self) -> Result<Option<Bytes>> {
        let frame = self.pipe.recv().await.transpose()?;
        Ok(frame.inspect(|frame| self.counters.peer_received_bytes.add(frame.len() as u64)))
    }

    /// Waits for the next frame of a request that may take hours.
    async fn awaited(&mut self) -> Result<Bytes> {
        self.next()
            .await?
            .ok_or_else(|| Error::unavailable(format!("{PEER}: closed the connection; try again")))
    }

    /// Receives the next frame, unless the peer stalls.
    pub async fn frame(&mut self) -> Result<Bytes> {
        unless_stalled(self.pipe.progress(), self.awaited()).await
    }

    /// Sends `message` as JSON.
    pub async fn say(&mut self, message: &(impl Serialize + Sync)) -> Result<()> {
        self.send(json::encode(message).into()).await
    }

    /// Receives a JSON message, with a timeout.
    pub async fn hear<T: DeserializeOwned>(&mut self) -> Result<T> {
        in_time(PEER, self.await_reply()).await
    }

    /// Receives a JSON response with no timeout, since the request may take hours.
    pub async fn await_reply<T: DeserializeOwned>(&mut self) -> Result<T> {
        json::decode("message of another node", &self.awaited().await?)
    }

    /// Sends `list` in frames, terminated by a short frame.
    pub async fn send_list(&mut self, list: Vec<u8>) -> Result<()> {
        let mut list = Bytes::from(list);
        while list.len() >= FRAME_BYTES {
            self.send(list.split_to(FRAME_BYTES)).await?;
        }
        self.send(list).await
    }

    /// Receives what [`Self::send_list`] has sent.
    pub async fn list(&mut self) -> Result<Vec<u8>> {
        let mut list = Vec::new();
        while list.len() < LIST_BYTES_MAX {
            let frame = self.frame().await?;
            list.extend_from_slice(&frame);
            if frame.len() < FRAME_BYTES {
                return Ok(list);
            }
        }
        Err(Error::invalid(format!("list of chunks: has more than {LIST_BYTES_MAX} bytes")))
    }

    /// Sends the request's outcome and waits for the peer to close the pipe.
    pub async fn end(mut self, outcome: Result<()>) -> Result<()> {
        let end = async {
            match outcome {
                Ok(()) => self.pipe.finish().await?,
                Err(error) => self.pipe.fail(&error).await?,
            }
            while self.next().await?.is_some() {}
            Ok(())
        };
        in_time(PEER, end).await
    }
}

/// Runs `transfer` for as long as its bytes move. A chunk may take minutes on a slow link that others share.
async fn unless_stalled<T>(
    progress: Progress,
    transfer: impl Future<Output = Result<T>>,
) -> Result<T> {
    let mut transfer = pin!(transfer);
    loop {
        let before = progress.bytes();
        match in_time(PEER, async { Ok(transfer.as_mut().await) }).await {
            Err(_) if progress.bytes() > before => {}
            ended => return ended?,
        }
    }
}

/// Prefixes a remote or connection error with the member's id.
pub fn of_member(member: u64) -> impl Fn(Error) -> Error {
    move |error| error.at(format_args!("member {member}"))
}
