//! Sorted key-value pairs, stored contiguously with prefix compression.
//!
//! ```text
//! pair    length of the prefix shared with the previous key, key suffix, value
//! ```
//!
//! The key suffix and the value are each length-prefixed. The block's lower bound serves as the key before the first
//! pair.

use super::value::{Packed, pack_slice, unpack_slice};
use std::{cmp::Ordering, iter};

/// A pair as stored in a block.
struct Pair<'a> {
    shared: usize,
    rest: &'a [u8],
    value: &'a [u8],
}

impl<'a> Pair<'a> {
    fn write(&self, out: &mut Vec<u8>) {
        (self.shared as u64).pack(out);
        pack_slice(self.rest, out);
        pack_slice(self.value, out);
    }

    fn read(bytes: &mut &'a [u8]) -> Option<Self> {
        let shared = u64::unpack(bytes)? as usize;
        Some(Self { shared, rest: unpack_slice(bytes)?, value: unpack_slice(bytes)? })
    }
}

fn shared_length(one: &[u8], other: &[u8]) -> usize {
    iter::zip(one, other).take_while(|(a, b)| a == b).count()
}

/// A key's position in a block, or its insertion point if absent.
pub(super) struct Spot<'a> {
    key: &'a [u8],
    /// Length of the prefix that `key` shares with the preceding key.
    shared: usize,
    /// The pairs with smaller keys.
    before: &'a [u8],
    pub(super) value: Option<&'a [u8]>,
    /// The pairs with larger keys.
    behind: &'a [u8],
}

impl<'a> Spot<'a> {
    /// Locates `key` without decompressing any keys. `key` must not be smaller than `bound`.
    pub(super) fn find(bound: &[u8], block: &'a [u8], key: &'a [u8]) -> Self {
        let mut shared = shared_length(bound, key);
        let mut unread = block;
        loop {
            let before = &block[..block.len() - unread.len()];
            let spot = Self { key, shared, before, value: None, behind: unread };
            let Some(pair) = Pair::read(&mut unread) else { return spot };
            match pair.shared.cmp(&shared) {
                // This key diverges from `key` at the same byte as its predecessor, so it is also smaller.
                Ordering::Greater => continue,
                Ordering::Less => return spot,
                Ordering::Equal => {}
            }
            let more = shared_length(pair.rest, &key[shared..]);
            shared += more;
            match pair.rest.get(more).cmp(&key.get(shared)) {
                Ordering::Less => {}
                Ordering::Equal => return Self { value: Some(pair.value), behind: unread, ..spot },
                Ordering::Greater => return spot,
            }
        }
    }

    /// Returns a copy of the block with the key set to `value`, or removed if `value` is `None`.
    pub(super) fn with(&self, value: Option<&[u8]>) -> Box<[u8]> {
        let mut middle = Vec::new();
        if let Some(value) = value {
            Pair { shared: self.shared, rest: &self.key[self.shared..], value }.write(&mut middle);
        }
        // The next pair's predecessor may change. Any prefix that it shared with the old one, it also shares with
        // `key`.
        let mut behind = self.behind;
        if let Some(next) = Pair::read(&mut behind) {
            let key = [&self.key[..next.shared], next.rest].concat();
            let known = if value.is_some() { self.key } else { &self.key[..self.shared] };
            let shared = shared_length(known, &key);
            Pair { shared, rest: &key[shared..], value: next.value }.write(&mut middle);
        }
        [self.before, &middle, behind].concat().into()
    }
}

/// Iterates over a block's pairs in key order.
pub(super) struct Reader<'a> {
    /// The key of the last pair that was read.
    pub(super) key: Vec<u8>,
    unread: &'a [u8],
}

impl<'a> Reader<'a> {
    pub(super) fn new(bound: &[u8], block: &'a [u8]) -> Self {
        Self { key: bound.to_vec(), unread: block }
    }

    pub(super) fn next_value(&mut self) -> Option<&'a [u8]> {
        let pair = Pair::read(&mut self.unread)?;
        self.key.truncate(pair.shared);
        self.key.extend_from_slice(pair.rest);
        Some(pair.value)
    }
}

/// The result of splitting a block.
pub(super) struct Halves {
    pub(super) lower: Box<[u8]>,
    pub(super) bound_of_upper: Box<[u8]>,
    pub(super) upper: Box<[u8]>,
}

/// Splits a block near its midpoint. Returns `None` if no pair starts in the second half.
pub(super) fn halve(bound: &[u8], block: &[u8]) -> Option<Halves> {
    let mut reader = Reader::new(bound, block);
    while reader.unread.len() > block.len() / 2 {
        reader.next_value()?;
    }
    let lower = block[..block.len() - reader.unread.len()].into();
    let value = reader.next_value()?;
    let mut first = Vec::new();
    Pair { shared: reader.key.len(), rest: &[], value }.write(&mut first);
    let upper = [&first, reader.unread].concat().into();
    Some(Halves { lower, bound_of_upper: reader.key.as_slice().into(), upper })
}
