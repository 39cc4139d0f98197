//! Reads state rows that hold protobuf messages.

use crate::{
    Halt,
    grants::{Read, decode_stored},
};
use althing_state::{Key, Range};
use prost::Message;
use std::ops::Bound;

pub(crate) fn get<M: Message + Default>(
    rows: &dyn Read,
    space: &str,
    key: &[u8],
) -> Result<Option<M>, Halt> {
    rows.read(&Key::new(space, key))?.map(|row| decode_stored(space, &row)).transpose()
}

/// Lists the decoded rows in `range` with their keys.
pub(crate) fn list<M: Message + Default>(
    rows: &dyn Read,
    space: &str,
    range: Range<'_>,
    limit: usize,
) -> Result<Vec<(Vec<u8>, M)>, Halt> {
    let pairs = rows.page(space, range, limit)?.pairs.into_iter();
    pairs.map(|(key, row)| Ok((key, decode_stored(space, &row)?))).collect()
}

/// Returns the first key with `prefix`, scanning from `start`.
///
/// Scans must skip over deleted rows until the next flush. Queues delete from the front, so each stores a *floor*, a
/// lower bound on its keys, and starts scanning there.
pub(crate) fn first(
    rows: &dyn Read,
    space: &str,
    prefix: &[u8],
    start: Bound<&[u8]>,
) -> Result<Option<Vec<u8>>, Halt> {
    let mut page = rows.page(space, Range { start, ..Range::of_prefix(prefix) }, 1)?;
    Ok(page.pairs.pop().map(|(key, _)| key))
}

/// The big-endian number that begins at byte `at` of a key.
pub(crate) fn number(key: &[u8], at: usize) -> Result<u64, Halt> {
    let bytes = key.get(at..).and_then(<[u8]>::first_chunk);
    bytes.map(|bytes| u64::from_be_bytes(*bytes)).ok_or_else(|| missing("the number in a key"))
}

/// Builds the halt error for a dangling row reference.
pub(crate) fn missing(what: &str) -> Halt {
    Halt::new(format!("state: {what} is missing; stop the node and run `althing repair`"))
}
