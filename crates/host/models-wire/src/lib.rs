//! The messages between a node and its workers, which are processes of the program `althing-models`.
//!
//! A worker writes [`GREETING`] first. Then both sides write frames: a length of four bytes, big-endian, and that many
//! bytes. A request is a frame of JSON, then a frame for each of its files. A reply is a frame with a [`Failure`] or
//! `null`, then a frame with the result.

mod excerpt;
pub mod limits;
mod media;
mod moment;
mod page;

pub use excerpt::Excerpt;
pub use media::{DateSearch, Thumbnail, ThumbnailSize};
pub use moment::Moment;
pub use page::{OcrAttachment, OcrBox, OcrLine, OcrPage, OcrSource, Outline, Sheet};

use althing_protocol::Kind;
use serde::{Deserialize, Serialize};

/// The name of the program's file.
pub const PROGRAM: &str = "althing-models";

/// The first output of a worker, and the output of `--version`. Raise the number with each change of a message or of
/// an argument: a node refuses a program with another number.
pub const GREETING: &str = "althing-models, interface 2\n";

/// The environment variable for an OCR worker's nice value. Default: the lowest priority.
pub const OCR_NICENESS: &str = "ALTHING_OCR_NICENESS";

/// The work of a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Request {
    /// Takes the two files of the worker's model. The result is empty.
    Load,
    /// Takes a file in place of the open one. The result is an [`Outline`].
    Open,
    /// Reads a page of the open file. The result is a [`Sheet`]. `conflict` means that the page needs the model.
    Page {
        /// The number of the page, from 1.
        number: u32,
        /// Whether the realm has the model.
        with_model: bool,
    },
    /// Takes a text. The result is a [`Meaning`].
    Embed,
    /// Takes one file, and keeps nothing of it.
    Media(MediaRequest),
}

/// Work on a picture or a video. It needs no model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum MediaRequest {
    /// Takes a picture or a PDF. The result is a [`Thumbnail`].
    Thumbnail {
        /// The size to shrink it to.
        size: ThumbnailSize,
        /// The number of the page, from 1.
        page: u32,
    },
    /// Takes an [`Excerpt`] of a picture or a video. The result is a [`DateSearch`].
    CameraDate,
    /// Takes a JSON file of Google Takeout. The result is a [`Moment`], or `null`.
    TakeoutDate,
}

/// The kind and the message of an error.
pub type Failure = (Kind, String);

/// The embedding of one text.
#[derive(Debug, Serialize, Deserialize)]
pub struct Meaning {
    /// A vector of length 1.
    pub numbers: Vec<f32>,
    /// Whether the text was truncated before the model read it.
    pub is_cut: bool,
}
