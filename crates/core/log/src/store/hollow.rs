//! Keeps the payloads of unapplied entries out of memory.
//!
//! The engine reads ahead all committed entries regardless of size, so a node that is catching up would hold its entire
//! backlog in memory. To avoid this, commands are stripped from those entries and reloaded when each is applied.

use super::{Store, adapter::READ_BYTES_MAX};
use crate::types::{Command, Entry, Payload};
use bytes::Bytes;
use openraft::AsyncRuntime;
use std::{collections::VecDeque, io};

/// Number of entries that the engine reads ahead. Longer ranges are only ever read all at once.
const AHEAD_ENTRIES_MAX: u64 = 1_024;
/// Smaller commands are not stripped, so that a typical write is read only once.
const CARRIED_BYTES_MAX: usize = 4 << 10;

/// Strips the command from `entry` if it would use too much memory in a range of `count` entries.
pub(super) fn for_backlog(mut entry: Entry, count: u64) -> Entry {
    if let Payload::Normal(Command(bytes)) = &mut entry.payload
        && (count > AHEAD_ENTRIES_MAX || bytes.len() > CARRIED_BYTES_MAX)
    {
        *bytes = Bytes::new();
    }
    entry
}

/// Restores the stripped commands of one committed range, in log order.
pub(crate) struct Refill {
    store: Store,
    piece: VecDeque<Entry>,
}

impl Refill {
    pub(crate) fn new(store: Store) -> Self {
        Self { store, piece: VecDeque::new() }
    }

    /// Reloads the command of a stripped entry. Genuinely empty commands are also reloaded, which is harmless.
    pub(crate) async fn whole<T: AsyncRuntime>(&mut self, entry: Entry) -> io::Result<Entry> {
        if !matches!(&entry.payload, Payload::Normal(Command(bytes)) if bytes.is_empty()) {
            return Ok(entry);
        }
        let index = entry.log_id.index;
        let passed = self.piece.partition_point(|read| read.log_id.index < index);
        self.piece.drain(..passed);
        if self.piece.is_empty() {
            let range = index..index + AHEAD_ENTRIES_MAX;
            self.piece = self.store.fetch::<T>(range, READ_BYTES_MAX).await?.into();
        }
        let read = self.piece.pop_front().filter(|read| read.log_id == entry.log_id);
        read.ok_or_else(|| io::Error::other(format!("entry {index} is no longer in the log")))
    }
}
