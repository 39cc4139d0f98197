//! The `index` file: caches the index of closed segments, so that startup does not have to read the whole log.
//!
//! The copy is only a cache, and is never flushed. It is valid as long as its checksum matches and none of its segments
//! has changed. Layout: the CRC-32 of the rest as u32le, then a `Stored` in protobuf.

use super::{Index, Segment, Stretch};
use crate::store::{Id, State, Vote, files};
use prost::Message;
use std::fs;
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// The saved index of one log.
pub(in crate::store) struct SavedIndex {
    pub(in crate::store) file: PathBuf,
    pub(in crate::store) wal: PathBuf,
    /// The index is saved whenever the log has grown by this much.
    pub(in crate::store) interval_bytes: u64,
}

#[derive(Message)]
struct Stored {
    #[prost(uint64, tag = "1")]
    end: u64,
    #[prost(message, optional, tag = "2")]
    vote: Option<Vote>,
    #[prost(message, optional, tag = "3")]
    last: Option<Id>,
    #[prost(message, optional, tag = "4")]
    committed: Option<Id>,
    #[prost(message, optional, tag = "5")]
    purged: Option<Id>,
    #[prost(message, repeated, tag = "6")]
    segments: Vec<SavedSegment>,
    #[prost(message, repeated, tag = "7")]
    stretches: Vec<SavedStretch>,
}

#[derive(Message)]
struct SavedSegment {
    #[prost(uint64, tag = "1")]
    start: u64,
    #[prost(message, optional, tag = "2")]
    last: Option<Id>,
    #[prost(message, optional, tag = "3")]
    stamp: Option<Stamp>,
}

/// A file fingerprint that changes on every write or replacement. Unlike the mtime, programs cannot reset it.
#[derive(PartialEq, Message)]
struct Stamp {
    #[prost(uint64, tag = "1")]
    length: u64,
    #[prost(int64, tag = "2")]
    changed_s: i64,
    #[prost(int64, tag = "3")]
    changed_ns: i64,
}

#[derive(Message)]
struct SavedStretch {
    #[prost(uint64, tag = "1")]
    segment: u64,
    #[prost(uint64, tag = "2")]
    bytes_start: u64,
    #[prost(uint64, tag = "3")]
    bytes_end: u64,
    #[prost(uint64, tag = "4")]
    entries_start: u64,
    #[prost(uint64, tag = "5")]
    entries_end: u64,
    #[prost(bool, tag = "6")]
    is_cut: bool,
}

/// An index that is ready to be saved. Building one needs no disk access, so it can be done under the index lock.
pub(in crate::store) struct Unsaved(Stored);

impl Index {
    /// Copies the index for saving. The newest segment must be closed.
    pub(in crate::store) fn to_save(&self) -> Unsaved {
        let State { vote, last, committed, purged } = self.state;
        let segment = |it: &Segment| SavedSegment { start: it.start, last: it.last, stamp: None };
        let segments = self.segments.iter().map(segment).collect();
        let stretches = self.stretches.iter().map(SavedStretch::from).collect();
        Unsaved(Stored { end: self.end, vote, last, committed, purged, segments, stretches })
    }
}

impl SavedIndex {
    /// Returns whether the `added` byte range crosses a multiple of the save interval.
    pub(in crate::store) fn is_due(&self, added: Range<u64>) -> bool {
        added.start / self.interval_bytes < added.end / self.interval_bytes
    }

    /// Saves the index. Errors are only logged, since they merely slow down the next start.
    pub(in crate::store) fn save(&self, Unsaved(copy): Unsaved) {
        if let Err(error) = self.write(copy) {
            tracing::warn!(file = %self.file.display(), %error, "saving the index of the log failed");
        }
    }

    fn write(&self, mut copy: Stored) -> io::Result<()> {
        for segment in &mut copy.segments {
            segment.stamp = Some(self.stamp(segment.start)?);
        }
        let bytes = copy.encode_to_vec();
        fs::write(&self.file, [&crc32fast::hash(&bytes).to_le_bytes(), bytes.as_slice()].concat())
    }

    /// Loads the index for a prefix of the `closed` segments. Returns `None` if the file is missing, corrupt or stale.
    pub(in crate::store) fn load(&self, closed: &[u64]) -> Option<Index> {
        let bytes = fs::read(&self.file).ok()?;
        let (sum, bytes) = bytes.split_first_chunk()?;
        let is_whole = u32::from_le_bytes(*sum) == crc32fast::hash(bytes);
        let mut copy = Stored::decode(is_whole.then_some(bytes)?).ok()?;

        // The oldest segments may have been purged since.
        let oldest = *closed.first()?;
        copy.segments.retain(|segment| segment.start >= oldest);
        copy.stretches.retain(|stretch| stretch.segment >= oldest);
        let covered = &closed[..closed.partition_point(|start| *start < copy.end)];
        let is_unchanged =
            |it: &SavedSegment| self.stamp(it.start).is_ok_and(|now| Some(now) == it.stamp);
        let is_current = !covered.is_empty()
            && copy.segments.iter().map(|segment| &segment.start).eq(covered)
            && copy.segments.iter().all(is_unchanged);
        is_current.then(|| copy.into())
    }

    /// Deletes the saved index, so that the next start checks all segments.
    pub(in crate::store) fn discard(&self) {
        // If this fails, the next read of the damaged bytes detects the damage again.
        let _ = fs::remove_file(&self.file);
    }

    fn stamp(&self, segment: u64) -> io::Result<Stamp> {
        let file = fs::metadata(files::path(&self.wal, segment))?;
        Ok(Stamp { length: file.len(), changed_s: file.ctime(), changed_ns: file.ctime_nsec() })
    }
}

impl From<Stored> for Index {
    fn from(Stored { end, vote, last, committed, purged, segments, stretches }: Stored) -> Self {
        let segment = |it: SavedSegment| Segment { start: it.start, last: it.last };
        Self {
            state: State { vote, last, committed, purged },
            end,
            segments: segments.into_iter().map(segment).collect(),
            stretches: stretches.into_iter().map(Stretch::from).collect(),
            // Only needed for an index that is appended to another.
            spared: None,
        }
    }
}

impl From<&Stretch> for SavedStretch {
    fn from(Stretch { segment, bytes, entries, is_cut }: &Stretch) -> Self {
        Self {
            segment: *segment,
            bytes_start: bytes.start,
            bytes_end: bytes.end,
            entries_start: entries.start,
            entries_end: entries.end,
            is_cut: *is_cut,
        }
    }
}

impl From<SavedStretch> for Stretch {
    fn from(saved: SavedStretch) -> Self {
        Self {
            segment: saved.segment,
            bytes: saved.bytes_start..saved.bytes_end,
            entries: saved.entries_start..saved.entries_end,
            is_cut: saved.is_cut,
        }
    }
}
