//! The messages on the worker's pipes. Both ends are one executable, so messages have no version.
//!
//! A frame is a length of four bytes, big-endian, and that many bytes. A request is a frame of JSON,
//! then a frame for each of its files. A reply is a frame with a [`Failure`] or `null`, then a frame
//! with the result.

use althing_protocol::Kind;
use serde::{Deserialize, Serialize};

/// The worker writes this first. So the node can tell a failed start from a crash on a file.
pub(super) const GREETING: [u8; 4] = *b"ocr\n";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) enum Request {
    /// Takes the files of the model. The result is empty.
    Load,
    /// Takes a file in place of the open one. The result is an `Outline`.
    Open,
    /// Reads a page of the open file. The result is a `Sheet`.
    Page { number: u32, with_model: bool },
}

pub(super) type Failure = (Kind, String);
