//! The head of the state, which only the apply thread changes.

use crate::{
    Applied, Fingerprint, Key, Result, View, Writes,
    disk::Disk,
    error::{guarded, guarded_as},
    flush::{Load, write_state},
    merge::Layer,
    snapshot::{Header, SnapshotError, Unpacking},
    store::Shared,
    tables,
    view::{Base, EntryRecord, Frozen, Layers, Results},
    writes::weight,
};
use althing_protocol::Hash;
use std::{
    io, mem,
    sync::{Arc, atomic::Ordering},
};

/// The store's write handle. Only one exists at a time.
///
/// For each entry, open scopes on [`view`](Self::view), [`merge`](Self::merge) the successful ones, then call
/// [`record`](Self::record) and [`set_applied`](Self::set_applied). After a batch, call [`publish`](Self::publish), and
/// [`freeze`](Self::freeze) when [due](Self::freeze_due).
pub struct Tip {
    shared: Arc<Shared>,
    base: Base,
    fresh: Layer,
    results: Results,
    applied: Arc<Applied>,
    load: Load,
    /// Index, result and note of the entry being applied.
    recorded: Option<(u64, Vec<u8>, Option<Vec<u8>>)>,
    /// Values dropped by the entry being applied.
    dropped: Option<Vec<u8>>,
    /// Whether anything was merged or recorded since the last `set_applied`.
    unplaced: bool,
}

impl Tip {
    /// Creates a tip from the published state.
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        assert!(!shared.tip_taken.swap(true, Ordering::AcqRel), "the store has a tip already");
        let published = shared.published.load_full();
        let base = shared.base();
        let fresh = published.fresh.clone();
        let results = published.results.clone();
        let pairs: usize = fresh.iter().map(|(key, value)| weight(key, value.as_ref())).sum();
        let outcomes: usize = results.values().map(|kept| kept.bytes()).sum();
        let load = Load {
            entries: fresh.len(),
            bytes: pairs + outcomes,
            instructions: results.len() as u64,
        };
        let applied = Arc::clone(&published.applied);
        let recorded = None;
        let unplaced = false;
        Self { shared, base, fresh, results, applied, load, recorded, dropped: None, unplaced }
    }

    /// A view of the head, including unpublished changes.
    pub fn view(&self) -> View {
        View(Arc::new(self.layers()))
    }

    fn layers(&self) -> Layers {
        Layers {
            base: self.base.clone(),
            fresh: self.fresh.clone(),
            results: self.results.clone(),
            applied: Arc::clone(&self.applied),
        }
    }

    /// Position and chains of the last entry.
    pub fn applied(&self) -> &Applied {
        &self.applied
    }

    /// Adds the writes of an instruction.
    pub fn merge(&mut self, writes: Writes) {
        self.unplaced |= !writes.is_empty();
        for (key, value) in writes {
            self.load.bytes += weight(&key, value.as_ref());
            let key_bytes = key.as_bytes().len();
            if let Some(old) = self.fresh.insert(key, value) {
                self.load.bytes -= key_bytes + old.map_or(0, |v| v.len());
            }
        }
        self.load.entries = self.fresh.len();
    }

    /// Records the encoded result of the entry at `index`, along with the chains that
    /// [`set_applied`](Self::set_applied) sets for that entry. It becomes durable with the entry's writes. It is local:
    /// the result chain covers it, but the state hash does not.
    ///
    /// # Panics
    /// When that entry has already been applied, or another entry is still in progress.
    pub fn record(&mut self, index: u64, result: impl Into<Vec<u8>>) {
        self.record_noted(index, result, None);
    }

    /// Like [`record`](Self::record), but attaches a note that is pruned with the result. No hash or chain covers the
    /// note.
    ///
    /// # Panics
    /// As [`record`](Self::record).
    pub fn record_noted(&mut self, index: u64, result: impl Into<Vec<u8>>, note: Option<Vec<u8>>) {
        assert!(index > self.applied.index, "entry {index} is applied already");
        let before = self.recorded.replace((index, result.into(), note));
        assert!(before.is_none(), "an entry before {index} is not ended");
        self.unplaced = true;
    }

    /// Stores the values that the recorded entry dropped. Like its note they are local, but they are kept until
    /// [`Store::prune_dropped`](crate::Store::prune_dropped).
    pub fn record_dropped(&mut self, dropped: Option<Vec<u8>>) {
        self.dropped = dropped;
    }

    /// Counts an entry's additional instructions towards the flush threshold.
    pub fn add_instructions(&mut self, more: u64) {
        self.load.instructions += more;
    }

    /// Completes an entry, assigning all pending writes and results to the position `applied`.
    ///
    /// # Panics
    /// If the index decreases, or does not match the recorded result's index.
    pub fn set_applied(&mut self, applied: Applied) {
        let from = self.applied.index;
        let to = applied.index;
        assert!(to >= from, "applied index goes back from {from} to {to}");
        if let Some((index, result, note)) = self.recorded.take() {
            assert!(index == to, "entry {to} ends with the result of entry {index}");
            let kept = EntryRecord {
                row: Fingerprint::before(&applied, &result),
                note,
                dropped: self.dropped.take(),
            };
            self.load.bytes += kept.bytes();
            self.load.instructions += 1;
            self.results.insert(index, Arc::new(kept));
        }
        match Arc::get_mut(&mut self.applied) {
            Some(unshared) => *unshared = applied,
            None => self.applied = Arc::new(applied),
        }
        self.unplaced = false;
    }

    /// Makes the state up to the last entry visible to readers.
    ///
    /// # Panics
    /// If an entry is still in progress.
    pub fn publish(&mut self) {
        let shared = Arc::clone(&self.shared);
        self.publish_over(&shared.lock_base());
    }

    /// Publishes a view on top of `base`. The caller holds its lock.
    fn publish_over(&mut self, base: &Base) {
        assert!(!self.unplaced, "writes without a position: set_applied ends an entry");
        self.base = base.clone();
        self.shared.published.store(Arc::new(self.layers()));
    }

    /// Whether there is enough to flush, and the flusher is idle.
    pub fn freeze_due(&self) -> bool {
        self.shared.policy.is_due(&self.load) && !self.shared.is_flushing()
    }

    /// Whether the backlog is so large that applying must wait for the running flush.
    pub fn must_wait(&self) -> bool {
        self.shared.policy.is_over(&self.load) && self.shared.is_flushing()
    }

    /// Publishes, and hands everything up to the last entry to the flusher. Returns false without handing anything over
    /// if the flusher is busy or there is nothing new.
    ///
    /// # Panics
    /// If an entry is still in progress.
    pub fn freeze(&mut self) -> bool {
        let shared = Arc::clone(&self.shared);
        let mut base = shared.lock_base();
        let freezes = base.frozen.is_none() && *self.applied != *base.disk.applied;
        if freezes {
            base.frozen = Some(Arc::new(Frozen {
                writes: mem::take(&mut self.fresh),
                results: mem::take(&mut self.results),
                applied: Arc::clone(&self.applied),
            }));
            self.load = Load::default();
        }
        self.publish_over(&base);
        freezes
    }

    /// Writes the merged changes to disk, without changing the position.
    pub(crate) fn amend(self) -> Result<Hash> {
        let shared = Arc::clone(&self.shared);
        let disk = shared.base().disk;
        assert!(!shared.is_flushing(), "the flusher writes the state that is to be changed");
        let sum = guarded(|| {
            tables::write(&shared.db, |txn| {
                let sum = write_state(txn, &self.fresh, disk.sum.clone())?;
                tables::write_position(txn, &disk.applied, &sum)?;
                Ok(sum)
            })
        })?;
        shared.replaced(Disk::open(&shared.db, disk.generation + 1)?);
        Ok(sum.hash())
    }

    /// Replaces the state with a snapshot of this realm, durably and atomically. Discards unflushed changes, results
    /// and checkpoints, then records a checkpoint at the snapshot's position. Keeps existing node-local blobs and
    /// writes those in `meta` in the same transaction.
    ///
    /// Earlier views keep the old state until they [expire](crate::Store::expire_views). The snapshot is read as a
    /// stream. The disk needs room for both states at once.
    ///
    /// # Errors
    /// When the snapshot is invalid; nothing changes then. When the disk fails, the durable state is unknown until the
    /// store is opened again, so the realm must stop.
    ///
    /// # Panics
    /// If an entry or a flush is in progress.
    pub fn replace(
        &mut self,
        input: impl io::Read,
        meta: &[(&str, &[u8])],
    ) -> Result<Header, SnapshotError> {
        self.replace_with(input, meta, |_| true)
    }

    /// Like [`replace`](Self::replace), but stores only the keys that `keeps` selects, and the semantics version.
    ///
    /// # Errors
    /// As [`replace`](Self::replace).
    ///
    /// # Panics
    /// As [`replace`](Self::replace).
    pub fn replace_with(
        &mut self,
        input: impl io::Read,
        meta: &[(&str, &[u8])],
        keeps: impl Fn(&Key) -> bool,
    ) -> Result<Header, SnapshotError> {
        assert!(!self.unplaced, "writes without a position: set_applied ends an entry");
        let shared = Arc::clone(&self.shared);
        let disk = shared.base().disk;
        assert!(!shared.is_flushing(), "the flusher writes the state that is to be replaced");
        let unpacking = Unpacking::begin(input, Some(&disk.genesis))?;
        let header = unpacking.header.clone();
        guarded_as(|| {
            let fill = |filler: &mut tables::Filler<'_>| unpacking.fill(filler, &keeps);
            tables::replace(&shared.db, &header.applied, meta, fill)
        })?;

        let disk = Disk::open(&shared.db, disk.generation + 1)?;
        assert!(*disk.applied == header.applied, "only flushes write positions");
        self.fresh = Layer::new();
        self.results = Results::new();
        self.applied = Arc::clone(&disk.applied);
        self.load = Load::default();
        self.base = shared.replaced(disk);
        tracing::info!(index = header.applied.index, pairs = header.pairs, "state replaced");
        Ok(header)
    }
}

impl Drop for Tip {
    fn drop(&mut self) {
        self.shared.tip_taken.store(false, Ordering::Release);
    }
}
