//! Explains an entry: runs it again on a copy of the state, and reports every step.
//!
//! The state before the entry is rebuilt from the log, starting at genesis, a saved snapshot or one of the
//! [`bases`]. The copy is stored in a temporary directory. Each result on the way is compared with the recorded one, so a divergence is found
//! where it begins.

use crate::{LogEntry, Realm, bases, halt::internal, tasks::spawn_thread};
use althing_blobs::Blobs;
use althing_machine::{
    Applied as Ran, EntryAt, Explained, Granted, Halt, Images, Machine, genesis_writes,
};
use althing_protocol::{
    Error, Hash, ProgramId, Result, decode, if_exists, next_entry_chain, next_result_chain, v1,
};
use althing_sandbox::{
    Allocation, Engine, EngineOptions, Image, LoadError, Reservation, limits::THREAD_STACK_BYTES,
};
use althing_state::{Applied, Flusher, Store, Tip, snapshot};
use parking_lot::Mutex;
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    fs::{self, File},
    path::{Path, PathBuf},
    sync::Arc,
};
use tokio::{runtime::Handle, sync::oneshot};

/// Maximum entries and bytes per replay batch.
const PAGE_ENTRIES: u64 = 1_024;
const PAGE_BYTES: usize = 8 << 20;
/// Instance pool size. Only needs to cover one entry's nested calls, since replay is sequential.
const INSTANCES: u32 = 16;

/// The trace from re-executing an entry.
#[derive(Debug)]
pub struct Explanation {
    /// The entry, with the result that this node recorded.
    pub item: LogEntry,
    /// Index of the state from which the replay started; 0 for genesis.
    pub replayed_from: u64,
    /// The execution steps, or `None` for Raft-internal entries.
    pub explained: Option<Explained>,
}

/// Converts an explanation to the caller's output format. Runs on the replay thread.
pub type ShowExplanation<T> = fn(Explanation) -> Result<T>;

impl Realm {
    /// Runs the entry at `index` again and passes its steps to `show`. `snapshot` names a snapshot in the realm's
    /// directory to start from. The default is the nearest one before the entry, or genesis.
    ///
    /// All entries in between run too, which may take long. Only one explanation runs at a time.
    ///
    /// # Errors
    /// `not-found` if the entry does not exist; `exhausted` if another replay is running; `unavailable` if required
    /// entries were truncated; `internal`, with the entry's index, on a divergence.
    pub async fn explain<T: Send + 'static>(
        self: Arc<Self>,
        index: u64,
        snapshot: Option<String>,
        show: ShowExplanation<T>,
    ) -> Result<T> {
        self.replaying(index, move |realm, handle| {
            let base = realm.base_before(index, snapshot.as_deref())?;
            let scratch = Scratch::new(&realm.core.options.dir)?;
            let mut replay = Replay::new(realm, &base, &scratch)?;
            let item = replay.run_until(realm, handle, index, |_, _| {})?;
            let explained = replay.explain(&item)?;
            show(Explanation { item, replayed_from: base.index, explained })
        })
        .await
    }

    /// Replays the `wanted` entries to find the grants that authorised their instructions.
    pub async fn grants_by_replay(
        self: Arc<Self>,
        wanted: BTreeSet<u64>,
    ) -> Result<BTreeMap<u64, Vec<Granted>>> {
        let mut found = BTreeMap::new();
        let (Some(&first), Some(&last)) = (wanted.first(), wanted.last()) else { return Ok(found) };
        self.replaying(last, move |realm, handle| {
            let base = realm.base_before(first, None)?;
            realm.check_no_recovery(base.index, last)?;
            let scratch = Scratch::new(&realm.core.options.dir)?;
            let mut replay = Replay::new(realm, &base, &scratch)?;
            let item = replay.run_until(realm, handle, last, |index, granted| {
                if wanted.contains(&index) {
                    found.insert(index, granted);
                }
            })?;
            found.insert(last, replay.entry(&item)?);
            Ok(found)
        })
        .await
    }

    /// Runs `work`, which replays the log up to entry `index`, on the single replay thread.
    async fn replaying<T: Send + 'static>(
        self: Arc<Self>,
        index: u64,
        work: impl FnOnce(&Self, &Handle) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        if self.core.observer.light().is_some() {
            return Err(Error::conflict(
                "explain: this observer does not run entries; try a member of the realm",
            ));
        }
        let Some(alone) = self.core.execution.begin_replay() else {
            return Err(Error::exhausted(
                "explain: this node is explaining another entry; try again when it is done",
            )
            .retry_after_ms(1_000));
        };
        let last = self.core.progress.applied();
        if index == 0 || index > last {
            return Err(Error::not_found(format!(
                "entry {index}: the log of this node has entries up to {last}"
            )));
        }
        let (handle, (done, outcome)) = (Handle::current(), oneshot::channel());
        // Use a dedicated thread: guests need a large stack, and replays are slow.
        let explain = move || {
            let told = work(&self, &handle);
            drop(alone);
            // The caller may have been cancelled.
            let _ = done.send(told);
        };
        spawn_thread("althing-explain", THREAD_STACK_BYTES, explain)?;
        outcome.await.map_err(internal)?
    }

    /// Chooses the starting state for replaying up to entry `index`.
    fn base_before(&self, index: u64, snapshot: Option<&str>) -> Result<Base> {
        let first = self.first_kept()?;
        let base = match snapshot {
            Some(name) => Base::named(&self.core.options.dir, name, index)?,
            None => Base::nearest(&self.core.options.dir, first, index, &self.core.store),
        };
        if base.index + 1 < first {
            return Err(Error::unavailable(format!(
                "entry {index}: this node's log begins at entry {first}, so the node cannot rebuild the \
                 state before the entry; name a snapshot of entry {} or later with --snapshot; \
                 `althing snapshot save` makes one for the entries that follow",
                first - 1
            )));
        }
        self.check_no_recovery(base.index, index)?;
        Ok(base)
    }
}

/// The state that a replay starts from.
#[derive(Default)]
struct Base {
    /// `None` for genesis.
    snapshot: Option<PathBuf>,
    index: u64,
}

impl Base {
    /// Looks up a snapshot by file name. Paths are rejected.
    fn named(dir: &Path, name: &str, before: u64) -> Result<Self> {
        ProgramId::new(name).map_err(|_| {
            Error::invalid(format!(
                "snapshot {name:?}: not a valid name; give the name of a file in the realm's `snapshots` \
                 directory, without its extension"
            ))
        })?;
        let path = dir.join("snapshots").join(format!("{name}.snapshot"));
        let file = File::open(&path)
            .map_err(|error| Error::not_found(format!("snapshot {}: {error}", path.display())))?;
        let header = snapshot::read_header(file)
            .map_err(|error| Error::invalid(format!("snapshot {}: {error}", path.display())))?;
        let index = header.applied.index;
        if index >= before {
            return Err(Error::invalid(format!(
                "snapshot {name}: was taken at entry {index}; name one taken before entry {before}"
            )));
        }
        Ok(Self { snapshot: Some(path), index })
    }

    /// Finds the latest snapshot before entry `before` that the retained log continues from. Falls back to genesis.
    fn nearest(dir: &Path, first: u64, before: u64, store: &Store) -> Self {
        let folders = ["snapshots", bases::FOLDER].map(|name| fs::read_dir(dir.join(name)));
        let found = folders.into_iter().flatten().flatten().flatten();
        // Half-written files are hidden.
        let found = found.filter(|it| !it.file_name().as_encoded_bytes().starts_with(b"."));
        let view = store.view();
        let usable = found.filter_map(|found| {
            let header = snapshot::read_header(File::open(found.path()).ok()?).ok()?;
            let index = header.applied.index;
            let fits = index < before && index + 1 >= first && *header.genesis == *store.genesis();
            // A snapshot from before a repair may have other results than this node has now.
            let chains = view.fingerprint(index).ok().flatten();
            let agrees = chains.is_none_or(|it| it.result_chain == header.applied.result_chain);
            (fits && agrees).then(|| Self { snapshot: Some(found.path()), index })
        });
        usable.max_by_key(|base| base.index).unwrap_or_default()
    }
}

/// A temporary directory. `new` removes the remains of a crash.
struct Scratch(PathBuf);

impl Scratch {
    fn new(dir: &Path) -> Result<Self> {
        let scratch = Self(dir.join("explain"));
        scratch.remove();
        let made = fs::create_dir(&scratch.0);
        made.map_err(|e| Error::unavailable(format!("{}: {e}", scratch.0.display())))?;
        Ok(scratch)
    }

    fn remove(&self) {
        if let Err(error) = if_exists(fs::remove_dir_all(&self.0)) {
            tracing::warn!(dir = %self.0.display(), %error, "removing the temporary state of an explanation failed");
        }
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        self.remove();
    }
}

/// A scratch copy of the state that entries are replayed into.
struct Replay {
    machine: Machine,
    tip: Tip,
    flusher: Flusher,
}

impl Replay {
    fn new(realm: &Realm, base: &Base, scratch: &Scratch) -> Result<Self> {
        let core = &realm.core;
        let path = scratch.0.join("state.redb");
        let store = match &base.snapshot {
            None => {
                let genesis = core.store.genesis();
                let writes = genesis_writes(&genesis)?;
                Store::create(&path, &genesis, writes).map_err(internal)?
            }
            Some(file) => {
                let broken = |error: &dyn std::fmt::Display| {
                    Error::invalid(format!("snapshot {}: {error}", file.display()))
                };
                let input = File::open(file).map_err(|e| broken(&e))?;
                let options = althing_state::Options::default();
                let store = snapshot::restore(&path, input, None, &options);
                let store = store.map_err(|e| broken(&e))?;
                if store.genesis() != core.store.genesis() {
                    return Err(broken(&"belongs to another realm"));
                }
                store
            }
        };
        let machine = Machine::new(core.id, Arc::new(OwnImages::new(realm)?), Vec::new())
            .with_contents(Arc::clone(&core.execution.contents) as _);
        Ok(Self { machine, tip: store.tip(), flusher: store.flusher() })
    }

    /// Runs the entries before `index`, and passes the grants of each to `ran`. Returns the entry at `index`.
    fn run_until(
        &mut self,
        realm: &Realm,
        handle: &Handle,
        index: u64,
        mut ran: impl FnMut(u64, Vec<Granted>),
    ) -> Result<LogEntry> {
        loop {
            // Only a shutdown ends the replay. A halted realm keeps its log, so the cause can be explained.
            if realm.core.intake.arrivals.load().is_none() {
                return Err(Error::unavailable("explain: the node is shutting down"));
            }
            let next = self.tip.applied().index + 1;
            let limit = PAGE_ENTRIES.min(index + 1 - next);
            let page = handle.block_on(realm.entries(next, limit, PAGE_BYTES))?;
            if page.first().map(|item| item.index) != Some(next) {
                return Err(Error::internal(format!("entry {next}: missing from the log")));
            }
            for item in page {
                if item.index == index {
                    return Ok(item);
                }
                ran(item.index, self.entry(&item)?);
            }
        }
    }

    /// Runs an entry, and checks its result against the recorded one. Returns the grants that the entry used.
    fn entry(&mut self, item: &LogEntry) -> Result<Vec<Granted>> {
        let applied = Applied { index: item.index, term: item.term, ..self.tip.applied().clone() };
        let Some(bytes) = &item.entry else {
            self.tip.set_applied(applied);
            return Ok(Vec::new());
        };
        let entry: v1::Entry = decode("entry", bytes).map_err(internal)?;
        let ran = self.machine.apply(self.tip.view(), at(item.index, &entry));
        let Ran { writes, result, timestamp_us, granted, .. } =
            ran.map_err(|error| cannot_run(item.index, &error))?;
        let result = result.encode_to_vec();
        if item.result.as_ref().is_some_and(|recorded| *recorded != result) {
            return Err(Error::internal(format!(
                "entry {index}: its result now differs from the result that this node recorded; \
                 `althing explain {index}` shows both",
                index = item.index
            )));
        }
        self.tip.merge(writes);
        self.tip.set_applied(Applied {
            timestamp_us,
            entry_chain: next_entry_chain(&applied.entry_chain, item.index, bytes),
            result_chain: next_result_chain(&applied.result_chain, item.index, &result),
            ..applied
        });
        if self.tip.freeze_due() {
            self.tip.freeze();
            self.flusher.flush().map_err(internal)?;
        }
        Ok(granted)
    }

    fn explain(&self, item: &LogEntry) -> Result<Option<Explained>> {
        let Some(bytes) = &item.entry else { return Ok(None) };
        let entry: v1::Entry = decode("entry", bytes).map_err(internal)?;
        let explained = self.machine.explain(self.tip.view(), at(item.index, &entry));
        explained.map(Some).map_err(|error| cannot_run(item.index, &error))
    }
}

/// Wraps an entry as verified: its signature was checked when first applied, and the log is checksummed.
fn at(index: u64, entry: &v1::Entry) -> EntryAt<'_> {
    EntryAt { index, entry, is_verified: true }
}

fn cannot_run(index: u64, halt: &Halt) -> Error {
    Error::unavailable(format!("entry {index}: cannot be run again: {halt}"))
}

/// Loads images into a separate engine, so that replays do not use up the apply thread's instance pool.
struct OwnImages {
    engine: Engine,
    blobs: Arc<Blobs>,
    ready: Mutex<HashMap<Hash, Arc<Image>>>,
}

impl OwnImages {
    fn new(realm: &Realm) -> Result<Self> {
        let core = &realm.core;
        let engine = &core.execution.images.engine;
        let options = EngineOptions {
            backend: engine.backend(),
            pooling: false,
            // Use the same memory reservation, so that cached native code can be reused.
            reservation: match engine.allocation() {
                Allocation::Full => Reservation::Full,
                Allocation::Small | Allocation::OnDemand => Reservation::Small,
            },
            instances_max: INSTANCES,
            cache_dir: Some(core.options.dir.join("cache")),
            ..EngineOptions::default()
        };
        let engine = Engine::new(&options).map_err(internal)?;
        Ok(Self { engine, blobs: Arc::clone(&core.blobs), ready: Mutex::default() })
    }
}

impl Images for OwnImages {
    fn component(&self, hash: &Hash) -> Result<Vec<u8>, Halt> {
        crate::images::component(&self.blobs, hash)
    }

    fn image(&self, hash: &Hash) -> Result<Result<Arc<Image>>, Halt> {
        let mut ready = self.ready.lock();
        if let Some(image) = ready.get(hash) {
            return Ok(Ok(Arc::clone(image)));
        }
        let bytes = self.blobs.get(hash).map_err(|e| Halt::new(format!("image {hash}: {e}")))?;
        let bytes = bytes.ok_or_else(|| {
            Halt::new(format!(
                "image {hash}: this node deleted it, because no program runs it any more; upload the \
                 component again, or name a snapshot of a later entry with --snapshot"
            ))
        })?;
        match self.engine.load(hash, &bytes) {
            Ok(image) => {
                let image = Arc::new(image);
                ready.insert(*hash, Arc::clone(&image));
                Ok(Ok(image))
            }
            Err(LoadError::Refused(error)) => Ok(Err(error)),
            Err(LoadError::Halt(halt)) => Err(halt.into()),
        }
    }
}
