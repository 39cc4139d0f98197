//! Search index storage: sorted lines of paths and searchable text, in compressed blocks.
//!
//! Each line is `PATH \t TEXT \n`; paths never contain control characters. Adjacent paths are similar, so LZ4 reduces
//! each to a few bytes. Searches decompress and scan one block at a time.

use crate::fold;
use althing_protocol::{Error, Result};
use memchr::{memchr, memchr_iter, memmem::Finder, memrchr};
use std::{
    cmp::Reverse,
    collections::BTreeMap,
    ops::Bound::{Excluded, Included, Unbounded},
    sync::Arc,
};

/// Uncompressed block size, chosen to fit in the L1 cache.
const BLOCK_BYTES: usize = 16 << 10;
/// Encodes [`Text::Unknown`] in a line.
const UNKNOWN: u8 = 1;

/// An entry's searchable text.
pub(crate) enum Text {
    Folded(String),
    /// The text is not indexed, so the entry is a candidate in every search.
    Unknown,
}

/// Pending index updates by path. `None` marks a deletion.
pub(super) type Changes = BTreeMap<String, Option<Text>>;

#[derive(Clone, Default)]
pub(crate) struct Blocks {
    /// Compressed blocks, keyed by first path.
    packed: BTreeMap<Arc<str>, Arc<[u8]>>,
    /// Their total size.
    bytes: usize,
}

impl Blocks {
    /// The paths below `folder` and after `after` that may contain all the folded `texts`, in order.
    pub(crate) fn candidates<'a>(
        &'a self,
        folder: &'a str,
        after: &'a str,
        texts: &[String],
    ) -> impl Iterator<Item = Result<String>> + use<'a> {
        let after = after.max(folder);
        let finders = texts.iter().map(|text| Finder::new(&without_controls(text)).into_owned());
        let mut finders = Vec::from_iter(finders);
        // The longest text is likely to be the rarest.
        finders.sort_by_key(|finder| Reverse(finder.needle().len()));
        let is_wanted = move |path: &String| path.as_str() > after && path.starts_with(folder);
        self.packed
            .range::<str, _>((Included(self.block_of(after)), Unbounded))
            .take_while(move |(first, _)| &first[..] < folder || first.starts_with(folder))
            .flat_map(move |(_, block)| match unpack(block) {
                Ok(lines) => paths_with(&lines, &finders).filter(is_wanted).map(Ok).collect(),
                Err(error) => vec![Err(error)],
            })
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Repacks each block that `changes` touch, once.
    pub(super) fn merge(&mut self, changes: Changes) -> Result<()> {
        let mut changes = changes.into_iter().peekable();
        while let Some((path, _)) = changes.peek() {
            let first = self.block_of(path).to_owned();
            let old = self.packed.remove(first.as_str());
            self.bytes -= old.as_ref().map_or(0, |it| it.len());
            let old = old.map_or(Ok(Vec::new()), |it| unpack(&it))?;
            let next = self.packed.range::<str, _>((Excluded(first.as_str()), Unbounded)).next();
            let is_inside = |path: &str| next.is_none_or(|(next, _)| path < &next[..]);
            let mut rest = old.as_slice();
            let mut lines = Vec::with_capacity(old.len());
            while let Some((path, text)) = changes.next_if(|(path, _)| is_inside(path)) {
                while !rest.is_empty() && first_path(rest) <= path.as_bytes() {
                    let line = take_lines(&mut rest, 0);
                    if first_path(line) != path.as_bytes() {
                        lines.extend_from_slice(line);
                    }
                }
                if let Some(text) = text {
                    write_line(&mut lines, &path, &text);
                }
            }
            lines.extend_from_slice(rest);
            self.pack(&lines);
        }
        Ok(())
    }

    /// Splits `lines` into equal-sized blocks, so that inserts into a full block do not keep creating tiny ones.
    fn pack(&mut self, mut lines: &[u8]) {
        let block_bytes = lines.len() / lines.len().div_ceil(BLOCK_BYTES).max(1);
        while !lines.is_empty() {
            let block = take_lines(&mut lines, block_bytes);
            let first = String::from_utf8_lossy(first_path(block));
            let packed = lz4_flex::block::compress_prepend_size(block);
            self.bytes += packed.len();
            self.packed.insert(first.into(), packed.into());
        }
    }

    /// Returns the key of the block whose range covers `path`.
    fn block_of(&self, path: &str) -> &str {
        let before = self.packed.range::<str, _>((Unbounded, Included(path))).next_back();
        before.or(self.packed.first_key_value()).map_or("", |(first, _)| first)
    }
}

fn write_line(lines: &mut Vec<u8>, path: &str, text: &Text) {
    lines.extend_from_slice(path.as_bytes());
    lines.push(b'\t');
    // ASCII is cheap to fold at search time. Other characters need a pre-folded copy.
    let folded = fold(path);
    if folded != path.to_ascii_lowercase() {
        lines.extend_from_slice(folded.as_bytes());
    }
    match text {
        Text::Folded(text) => lines.extend_from_slice(without_controls(text).as_bytes()),
        Text::Unknown => lines.push(UNKNOWN),
    }
    lines.push(b'\n');
}

fn without_controls(text: &str) -> String {
    text.replace(char::is_control, " ")
}

fn unpack(block: &[u8]) -> Result<Vec<u8>> {
    lz4_flex::block::decompress_size_prepended(block).map_err(|error| {
        Error::internal(format!("search index: is damaged ({error}); restart this node"))
    })
}

/// Returns the paths whose line matches all `finders` or has unindexed text.
fn paths_with(lines: &[u8], finders: &[Finder<'_>]) -> impl Iterator<Item = String> {
    let folded = lines.to_ascii_lowercase();
    let line_start = |hit: usize| memrchr(b'\n', &lines[..hit]).map_or(0, |end| end + 1);
    let mut starts = Vec::from_iter(memchr_iter(UNKNOWN, lines).map(line_start));
    let mut from = 0;
    while from < folded.len()
        && let Some(hit) = finders.first().map_or(Some(0), |first| first.find(&folded[from..]))
    {
        let start = line_start(from + hit);
        let line = take_lines(&mut &folded[start..], 0);
        if finders.iter().skip(1).all(|finder| finder.find(line).is_some()) {
            starts.push(start);
        }
        from = start + line.len();
    }
    starts.sort_unstable();
    starts.dedup();
    starts.into_iter().map(|start| String::from_utf8_lossy(first_path(&lines[start..])).into())
}

fn first_path(lines: &[u8]) -> &[u8] {
    &lines[..memchr(b'\t', lines).unwrap_or(lines.len())]
}

/// Splits off the leading lines, up to and including the one that contains `offset`.
fn take_lines<'a>(lines: &mut &'a [u8], offset: usize) -> &'a [u8] {
    let end = lines.get(offset..).and_then(|rest| memchr(b'\n', rest));
    let (taken, rest) = lines.split_at(end.map_or(lines.len(), |end| offset + end + 1));
    *lines = rest;
    taken
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::StdRng};
    use std::collections::BTreeSet;

    #[test]
    fn index_matches_a_reference_set_as_blocks_split_and_empty() {
        let mut random = StdRng::seed_from_u64(1);
        let path = |number: u32| format!("/{}/A rather long name {number:04}", number / 1_000);
        let mut blocks = Blocks::default();
        let mut plain = BTreeSet::new();
        let mut blocks_max = 0;
        for round in 0..60 {
            let start = random.random_range(0..4_000);
            let numbers = start..start + random.random_range(1..1_500);
            let mut changes = Changes::new();
            for path in numbers.step_by(random.random_range(1..4)).map(path) {
                if round % 3 == 2 {
                    plain.remove(&path);
                    changes.insert(path, None);
                } else {
                    plain.insert(path.clone());
                    changes.insert(path, Some(Text::Folded(String::new())));
                }
            }
            blocks.merge(changes).unwrap();
            blocks_max = blocks_max.max(blocks.packed.len());
            let after = path(random.random_range(0..4_000));
            for (folder, after, text) in [("/", "", "a r"), ("/2/", &after, "7")] {
                let found = blocks.candidates(folder, after, &[text.into()]).map(Result::unwrap);
                let expected = plain.iter().filter(|path| {
                    path.starts_with(folder) && path.as_str() > after && fold(path).contains(text)
                });
                assert!(found.eq(expected.cloned()), "round {round}, {folder}");
            }
        }
        assert!(blocks_max > 5, "{blocks_max}");
    }
}
