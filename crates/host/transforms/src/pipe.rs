//! Channels that connect the stages of a transform chain.
//!
//! Buffers are batched, because waking a thread can cost more than transforming a chunk. EOF and errors are explicit
//! messages, so a closed channel is never mistaken for a complete stream.

use althing_protocol::{Error, Result};
use bytes::Bytes;
use std::mem;
use tokio::sync::mpsc;

/// Channel capacity, in batches. Senders block when it is full.
const BATCHES_MAX: usize = 2;
/// A batch is sent when it reaches this many bytes or buffers.
const BATCH_BYTES: usize = 512 << 10;
const BATCH_PIECES: usize = 64;

/// A batch of buffers, or `None` at EOF.
pub(crate) type Message = Result<Option<Vec<Bytes>>>;
pub(crate) type Sender = mpsc::Sender<Message>;
pub(crate) type Receiver = mpsc::Receiver<Message>;

pub(crate) fn new() -> (Sender, Receiver) {
    mpsc::channel(BATCHES_MAX)
}

/// The error for a pipe whose other end is gone.
pub(crate) fn broken() -> Error {
    Error::unavailable("chain of transforms: was stopped before the end of its input; try again")
}

/// Buffers waiting to be sent.
#[derive(Default)]
pub(crate) struct Batch {
    pieces: Vec<Bytes>,
    bytes: usize,
}

impl Batch {
    pub(crate) fn push(&mut self, piece: Bytes) {
        self.bytes += piece.len();
        self.pieces.push(piece);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    pub(crate) fn is_full(&self) -> bool {
        self.bytes >= BATCH_BYTES || self.pieces.len() >= BATCH_PIECES
    }

    /// Empties the batch into a message.
    pub(crate) fn take(&mut self) -> Message {
        Ok(Some(mem::take(self).pieces))
    }
}
