//! Finds the bytes of a file that reveal where it was made. Start at [`find`].
//!
//! The result is a list of [`Blanks`] that keep the file's length, so any range of the file can be served without the
//! rest. Libraries for metadata give values or rewrite whole files, but don't give these offsets. No picture is
//! decoded, and nothing is unpacked.
//!
//! ```text
//!   format                         detects the format from the content
//!   jpeg, png, webp, boxes, heif   containers        tracks   GPS tracks in videos
//!   tiff, xmp, iptc                metadata          text     sidecars and lists of coordinates
//!   embedded                       metadata in previews, trailers and damaged files
//!   scan                           bounded reads     signs    names and marks of positions
//! ```
//!
//! Does not know: realms, grants, file names.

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

/// The reason why a file's position cannot be removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Obstacle {
    /// Positions are recorded between the frames of a video.
    VideoTrack,
    /// Positions are the content of the file, as in GPX.
    Coordinates,
    /// An archive holds files that usually have a position.
    Archive,
    /// The metadata shows signs of a position, but cannot be parsed.
    Damaged,
    /// There is a position in a format that we cannot change safely.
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

/// The changes that remove all positions from a file. There are none if it shows no sign of a position.
///
/// # Errors
/// If the file has a position, or probably has one, that cannot be removed.
pub fn find(source: &mut dyn Source) -> Result<Blanks> {
    let mut scan = scan::Scan::new(source);
    format::blank(&mut scan)?;
    Ok(scan.blanks)
}
