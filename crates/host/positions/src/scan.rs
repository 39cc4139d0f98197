//! The state of one search. All reads pass through it, so its limits bound the time and memory of every parser.

use crate::{Blanks, Obstacle, Result, Source, blanks::overlap};
use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
};

/// The source is read in blocks of this size.
pub(crate) const BLOCK_BYTES: u64 = 1 << 20;
const CACHED_BLOCKS_MAX: usize = 3;
/// Maximum size of one metadata block.
pub(crate) const METADATA_BYTES_MAX: u64 = 16 << 20;
/// Total work budget: bytes fetched from the source plus bytes read by parsers.
const WORK_BYTES_MAX: u64 = 2 << 30;
/// Minimum work charged per read, which bounds the number of reads.
const READ_BYTES_MIN: u64 = 4 << 10;

struct Block {
    start: u64,
    bytes: Vec<u8>,
}

pub(crate) struct Scan<'a> {
    source: &'a mut dyn Source,
    blocks: VecDeque<Block>,
    work_bytes: u64,
    /// Start and end of the metadata that has been parsed.
    parsed: BTreeMap<u64, u64>,
    pub(crate) blanks: Blanks,
}

impl<'a> Scan<'a> {
    pub(crate) fn new(source: &'a mut dyn Source) -> Self {
        Self {
            source,
            blocks: VecDeque::new(),
            work_bytes: 0,
            parsed: BTreeMap::new(),
            blanks: Blanks::default(),
        }
    }

    pub(crate) fn whole(&self) -> Range<u64> {
        0..self.source.size()
    }

    /// The bytes in `range`, or fewer if the file ends first.
    pub(crate) fn read(&mut self, range: Range<u64>) -> Result<Vec<u8>> {
        let range = overlap(&range, &self.whole());
        if length(&range) > METADATA_BYTES_MAX {
            return Err(Obstacle::TooComplex);
        }
        self.charge(length(&range).max(READ_BYTES_MIN))?;
        let mut bytes = Vec::with_capacity(length(&range) as usize);
        let mut at = range.start;
        while at < range.end {
            let start = at - at % BLOCK_BYTES;
            let end = range.end.min(start + BLOCK_BYTES);
            let part = self.block(start)?.get((at - start) as usize..(end - start) as usize);
            bytes.extend_from_slice(part.ok_or(Obstacle::Unreadable)?);
            at = end;
        }
        Ok(bytes)
    }

    /// The bytes at `offset`, with zeros past the end of the file.
    pub(crate) fn array<const N: usize>(&mut self, offset: u64) -> Result<[u8; N]> {
        let bytes = self.read(span(offset, N as u64))?;
        let mut array = [0; N];
        array[..bytes.len()].copy_from_slice(&bytes);
        Ok(array)
    }

    /// The first and the last block of `range`, where most formats keep their metadata.
    pub(crate) fn read_ends(&mut self, range: Range<u64>) -> Result<Vec<u8>> {
        let [head, tail] = ends(range, BLOCK_BYTES);
        Ok([self.read(head)?, self.read(tail)?].concat())
    }

    fn block(&mut self, start: u64) -> Result<&[u8]> {
        if let Some(index) = self.blocks.iter().position(|block| block.start == start) {
            return Ok(&self.blocks[index].bytes);
        }
        self.charge(BLOCK_BYTES)?;
        self.blocks.truncate(CACHED_BLOCKS_MAX - 1);
        let range = overlap(&span(start, BLOCK_BYTES), &self.whole());
        let bytes = self.source.read(range).ok_or(Obstacle::Unreadable)?;
        self.blocks.push_front(Block { start, bytes });
        Ok(&self.blocks[0].bytes)
    }

    fn charge(&mut self, bytes: u64) -> Result {
        self.work_bytes += bytes;
        if self.work_bytes > WORK_BYTES_MAX { Err(Obstacle::TooComplex) } else { Ok(()) }
    }

    /// Marks `range` as parsed, so that the signature search does not reparse it with unknown bounds.
    pub(crate) fn mark_parsed(&mut self, range: Range<u64>) {
        self.parsed.insert(range.start, range.end);
    }

    pub(crate) fn is_parsed(&self, offset: u64) -> bool {
        self.parsed.range(..=offset).next_back().is_some_and(|(_, end)| offset < *end)
    }

    /// Runs `parse` on metadata that is stored in several `parts`, as if they were one file.
    pub(crate) fn joined(
        &mut self,
        parts: &[Range<u64>],
        parse: fn(&mut Scan, Range<u64>) -> Result,
    ) -> Result {
        let parts: Vec<_> = parts.iter().map(|part| overlap(part, &self.whole())).collect();
        let mut bytes = Vec::new();
        for part in &parts {
            if bytes.len() as u64 + length(part) > METADATA_BYTES_MAX {
                return Err(Obstacle::TooComplex);
            }
            bytes.extend(self.read(part.clone())?);
        }
        let mut source = bytes.as_slice();
        let mut inner = Scan { work_bytes: self.work_bytes, ..Scan::new(&mut source) };
        parse(&mut inner, 0..bytes.len() as u64)?;
        self.work_bytes = inner.work_bytes;
        let mut offset = 0;
        for part in parts {
            self.charge(size_of_val(inner.blanks.0.as_slice()) as u64)?;
            for blank in &inner.blanks.0 {
                let shared = overlap(&blank.range, &span(offset, length(&part)));
                let start = part.start.saturating_add(shared.start - offset);
                self.blanks.fill(span(start, length(&shared)), blank.byte)?;
            }
            offset += length(&part);
            self.mark_parsed(part);
        }
        Ok(())
    }
}

pub(crate) fn span(start: u64, length: u64) -> Range<u64> {
    start..start.saturating_add(length)
}

pub(crate) fn length(range: &Range<u64>) -> u64 {
    range.end.saturating_sub(range.start)
}

/// `range` without its first `bytes`.
pub(crate) fn skip(range: &Range<u64>, bytes: u64) -> Range<u64> {
    range.start.saturating_add(bytes).min(range.end)..range.end
}

/// The first and the last `bytes` of `range`. They don't overlap.
pub(crate) fn ends(range: Range<u64>, bytes: u64) -> [Range<u64>; 2] {
    let rest = skip(&range, bytes);
    [range.start..rest.start, rest.start.max(range.end.saturating_sub(bytes))..range.end]
}

pub(crate) fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |number, byte| number << 8 | u64::from(*byte))
}

pub(crate) fn little_endian(bytes: &[u8]) -> u64 {
    bytes.iter().rfold(0, |number, byte| number << 8 | u64::from(*byte))
}
