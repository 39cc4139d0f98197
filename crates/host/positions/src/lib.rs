//! Finds location metadata in files so that it can be blanked out. Start at [`find`].
//!
//! The result is a list of length-preserving [`Blanks`], so any byte range can be served independently. Metadata
//! libraries return values or rewrite entire files, but do not expose these offsets. Nothing is decoded or
//! decompressed.
//!
//! ```text
//!   format                         detects the format from the content
//!   jpeg, png, webp, boxes, heif   containers        tracks   GPS tracks in videos
//!   tiff, xmp, iptc                metadata          text     sidecars and lists of coordinates
//!   embedded                       metadata in previews, trailers and damaged files
//!   scan                           bounded reads     signs    field names and patterns that indicate a location
//! ```
//!
//! Out of scope: realms, grants and file names.

mod blanks;
mod boxes;
mod embedded;
mod format;
mod heif;
mod iptc;
mod jpeg;
mod png;
mod scan;
mod signs;
#[cfg(test)]
mod tests;
mod text;
mod tiff;
mod tracks;
mod webp;
mod xmp;

pub use blanks::Blanks;
pub use signs::names_position;

use std::{fmt, ops::Range};

/// A file that can be read at any offset.
pub trait Source {
    /// The size of the file, in bytes.
    fn size(&self) -> u64;

    /// The bytes in `range`, which lies within the file. None if they cannot be read.
    fn read(&mut self, range: Range<u64>) -> Option<Vec<u8>>;
}

impl Source for &[u8] {
    fn size(&self) -> u64 {
        self.len() as u64
    }

    fn read(&mut self, range: Range<u64>) -> Option<Vec<u8>> {
        self.get(range.start as usize..range.end as usize).map(<[u8]>::to_vec)
    }
}

/// Why a file's location data cannot be removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// GPS samples are interleaved with video frames.
    VideoTrack,
    /// The file consists of coordinates, such as a GPX track.
    Coordinates,
    /// An archive contains files that usually carry location data.
    Archive,
    /// The metadata seems to contain a location but cannot be parsed.
    Damaged,
    /// The location is in a format that cannot be edited safely.
    UnknownFormat,
    /// The search reached one of its limits.
    TooComplex,
    /// The [`Source`] failed.
    Unreadable,
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::VideoTrack => "the video has a GPS track",
            Self::Coordinates => "the file is a track or a list of coordinates",
            Self::Archive => "the archive contains photos, videos or tracks",
            Self::Damaged => "the metadata with the position is damaged",
            Self::UnknownFormat => "the position is stored in an unsupported format",
            Self::TooComplex => "the file has too much metadata to check",
            Self::Unreadable => "the file cannot be read",
        })
    }
}

type Result<T = ()> = std::result::Result<T, Obstacle>;

/// Returns the edits that remove all location data from a file. Empty if none is detected.
///
/// # Errors
/// If the file contains, or probably contains, location data that cannot be removed.
pub fn find(source: &mut dyn Source) -> Result<Blanks> {
    let mut scan = scan::Scan::new(source);
    format::blank(&mut scan)?;
    Ok(scan.blanks)
}
