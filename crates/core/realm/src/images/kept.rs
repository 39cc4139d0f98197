//! Tracks the images to retain: those used by current programs, and those used by log entries that a new or lagging
//! node may still have to apply.
//!
//! The apply thread records each image that an entry loads. [`update`](KeptImages::update) periodically finds images
//! that no program uses. Later entries cannot load these, so each is released once all entries that may have loaded it
//! are truncated. This is crash-safe: the table is saved before the state, and later entries are replayed.

use althing_protocol::{Hash, Result, decode};
use althing_state::{StateError, Store};
use parking_lot::Mutex;
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::atomic::{AtomicU64, Ordering},
};

/// Local metadata key for the encoded [`Table`].
const KEPT: &str = "images kept";

/// The set of images protected from garbage collection.
pub(crate) struct KeptImages {
    /// Index of the entry being applied.
    entry: AtomicU64,
    needs: Mutex<Needs>,
    /// Held while the table is written, so that an older table never overwrites a newer one.
    saving: Mutex<()>,
}

#[derive(Default)]
struct Needs {
    of: BTreeMap<Hash, Need>,
    /// The table on disk is out of date.
    is_unsaved: bool,
}

/// Why an image is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Need {
    /// A program or a recent entry needs the image. Holds the last entry known to need it.
    Since(u64),
    /// Only entries up to this one may need the image.
    Until(u64),
}

/// The stored form of [`Needs`].
#[derive(Clone, PartialEq, Message)]
struct Table {
    #[prost(message, repeated, tag = "1")]
    rows: Vec<Row>,
}

#[derive(Clone, PartialEq, Message)]
struct Row {
    #[prost(bytes = "vec", tag = "1")]
    image: Vec<u8>,
    /// The last entry that may need the image. `None` while a program needs it.
    #[prost(uint64, optional, tag = "2")]
    until: Option<u64>,
}

impl KeptImages {
    /// Loads the table from `store`.
    ///
    /// # Errors
    /// When the table cannot be read.
    pub(crate) fn open(store: &Store) -> Result<Self> {
        let table = store.meta_get(KEPT).map_err(crate::halt::internal)?.unwrap_or_default();
        let table: Table = decode("images kept", &table)?;
        let need = |row: &Row| {
            let need = row.until.map_or(Need::Since(0), Need::Until);
            Ok((Hash::try_from(row.image.as_slice())?, need))
        };
        let of: BTreeMap<_, _> = table.rows.iter().map(need).collect::<Result<_>>()?;
        let needs = Mutex::new(Needs { of, is_unsaved: false });
        Ok(Self { entry: AtomicU64::new(0), needs, saving: Mutex::default() })
    }

    /// Attributes the following calls of `note` to entry `index`.
    pub(crate) fn applies(&self, index: u64) {
        self.entry.store(index, Ordering::Relaxed);
    }

    /// Records that the running entry loads an image.
    pub(super) fn note(&self, hash: &Hash) {
        let need = Need::Since(self.entry.load(Ordering::Relaxed));
        let mut needs = self.needs.lock();
        if !matches!(needs.of.insert(*hash, need), Some(Need::Since(_))) {
            needs.is_unsaved = true;
        }
    }

    /// Records that the programs need exactly `in_use` after entry `index`. Releases the images that only entries
    /// before `first_kept` need, because no node runs those again.
    pub(crate) fn update(&self, index: u64, in_use: &BTreeSet<Hash>, first_kept: u64) {
        let mut needs = self.needs.lock();
        let before = needs.of.clone();
        for hash in in_use {
            if !matches!(needs.of.get(hash), Some(Need::Since(_))) {
                needs.of.insert(*hash, Need::Since(index));
            }
        }
        needs.of.retain(|hash, need| {
            // If `at > index`, an entry newer than the caller's view has loaded the image.
            if matches!(*need, Need::Since(at) if at <= index) && !in_use.contains(hash) {
                *need = Need::Until(index);
            }
            !matches!(*need, Need::Until(last) if last < first_kept)
        });
        needs.is_unsaved |= needs.of != before;
    }

    pub(super) fn hashes(&self) -> BTreeSet<Hash> {
        self.needs.lock().of.keys().copied().collect()
    }

    /// Writes the table to disk if it has changed.
    pub(crate) fn save(&self, store: &Store) -> std::result::Result<(), StateError> {
        let _one_at_a_time = self.saving.lock();
        let table = {
            let mut needs = self.needs.lock();
            if !std::mem::take(&mut needs.is_unsaved) {
                return Ok(());
            }
            Table { rows: needs.of.iter().map(row).collect() }
        };
        let saved = store.meta_put(KEPT, &table.encode_to_vec());
        saved.inspect_err(|_| self.needs.lock().is_unsaved = true)
    }
}

fn row((hash, need): (&Hash, &Need)) -> Row {
    let until = match need {
        Need::Since(_) => None,
        Need::Until(last) => Some(*last),
    };
    Row { image: hash.0.to_vec(), until }
}
