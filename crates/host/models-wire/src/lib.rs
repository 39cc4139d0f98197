//! The protocol between a node and its `althing-models` worker processes.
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
pub use media::{Capture, CaptureSearch, Thumbnail, ThumbnailSize};
pub use moment::Moment;
pub use page::{Layer, OcrAttachment, OcrBox, OcrLine, OcrPage, OcrSource, Outline, Sheet};

use althing_protocol::Kind;
use serde::{Deserialize, Serialize};

/// The worker executable's file name.
pub const PROGRAM: &str = "althing-models";

/// Handshake line, also printed by `--version`. Bump the number whenever a message or argument changes; nodes reject a
/// mismatch.
pub const GREETING: &str = "althing-models, interface 4\n";

/// The environment variable for the nice value of OCR and background workers. Default: the lowest priority.
pub const OCR_NICENESS: &str = "ALTHING_OCR_NICENESS";

/// A request from a node to a worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Request {
    /// Loads the model from two attached files. The result is empty.
    Load,
    /// Opens the attached file, replacing any open one. Returns an [`Outline`].
    Open,
    /// Reads a page of the open file. The result is a [`Sheet`]. `conflict` means that the page needs the model.
    Page {
        /// The 1-based page number.
        number: u32,
        /// Whether the OCR model is installed in the realm.
        with_model: bool,
    },
    /// Reads the text layer of a page of the open file, however little it holds. The result is a [`Layer`].
    Layer {
        /// The 1-based page number.
        number: u32,
    },
    /// Embeds the attached text. Returns a [`Meaning`].
    Embed,
    /// Processes one attached file without retaining any state.
    Media(MediaRequest),
}

/// An image or video request, which needs no model.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum MediaRequest {
    /// Renders a [`Thumbnail`] of an image or PDF.
    Thumbnail {
        /// The target size.
        size: ThumbnailSize,
        /// The 1-based page number.
        page: u32,
    },
    /// Renders a [`Thumbnail`] from the preview in a camera's raw file, whose end may be missing.
    RawThumbnail {
        /// The target size.
        size: ThumbnailSize,
    },
    /// Reads the metadata in an [`Excerpt`] of an image or video. Returns a [`CaptureSearch`].
    Capture,
    /// Reads the date from a Google Takeout JSON file. Returns a [`Moment`] or `null`.
    TakeoutDate,
    /// Reads the date from an XMP file. Returns a [`Moment`] or `null`.
    XmpDate,
}

/// The means by which the kernel keeps a worker from files and sockets. The argument `confinement` prints it after the
/// greeting.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Confinement {
    /// Landlock refuses files, and on newer kernels TCP.
    pub landlock: bool,
    /// A seccomp filter refuses all system calls that a computation does not need.
    pub seccomp: bool,
}

/// The kind and the message of an error.
pub type Failure = (Kind, String);

/// The embedding of one text.
#[derive(Debug, Serialize, Deserialize)]
pub struct Meaning {
    /// The embedding, normalised to unit length.
    pub numbers: Vec<f32>,
    /// Whether the text was truncated before the model read it.
    pub is_cut: bool,
}
