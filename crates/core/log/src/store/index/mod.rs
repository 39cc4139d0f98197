//! Maps entries to their offsets in the segments.
//!
//! The index stores byte ranges (stretches) rather than individual entries, so a gigabyte of log takes about 2 MiB of
//! memory however small the entries are.

mod saved;

pub(super) use saved::SavedIndex;

use super::codec::Change;
use super::{Id, State};
use std::collections::VecDeque;
use std::io;
use std::ops::Range;

/// Maximum bytes read to fetch one entry, unless the entry itself is larger.
const STRETCH_BYTES_MAX: u64 = 32 << 10;

/// A run of consecutive entries in one segment, possibly interleaved with votes and commits.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Stretch {
    /// The offset at which the segment begins.
    pub(super) segment: u64,
    /// Byte range within the log.
    pub(super) bytes: Range<u64>,
    pub(super) entries: Range<u64>,
    /// Whether the stretch was truncated. It then contains dead entries and must not be extended.
    is_cut: bool,
}

#[derive(Debug, PartialEq)]
struct Segment {
    start: u64,
    /// The last entry of the log at the end of the segment.
    last: Option<Id>,
}

/// The log state and entry offsets that result from replaying all segments.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Index {
    pub(super) state: State,
    /// The offset after the last change.
    pub(super) end: u64,
    segments: VecDeque<Segment>,
    stretches: VecDeque<Stretch>,
    /// The range of entries that no truncation or purge has removed. `None` if neither has happened.
    spared: Option<Range<u64>>,
}

impl Index {
    /// Records a change stored at `bytes`, after all earlier changes.
    pub(super) fn note(&mut self, change: &Change, bytes: Range<u64>) -> io::Result<()> {
        self.state.change(change)?;
        self.end = bytes.end;
        match change {
            Change::Begin(_) => self.segments.push_back(Segment { start: bytes.start, last: None }),
            Change::Append { record, .. } => self.add(record.id.index, bytes),
            Change::TruncateAfter(_) | Change::Purge(_) => self.keep(self.state.held()),
            Change::Vote(_) | Change::Commit(_) => {}
        }
        if let Some(newest) = self.segments.back_mut() {
            newest.last = self.state.last;
        }
        Ok(())
    }

    /// Appends the index of the following segments. Each segment starts with the full state, so only truncations and
    /// purges affect earlier segments.
    pub(super) fn extend(&mut self, later: Self) {
        if let Some(spared) = later.spared {
            self.keep(spared);
        }
        self.state = later.state;
        self.end = later.end;
        self.segments.extend(later.segments);
        self.stretches.extend(later.stretches);
    }

    fn add(&mut self, index: u64, bytes: Range<u64>) {
        let segment = self.newest().unwrap_or(0);
        let has_room = |last: &&mut Stretch| {
            !last.is_cut
                && last.segment == segment
                && bytes.end - last.bytes.start <= STRETCH_BYTES_MAX
        };
        match self.stretches.back_mut().filter(has_room) {
            Some(last) => (last.entries.end, last.bytes.end) = (index + 1, bytes.end),
            None => {
                let entries = index..index + 1;
                self.stretches.push_back(Stretch { segment, bytes, entries, is_cut: false });
            }
        }
    }

    fn keep(&mut self, held: Range<u64>) {
        self.stretches.retain_mut(|Stretch { entries, is_cut, .. }| {
            *is_cut |= entries.end > held.end;
            *entries = entries.start.max(held.start)..entries.end.min(held.end);
            entries.start < entries.end
        });
        let before = self.spared.take().unwrap_or(0..u64::MAX);
        self.spared = Some(before.start.max(held.start)..before.end.min(held.end));
    }

    pub(super) fn find(&self, entries: &Range<u64>) -> Option<&Stretch> {
        let at = self.stretches.partition_point(|stretch| stretch.entries.end <= entries.start);
        self.stretches.get(at).filter(|found| found.entries.start.max(entries.start) < entries.end)
    }

    /// The offset at which the newest segment begins.
    pub(super) fn newest(&self) -> Option<u64> {
        self.segments.back().map(|segment| segment.start)
    }

    /// If the oldest segment holds only purged entries, removes it and returns its offset. Always keeps the newest
    /// segment.
    pub(super) fn take_purged(&mut self) -> Option<u64> {
        let purged = self.state.purged.filter(|_| self.segments.len() > 1)?;
        self.segments.pop_front_if(|oldest| oldest.last <= Some(purged)).map(|oldest| oldest.start)
    }

    /// See [`Storage::first_within`](super::Storage::first_within).
    pub(super) fn first_within(&self, bytes_max: u64) -> u64 {
        let mut closed = self.segments.iter().rev().skip(1);
        let too_old = closed.find(|segment| self.end - segment.start > bytes_max);
        too_old.and_then(|segment| segment.last).map_or(0, |last| last.index + 1)
    }
}
