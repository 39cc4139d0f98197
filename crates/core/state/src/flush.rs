//! Flushes frozen writes to disk.

use crate::{
    Applied, Result,
    digest::StateSum,
    disk::Disk,
    error::guarded,
    merge::Layer,
    store::{Shared, Store},
    tables::{DROPPED, NOTES, RESULTS, STATE, seal, unseal, write, write_position},
    view::{Base, Frozen},
    writes::Writes,
};
use althing_protocol::Hash;
use redb::WriteTransaction;
use std::sync::{Arc, atomic::Ordering};

/// The thresholds at which the tip is due for a flush. At twice any of these, applying waits for the flusher.
///
/// There is no time limit here. The realm itself freezes the tip after a few seconds without a flush.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FlushPolicy {
    /// Maximum number of unflushed keys.
    pub entries_max: usize,
    /// Maximum size of unflushed keys, values and results, in bytes.
    pub bytes_max: usize,
    /// Maximum number of instructions to replay after a crash.
    pub instructions_max: u64,
}

impl Default for FlushPolicy {
    fn default() -> Self {
        Self { entries_max: 100_000, bytes_max: 16 << 20, instructions_max: 50_000 }
    }
}

/// The amount of changes not yet handed to the flusher.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Load {
    pub(crate) entries: usize,
    pub(crate) bytes: usize,
    pub(crate) instructions: u64,
}

impl FlushPolicy {
    pub(crate) fn is_due(&self, load: &Load) -> bool {
        load.entries >= self.entries_max
            || load.bytes >= self.bytes_max
            || load.instructions >= self.instructions_max
    }

    pub(crate) fn is_over(&self, load: &Load) -> bool {
        let twice = Self {
            entries_max: self.entries_max.saturating_mul(2),
            bytes_max: self.bytes_max.saturating_mul(2),
            instructions_max: self.instructions_max.saturating_mul(2),
        };
        twice.is_due(load)
    }
}

/// The result of a flush.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flushed {
    /// The position that is now durable.
    pub applied: Applied,
    /// The state hash at that position.
    pub state_hash: Hash,
    /// Number of keys written or deleted.
    pub writes: usize,
}

/// Writes the changes that the [`Tip`](crate::Tip) froze. Only one exists at a time. Run it on its own thread.
pub struct Flusher {
    shared: Arc<Shared>,
    /// Frozen parts that are already on disk. Dropping one takes 10 to 20 ms, so the flusher does it, and not the
    /// thread that drops the last view.
    retired: Vec<Arc<Frozen>>,
}

impl Flusher {
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        let taken = shared.flusher_taken.swap(true, Ordering::AcqRel);
        assert!(!taken, "the store has a flusher already");
        Self { shared, retired: Vec::new() }
    }

    /// Writes the frozen part, if there is one, as one sorted transaction, and publishes a view
    /// that reads it from disk. When this returns, it is durable.
    ///
    /// Flushed writes are freed by the first call after the tip next publishes. A realm that becomes idle therefore
    /// publishes and flushes once more.
    ///
    /// # Errors
    /// When the disk fails. The durable state is then unknown until the store is opened again, so the realm must stop.
    pub fn flush(&mut self) -> Result<Option<Flushed>> {
        self.reap();
        let Base { disk, frozen: Some(frozen) } = self.shared.base() else {
            return Ok(None);
        };
        let sum = guarded(|| {
            write(&self.shared.db, |txn| {
                let sum = write_state(txn, &frozen.writes, disk.sum.clone())?;
                self.write_results(txn, &frozen)?;
                write_position(txn, &frozen.applied, &sum)?;
                Ok(sum)
            })
        })?;

        let next = Disk::open(&self.shared.db, disk.generation + 1)?;
        assert!(
            *next.applied == *frozen.applied && next.sum == sum,
            "only flushes write positions"
        );
        self.shared.flushed(next);

        let writes = frozen.writes.len();
        let applied = (*frozen.applied).clone();
        self.retired.push(frozen);
        self.reap();
        tracing::debug!(index = applied.index, writes, "state flushed");
        Ok(Some(Flushed { applied, state_hash: sum.hash(), writes }))
    }

    fn write_results(&self, txn: &WriteTransaction, frozen: &Frozen) -> Result<()> {
        let floor = self.shared.results_floor.load(Ordering::Relaxed);
        let mut table = txn.open_table(RESULTS)?;
        let mut notes = txn.open_table(NOTES)?;
        let mut row = Vec::new();
        for (index, kept) in frozen.results.range(floor..) {
            table.insert(index, seal(&mut row, &index.to_le_bytes(), &kept.row))?;
            if let Some(note) = &kept.note {
                notes.insert(index, seal(&mut row, &index.to_le_bytes(), note))?;
            }
        }
        table.retain_in(..floor, |_, _| false)?;
        notes.retain_in(..floor, |_, _| false)?;

        let floor = self.shared.dropped_floor.load(Ordering::Relaxed);
        let mut table = txn.open_table(DROPPED)?;
        for (index, kept) in frozen.results.range(floor..) {
            if let Some(dropped) = &kept.dropped {
                table.insert(index, seal(&mut row, &index.to_le_bytes(), dropped))?;
            }
        }
        table.retain_in(..floor, |_, _| false)?;
        Ok(())
    }

    /// Drops frozen parts that no view holds any more.
    fn reap(&mut self) {
        self.retired.retain(|frozen| Arc::strong_count(frozen) > 1);
    }
}

impl Store {
    /// Changes the state on disk without an entry, for a realm that restarts from this state. Returns the new state
    /// hash.
    ///
    /// # Errors
    /// When the disk fails.
    ///
    /// # Panics
    /// Panics if a tip exists or a flush is pending.
    pub fn amend(&self, writes: Writes) -> Result<Hash> {
        let mut tip = self.tip();
        tip.merge(writes);
        tip.amend()
    }
}

/// Writes pairs in key order, incrementally updating the state hash sum.
pub(crate) fn write_state(
    txn: &WriteTransaction,
    writes: &Layer,
    mut sum: StateSum,
) -> Result<StateSum> {
    let mut table = txn.open_table(STATE)?;
    let mut row = Vec::new();
    for (key, new) in writes {
        let bytes = key.as_bytes();
        let old = match new {
            Some(new) => table.insert(bytes, seal(&mut row, bytes, new))?,
            None => table.remove(bytes)?,
        };
        let old = old.as_ref().map(|row| unseal("state", bytes, row.value())).transpose()?;
        sum.change(key, old, new.as_deref());
    }
    Ok(sum)
}

impl Drop for Flusher {
    fn drop(&mut self) {
        self.shared.flusher_taken.store(false, Ordering::Release);
    }
}
