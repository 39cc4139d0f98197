//! Helpers for reading the `sys` keyspace, where features store their records. All of them read from disk.

use crate::halt::internal;
use althing_machine::sys::decode_pair;
use althing_protocol::{Result, SYS, limits};
use althing_state::{Key, View};
use std::ops::{Bound, ControlFlow};

/// Maximum bytes per scan page.
const PAGE_BYTES_MAX: usize = 1 << 20;

/// A stored value and its revisions.
#[derive(Clone, Debug)]
pub struct Stored {
    /// The value.
    pub value: Vec<u8>,
    /// Index of the entry that last modified the key.
    pub modify: u64,
    /// Index of the entry that created the key.
    pub create: u64,
}

fn stored(value: &[u8]) -> Result<Stored> {
    let pair = decode_pair(value).map_err(internal)?;
    Ok(Stored { value: pair.value.to_vec(), modify: pair.modify, create: pair.create })
}

/// The value of `key`.
pub fn get(view: &View, key: &str) -> Result<Option<Stored>> {
    get_binary(view, key.as_bytes())
}

/// The value of `key`, which need not be text.
pub fn get_binary(view: &View, key: &[u8]) -> Result<Option<Stored>> {
    let found = view.get(&Key::new(SYS, key)).map_err(internal)?;
    found.map(|value| stored(&value)).transpose()
}

/// Returns the first key with `prefix` at or after `start`. Cheaper than [`each`] for seeking.
pub fn first(view: &View, prefix: &str, start: &[u8]) -> Result<Option<Vec<u8>>> {
    let page = view.scan(SYS, Bound::Included(start), prefix.as_bytes(), 1, usize::MAX);
    Ok(page.map_err(internal)?.pairs.pop().map(|(key, _)| key))
}

/// Returns all pairs under `prefix`, with the prefix stripped. Only use this where the key count is bounded by a limit
/// or by the owner.
pub fn below(view: &View, prefix: &str) -> Result<Vec<(String, Stored)>> {
    let mut all = Vec::new();
    each(view, prefix, None, |key, stored| {
        all.push((String::from_utf8_lossy(&key[prefix.len()..]).into_owned(), stored));
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(all)
}

/// Returns the index of the entry that last wrote `key`, or 0 if the key does not exist.
pub fn revision(view: &View, key: &str) -> Result<u64> {
    Ok(get(view, key)?.map_or(0, |stored| stored.modify))
}

/// Calls `take` for each key under `prefix`, in order from `start`, until it breaks.
pub fn each(
    view: &View,
    prefix: &str,
    start: Option<&str>,
    mut take: impl FnMut(Vec<u8>, Stored) -> Result<ControlFlow<()>>,
) -> Result<()> {
    let mut start = start.map_or(Bound::Unbounded, |key| Bound::Included(key.as_bytes().to_vec()));
    loop {
        let from = start.as_ref().map(Vec::as_slice);
        let pairs = limits::SCAN_PAIRS_MAX;
        let page = view.scan(SYS, from, prefix.as_bytes(), pairs, PAGE_BYTES_MAX);
        let page = page.map_err(internal)?;
        let last = page.pairs.last().map(|(key, _)| key.clone());
        for (key, value) in page.pairs {
            if take(key, stored(&value)?)?.is_break() {
                return Ok(());
            }
        }
        match last {
            Some(last) if page.more => start = Bound::Excluded(last),
            _ => return Ok(()),
        }
    }
}
