//! Length-preserving edits to a file.

use crate::{Obstacle, Result};
use std::ops::Range;

/// Maximum number of overwritten ranges per file.
pub(crate) const BLANKS_MAX: usize = 4_096;

/// A range to fill with one byte value.
#[derive(Clone, Debug)]
pub(crate) struct Blank {
    pub(crate) range: Range<u64>,
    pub(crate) byte: u8,
}

/// The ranges to overwrite in a file. Later ranges win where they overlap.
#[derive(Clone, Debug, Default)]
pub struct Blanks(pub(crate) Vec<Blank>);

impl Blanks {
    /// The number of ranges.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is nothing to overwrite.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether any byte in `range` is overwritten.
    pub fn touches(&self, range: &Range<u64>) -> bool {
        self.0.iter().any(|blank| !overlap(&blank.range, range).is_empty())
    }

    /// Applies the edits to `piece`, which starts at file position `offset`.
    pub fn apply(&self, offset: u64, piece: &mut [u8]) {
        let range = offset..offset.saturating_add(piece.len() as u64);
        for blank in &self.0 {
            let Range { start, end } = overlap(&blank.range, &range);
            if start < end {
                piece[(start - offset) as usize..(end - offset) as usize].fill(blank.byte);
            }
        }
    }

    pub(crate) fn fill(&mut self, range: Range<u64>, byte: u8) -> Result {
        if range.is_empty() {
            return Ok(());
        }
        if self.len() == BLANKS_MAX {
            return Err(Obstacle::TooComplex);
        }
        self.0.push(Blank { range, byte });
        Ok(())
    }

    /// Overwrites a four-byte type code or checksum.
    pub(crate) fn write(&mut self, offset: u64, word: [u8; 4]) -> Result {
        (offset..).zip(word).try_for_each(|(at, byte)| self.fill(at..at + 1, byte))
    }
}

pub(crate) fn overlap(one: &Range<u64>, other: &Range<u64>) -> Range<u64> {
    one.start.max(other.start)..one.end.min(other.end)
}
