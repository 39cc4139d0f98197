//! The on-disk part of a view: one read transaction, with its tables opened once.

use crate::{
    Applied, Fingerprint, Key, Result, StateError, Value,
    digest::StateSum,
    engine::Engine,
    error::guarded,
    key::shown,
    range::{Order, Span},
    tables::{ByIndex, DROPPED, NOTES, RESULTS, STATE, open_optional, read_head, unseal},
};
use arc_swap::ArcSwapOption;
use redb::{ReadOnlyTable, ReadableDatabase, ReadableTable, ReadableTableMetadata};
use std::{
    collections::BTreeMap,
    sync::{Arc, PoisonError, RwLock},
};

/// Maximum number of keys that [`Disk::get_often`] caches.
const REMEMBERED_KEYS_MAX: usize = 256;
/// Maximum size of a cached value.
const REMEMBERED_VALUE_BYTES_MAX: usize = 16 << 10;

type StateTable = ReadOnlyTable<&'static [u8], &'static [u8]>;

struct Tables {
    state: StateTable,
    results: ByIndex,
    notes: Option<ByIndex>,
    dropped: Option<ByIndex>,
    /// Read cache. Never stale, because a read transaction's tables are immutable.
    remembered: RwLock<BTreeMap<Key, Option<Value>>>,
}

/// The state as of one flush. redb cannot reuse its pages until it is dropped or [expires](Disk::expire).
pub(crate) struct Disk {
    /// Counts flushes since the store was opened.
    pub(crate) generation: u64,
    pub(crate) genesis: Arc<[u8]>,
    pub(crate) applied: Arc<Applied>,
    pub(crate) sum: StateSum,
    /// `None` once expired. Declared before the database so that the transaction is dropped first.
    tables: ArcSwapOption<Tables>,
    _db: Arc<Engine>,
}

impl Disk {
    /// Opens the state of the last commit.
    pub(crate) fn open(db: &Arc<Engine>, generation: u64) -> Result<Self> {
        guarded(|| Self::open_unguarded(db, generation))
    }

    fn open_unguarded(db: &Arc<Engine>, generation: u64) -> Result<Self> {
        let txn = db.begin_read()?;
        let head = read_head(&txn)?;
        let tables = Tables {
            state: txn.open_table(STATE)?,
            results: txn.open_table(RESULTS)?,
            notes: open_optional(&txn, NOTES)?,
            dropped: open_optional(&txn, DROPPED)?,
            remembered: RwLock::default(),
        };
        Ok(Self {
            generation,
            genesis: head.genesis.into(),
            applied: Arc::new(head.applied),
            sum: head.sum,
            tables: ArcSwapOption::from_pointee(tables),
            _db: Arc::clone(db),
        })
    }

    pub(crate) fn get(&self, key: &Key) -> Result<Option<Value>> {
        self.read(|tables| {
            let Some(row) = tables.state.get(key.as_bytes())? else {
                return Ok(None);
            };
            Ok(Some(unseal("state", key.as_bytes(), row.value())?.into()))
        })
    }

    /// Like [`get`](Self::get), but caches the result, even if the key is absent.
    pub(crate) fn get_often(&self, key: &Key) -> Result<Option<Value>> {
        self.read(|Tables { remembered, .. }| {
            if let Some(value) = remembered.read().unwrap_or_else(PoisonError::into_inner).get(key)
            {
                return Ok(value.clone());
            }
            let value = self.get(key)?;
            if value.as_ref().is_none_or(|value| value.len() <= REMEMBERED_VALUE_BYTES_MAX) {
                let mut remembered = remembered.write().unwrap_or_else(PoisonError::into_inner);
                if remembered.len() >= REMEMBERED_KEYS_MAX {
                    remembered.clear();
                }
                remembered.insert(key.clone(), value.clone());
            }
            Ok(value)
        })
    }

    pub(crate) fn rows(&self, span: &Span) -> Result<Rows> {
        let order = span.order;
        self.read(|tables| Ok(Rows { range: tables.state.range_owned(span.bounds())?, order }))
    }

    pub(crate) fn pairs(&self) -> Result<u64> {
        self.read(|tables| Ok(tables.state.len()?))
    }

    pub(crate) fn result(&self, index: u64) -> Result<Option<Vec<u8>>> {
        self.read(|tables| {
            let Some(row) = tables.results.get(index)? else {
                return Ok(None);
            };
            let row = unseal("results", &index.to_le_bytes(), row.value())?;
            Ok(Some(Fingerprint::split(index, row)?.1.to_vec()))
        })
    }

    pub(crate) fn note(&self, index: u64) -> Result<Option<Vec<u8>>> {
        self.read(|tables| {
            let Some(notes) = &tables.notes else { return Ok(None) };
            let Some(row) = notes.get(index)? else { return Ok(None) };
            Ok(Some(unseal("notes", &index.to_le_bytes(), row.value())?.to_vec()))
        })
    }

    pub(crate) fn dropped_from(&self, index: u64) -> Result<Option<(u64, Vec<u8>)>> {
        self.read(|tables| {
            let Some(dropped) = &tables.dropped else { return Ok(None) };
            let Some((at, row)) = dropped.range(index..)?.next().transpose()? else {
                return Ok(None);
            };
            let bytes = unseal("dropped", &at.value().to_le_bytes(), row.value())?;
            Ok(Some((at.value(), bytes.to_vec())))
        })
    }

    /// Returns the chain hashes of the last entry at or before `index` that has a result.
    pub(crate) fn fingerprint(&self, index: u64) -> Result<Option<Fingerprint>> {
        self.read(|tables| {
            let Some((at, row)) = tables.results.range(..=index)?.next_back().transpose()? else {
                return Ok(None);
            };
            let row = unseal("results", &at.value().to_le_bytes(), row.value())?;
            Ok(Some(Fingerprint::split(at.value(), row)?.0))
        })
    }

    /// Ends the transaction; reads fail from now on.
    pub(crate) fn expire(&self) {
        self.tables.store(None);
    }

    pub(crate) fn is_expired(&self) -> bool {
        self.tables.load().is_none()
    }

    fn read<T>(&self, f: impl FnOnce(&Tables) -> Result<T>) -> Result<T> {
        match &*self.tables.load() {
            Some(tables) => guarded(|| f(tables)),
            None => Err(StateError::ViewExpired(self.generation)),
        }
    }
}

/// Iterator over a span's on-disk pairs. Keeps the transaction alive.
pub(crate) struct Rows {
    range: redb::OwnedRange<&'static [u8], &'static [u8]>,
    order: Order,
}

impl Rows {
    fn read(&mut self) -> Result<Option<(Key, Value)>> {
        let next = match self.order {
            Order::Ascending => self.range.next(),
            Order::Descending => self.range.next_back(),
        };
        let Some((key, row)) = next.transpose()? else {
            return Ok(None);
        };
        let bytes = key.value();
        let value = unseal("state", bytes, row.value())?;
        let key = Key::from_stored(bytes)
            .ok_or_else(|| StateError::Corrupt(format!("key {} has no keyspace", shown(bytes))))?;
        Ok(Some((key, value.into())))
    }
}

impl Iterator for Rows {
    type Item = Result<(Key, Value)>;

    fn next(&mut self) -> Option<Self::Item> {
        guarded(|| self.read()).transpose()
    }
}
