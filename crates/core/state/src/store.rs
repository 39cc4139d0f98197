//! An open store, shared by the apply thread, the flusher and the readers.

use crate::{
    Applied, FlushPolicy, Flusher, Result, StateError, Tip, View, Writes,
    disk::Disk,
    engine::Engine,
    error::guarded,
    page_cache,
    scope::check_pair,
    tables,
    view::{Base, Layers},
};
use althing_protocol::{Hash, if_exists};
use arc_swap::ArcSwap;
use redb::{Database, StorageBackend};
use std::{
    fmt, fs, io,
    path::Path,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, Weak,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

/// How to open a store.
#[derive(Clone, Debug)]
pub struct Options {
    /// The size of redb's page cache, in bytes. It sits on top of the OS page cache.
    pub cache_bytes: usize,
    /// When the tip is due for a flush.
    pub flush: FlushPolicy,
}

impl Default for Options {
    fn default() -> Self {
        Self { cache_bytes: 16 << 20, flush: FlushPolicy::default() }
    }
}

/// A shared handle to an open store. The file closes once all clones, views, the tip and the flusher are dropped.
#[derive(Clone)]
pub struct Store {
    pub(crate) shared: Arc<Shared>,
}

pub(crate) struct Shared {
    pub(crate) published: ArcSwap<Layers>,
    pub(crate) policy: FlushPolicy,
    /// The next flush drops the results below this index.
    pub(crate) results_floor: AtomicU64,
    /// The next flush prunes the `dropped` table below this index.
    pub(crate) dropped_floor: AtomicU64,
    /// Held whenever a view is published, by the tip or by the flusher.
    base: Mutex<Base>,
    /// Every generation that a view may still hold.
    disks: Mutex<Vec<Weak<Disk>>>,
    pub(crate) tip_taken: AtomicBool,
    pub(crate) flusher_taken: AtomicBool,
    /// The last field, so that the database closes after its readers.
    pub(crate) db: Arc<Engine>,
}

impl Store {
    /// Atomically creates a store at `path`, with the realm's genesis and its initial pairs.
    ///
    /// # Errors
    /// When the store already exists, a pair exceeds a size limit, or the disk fails.
    pub fn create(path: &Path, genesis: &[u8], writes: Writes) -> Result<Self> {
        if path.exists() {
            return Err(StateError::Exists(path.to_owned()));
        }
        Self::build(path, &Options::default(), |db| fill_genesis(db, genesis, &writes))
    }

    /// Creates a store on a custom storage backend, such as memory.
    ///
    /// # Errors
    /// When a pair exceeds a size limit, or the storage fails.
    pub fn create_with_backend(
        backend: impl StorageBackend,
        genesis: &[u8],
        writes: Writes,
        options: &Options,
    ) -> Result<Self> {
        let db = Engine::new(builder(options).create_with_backend(backend)?);
        fill_genesis(&db, genesis, &writes)?;
        Self::start(db, options)
    }

    /// Opens the store at `path`.
    ///
    /// # Errors
    /// When the file is missing, locked by another process, not an Althing store, in a newer format, or corrupt.
    pub fn open(path: &Path) -> Result<Self> {
        Self::open_with(path, &Options::default())
    }

    /// [`open`](Self::open) with options.
    pub fn open_with(path: &Path, options: &Options) -> Result<Self> {
        Self::start(guarded(|| open_file(path, options))?, options)
    }

    /// Opens a store on a custom storage backend.
    pub fn open_with_backend(backend: impl StorageBackend, options: &Options) -> Result<Self> {
        let db = guarded(|| Ok(Engine::new(builder(options).create_with_backend(backend)?)))?;
        Self::start(db, options)
    }

    /// Creates a staging file beside `path`, lets `fill` write it, and renames it once it is durable.
    pub(crate) fn build<E: From<StateError>>(
        path: &Path,
        options: &Options,
        fill: impl FnOnce(&Database) -> Result<(), E>,
    ) -> Result<Self, E> {
        let staging = path.with_added_extension("new");
        // A crash during creation may have left the file behind.
        if_exists(fs::remove_file(&staging)).map_err(StateError::io(&staging))?;
        let built = (|| {
            let db = builder(options).create(&staging).map_err(StateError::from)?;
            let db = Engine::new(db);
            fill(&db)?;
            let store = Self::start(db, options)?;
            fs::rename(&staging, path).map_err(StateError::io(path))?;
            sync_directory(path)?;
            Ok(store)
        })();
        if built.is_err() {
            // Report the original error. If this removal fails, the next attempt removes the file.
            let _ = fs::remove_file(&staging);
        }
        built
    }

    fn start(db: Engine, options: &Options) -> Result<Self> {
        let db = Arc::new(db);
        let disk = Arc::new(Disk::open(&db, 0)?);
        let base = Base { disk, frozen: None };
        let shared = Shared {
            published: ArcSwap::from_pointee(Layers::of(base.clone())),
            policy: options.flush,
            results_floor: AtomicU64::new(0),
            dropped_floor: AtomicU64::new(0),
            disks: Mutex::new(vec![Arc::downgrade(&base.disk)]),
            base: Mutex::new(base),
            tip_taken: AtomicBool::new(false),
            flusher_taken: AtomicBool::new(false),
            db,
        };
        Ok(Self { shared: Arc::new(shared) })
    }

    /// The realm's encoded genesis.
    pub fn genesis(&self) -> Arc<[u8]> {
        Arc::clone(&self.shared.published.load().base.disk.genesis)
    }

    /// The state as last published. Takes no lock.
    pub fn view(&self) -> View {
        View(self.shared.published.load_full())
    }

    /// Creates the store's only write handle, starting from the published state.
    ///
    /// # Panics
    /// When the store has a tip already.
    pub fn tip(&self) -> Tip {
        Tip::new(Arc::clone(&self.shared))
    }

    /// Creates the flusher, which writes frozen layers to disk.
    ///
    /// # Panics
    /// When the store has a flusher already.
    pub fn flusher(&self) -> Flusher {
        Flusher::new(Arc::clone(&self.shared))
    }

    /// The position of the state on disk. After a crash, the log is replayed from there.
    pub fn durable(&self) -> Applied {
        (*self.shared.base().disk.applied).clone()
    }

    /// The state hash at [`durable`](Self::durable).
    pub fn state_hash_durable(&self) -> Hash {
        self.shared.base().disk.sum.hash()
    }

    /// The durable position and its state hash, read together.
    pub fn durable_values(&self) -> (Applied, Hash) {
        let disk = self.shared.base().disk;
        ((*disk.applied).clone(), disk.sum.hash())
    }

    /// Makes the next flush delete the dropped values of entries before `below`.
    pub fn prune_dropped(&self, below: u64) {
        self.shared.dropped_floor.fetch_max(below, Ordering::Relaxed);
    }

    /// Makes the next flush delete the results of entries before `below`.
    pub fn prune_results(&self, below: u64) {
        self.shared.results_floor.fetch_max(below, Ordering::Relaxed);
    }

    /// Returns the oldest generation still pinned by a view, and the newest generation. The file cannot reuse pages
    /// freed since the oldest.
    pub fn generations(&self) -> (u64, u64) {
        let newest = self.shared.base().disk.generation;
        let mut disks = self.shared.lock_disks();
        disks.retain(|disk| disk.strong_count() > 0);
        let live = disks.iter().filter_map(Weak::upgrade).filter(|disk| !disk.is_expired());
        (live.map(|disk| disk.generation).min().unwrap_or(newest), newest)
    }

    /// Closes views of generations before `before`: they release the disk, and reading through them fails with
    /// [`StateError::ViewExpired`]. The two newest generations stay open, because the tip may still read from them.
    /// Returns the number of generations closed.
    ///
    /// On a flush, the realm passes the generation from a few seconds ago, or that of the oldest snapshot still being
    /// written.
    pub fn expire_views(&self, before: u64) -> usize {
        let before = before.min(self.shared.base().disk.generation.saturating_sub(1));
        let disks = self.shared.lock_disks();
        let live = disks.iter().filter_map(Weak::upgrade);
        let old = live.filter(|disk| disk.generation < before && !disk.is_expired());
        old.map(|disk| disk.expire()).count()
    }
}

impl Shared {
    pub(crate) fn lock_base(&self) -> MutexGuard<'_, Base> {
        self.base.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn base(&self) -> Base {
        self.lock_base().clone()
    }

    pub(crate) fn is_flushing(&self) -> bool {
        self.lock_base().frozen.is_some()
    }

    fn lock_disks(&self) -> MutexGuard<'_, Vec<Weak<Disk>>> {
        self.disks.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Registers `disk` as a live generation.
    fn enlist(&self, disk: Disk) -> Arc<Disk> {
        let disk = Arc::new(disk);
        let mut disks = self.lock_disks();
        disks.retain(|disk| disk.strong_count() > 0);
        disks.push(Arc::downgrade(&disk));
        disk
    }

    /// Publishes `disk` as the whole state, without any layers in memory.
    pub(crate) fn replaced(&self, disk: Disk) -> Base {
        let disk = self.enlist(disk);
        let mut base = self.lock_base();
        *base = Base { disk, frozen: None };
        self.published.store(Arc::new(Layers::of(base.clone())));
        base.clone()
    }

    /// Replaces the frozen layer with `disk` in new views, once the flush has completed.
    pub(crate) fn flushed(&self, disk: Disk) {
        let disk = self.enlist(disk);
        let mut base = self.lock_base();
        *base = Base { disk, frozen: None };
        let published = self.published.load();
        self.published.store(Arc::new(Layers {
            base: base.clone(),
            fresh: published.fresh.clone(),
            results: published.results.clone(),
            applied: Arc::clone(&published.applied),
        }));
    }
}

fn builder(options: &Options) -> redb::Builder {
    let mut builder = Database::builder();
    builder.set_cache_size(options.cache_bytes);
    builder
}

pub(crate) fn open_file(path: &Path, options: &Options) -> Result<Engine> {
    if path.exists() {
        page_cache::forget_unless_clean(path).map_err(StateError::io(path))?;
    }
    builder(options).open(path).map(Engine::new).map_err(|error| match error {
        redb::DatabaseError::Storage(redb::StorageError::Io(error)) => match error.kind() {
            io::ErrorKind::NotFound => StateError::Missing(path.to_owned()),
            io::ErrorKind::InvalidData => StateError::NotOurs(error.to_string()),
            _ => StateError::io(path)(error),
        },
        other => other.into(),
    })
}

fn fill_genesis(db: &Database, genesis: &[u8], writes: &Writes) -> Result<()> {
    tables::initialise(db, genesis, &Applied::at_genesis(genesis), |filler| {
        for (key, value) in writes.iter() {
            let Some(value) = value else { continue };
            check_pair(key, Some(value)).map_err(StateError::Invalid)?;
            filler.put(key, value)?;
        }
        Ok(())
    })
}

/// Makes a rename durable.
fn sync_directory(path: &Path) -> Result<()> {
    let parent = match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        _ => Path::new("."),
    };
    if cfg!(unix) {
        let directory = fs::File::open(parent).map_err(StateError::io(parent))?;
        directory.sync_all().map_err(StateError::io(parent))?;
    }
    Ok(())
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Store {{ durable: {}, published: {:?} }}", self.durable().index, self.view())
    }
}
