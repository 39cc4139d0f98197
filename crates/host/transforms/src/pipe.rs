//! The pipes before, between and after the transforms of a chain.
//!
//! Pieces travel in batches, because waking a thread can take longer than transforming a chunk. The end and
//! errors travel like bytes do, so a pipe that merely closes is never mistaken for a whole stream.

use althing_protocol::{Error, Result};
use bytes::Bytes;
use std::mem;
use tokio::sync::mpsc;

/// Batches that wait in a pipe. If the pipe is full, its sender waits.
const BATCHES_MAX: usize = 2;
/// A batch is full with this many bytes, or this many pieces.
const BATCH_BYTES: usize = 512 << 10;
const BATCH_PIECES: usize = 64;

/// The pieces of a batch; none at the end of the stream.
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

/// Pieces that are not sent yet.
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
