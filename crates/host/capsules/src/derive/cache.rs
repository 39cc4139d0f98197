//! Cache of transform results and products. Each result is written to a file that any number of readers can tail.
//!
//! The files are encrypted with the realm keys. A finished one moves to the disk's cache directory, where it survives
//! restarts.

use super::blocks::{Block, BlockFile};
use crate::{Body, Found};
use althing_chunks::Disk;
use althing_keys::Keys;
use althing_protocol::{Error, Hash, Result};
use althing_realm::blocking;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, future, stream};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    fs::File,
    ops::Range,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};
use tempfile::TempPath;
use tokio::sync::watch;
use uuid::Uuid;

/// Maximum number of ready output buffers to coalesce into one block.
const BLOCK_PIECES_MAX: usize = 16;
/// Minimum size charged per block, which bounds the number of blocks tracked in memory.
const BLOCK_COST_BYTES_MIN: u64 = 4 << 10;

/// Whether a node's cache can take another result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CacheRoom {
    /// The result fits beside the others.
    Free,
    /// The result would evict others.
    AfterEviction,
    /// The cache is too small, or its disk is full or missing.
    None,
}

pub(crate) struct Cache {
    disk: Arc<Disk>,
    bytes_max: u64,
    /// Total size of the files that are not in the cache directory yet.
    unfinished_bytes: Arc<AtomicU64>,
    /// The results that are being opened or written.
    runs: Mutex<HashMap<Hash, Arc<Run>>>,
}

struct Run {
    /// The capsule that the result is computed from.
    source: Uuid,
    keys: Arc<Keys>,
    file: OnceLock<BlockFile>,
    /// The file's path until it is finished.
    temporary: Mutex<Option<TempPath>>,
    progress: watch::Sender<Progress>,
    /// This run's share of `unfinished_bytes`.
    cost: AtomicU64,
    unfinished_bytes: Arc<AtomicU64>,
}

impl Run {
    fn release_cost(&self) {
        self.unfinished_bytes.fetch_sub(self.cost.swap(0, Relaxed), Relaxed);
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.release_cost();
    }
}

#[derive(Default)]
struct Progress {
    blocks: Vec<Block>,
    end: Option<End>,
}

#[derive(Clone)]
enum End {
    Whole,
    Failed(Error),
    /// The cache ran out of space before the result was complete.
    Partial,
}

impl Cache {
    pub(super) fn new(disk: Arc<Disk>, bytes_max: u64) -> Self {
        Self { disk, bytes_max, unfinished_bytes: Arc::default(), runs: Mutex::default() }
    }

    /// Returns the space in use. Blocks.
    pub(crate) fn bytes(&self) -> u64 {
        self.disk.cache.bytes() + self.unfinished_bytes.load(Relaxed)
    }

    /// Whether a result of this size may be cached. The limit stops one large result from evicting all others.
    pub(super) fn takes(&self, bytes: u64) -> bool {
        bytes < self.bytes_max / 2
    }

    /// Returns the room for a result of this size. Blocks.
    pub(super) fn room(&self, bytes: u64) -> CacheRoom {
        let capacity = self.bytes_max.min(self.disk.room_bytes().unwrap_or(0));
        if !self.takes(bytes) || bytes > capacity {
            CacheRoom::None
        } else if self.bytes() + bytes > capacity || self.disk.cache.is_full() {
            CacheRoom::AfterEviction
        } else {
            CacheRoom::Free
        }
    }

    /// Whether `result` is stored. Blocks.
    pub(super) fn contains(&self, result: &Hash) -> bool {
        self.disk.cache.contains(result)
    }

    /// Returns the entry for `result` and whether it was just created, in which case the caller must
    /// [restore](Entry::restore) or [fill](Entry::fill) it.
    pub(super) fn open(self: &Arc<Self>, result: Hash, source: &Found) -> (Entry, bool) {
        let mut runs = self.runs.lock();
        let is_new = !runs.contains_key(&result);
        let run = runs.entry(result).or_insert_with(|| {
            Arc::new(Run {
                source: source.record.details.id,
                keys: Arc::clone(&source.keys),
                file: OnceLock::new(),
                temporary: Mutex::default(),
                progress: watch::Sender::default(),
                cost: AtomicU64::new(0),
                unfinished_bytes: Arc::clone(&self.unfinished_bytes),
            })
        });
        (Entry { cache: Arc::clone(self), result, run: Arc::clone(run) }, is_new)
    }

    /// Deletes the results whose source capsule matches `is_gone`, including unfinished ones. Blocks.
    pub(super) fn prune(&self, is_gone: impl Fn(Uuid) -> bool) {
        let runs: Vec<_> = self.runs.lock().values().cloned().collect();
        for run in runs.iter().filter(|run| is_gone(run.source)) {
            *run.temporary.lock() = None;
        }
        self.disk.cache.prune(is_gone);
    }

    /// Evicts results until the cache is within its limit. Returns false if too many are in use. Blocks.
    pub(super) fn trim(&self) -> bool {
        self.disk.cache.evict(self.bytes().saturating_sub(self.bytes_max))
    }
}

#[derive(Clone)]
pub(super) struct Entry {
    cache: Arc<Cache>,
    result: Hash,
    run: Arc<Run>,
}

impl Entry {
    /// Completes the entry from its stored file. Returns false if that is missing or corrupt.
    pub(super) async fn restore(&self) -> bool {
        let restored = self.on_disk(|this| {
            let file = this.block_file(this.cache.disk.cache.open(&this.result)?);
            let blocks = file.read_table()?;
            this.run.file.set(file).ok()?;
            this.run.progress.send_modify(|progress| progress.blocks = blocks);
            this.end(End::Whole);
            Some(())
        });
        restored.await.is_some()
    }

    /// Writes `body` into the entry. Only a complete result is stored.
    pub(super) async fn fill(&self, body: Body) {
        self.end(self.write(body).await.unwrap_or_else(End::Failed));
    }

    fn end(&self, end: End) {
        self.cache.runs.lock().remove(&self.result);
        self.run.progress.send_modify(|progress| progress.end = Some(end));
    }

    async fn write(&self, body: Body) -> Result<End> {
        let mut batches = body.ready_chunks(BLOCK_PIECES_MAX);
        while let Some(batch) = batches.next().await {
            let pieces = batch.into_iter().collect::<Result<Vec<Bytes>>>()?;
            if self.on_disk(move |this| this.append(&pieces.concat())).await.is_none() {
                return Ok(End::Partial);
            }
        }
        // The current readers have the whole result even if it cannot be stored.
        self.on_disk(Self::store).await;
        Ok(End::Whole)
    }

    /// Appends a block to the file. Returns `None` if the cache or the disk rejects it. Blocks.
    fn append(&self, plain: &[u8]) -> Option<()> {
        let Self { cache, run, .. } = self;
        let block = Block::after(&run.progress.borrow().blocks, plain.len().try_into().ok()?);
        let cost = BLOCK_COST_BYTES_MIN.max(block.stored_bytes());
        cache.unfinished_bytes.fetch_add(cost, Relaxed);
        let total_cost = run.cost.fetch_add(cost, Relaxed) + cost;
        if !(cache.takes(total_cost) && cache.trim() && cache.disk.check_room(cost).is_ok()) {
            return None;
        }
        if run.file.get().is_none() {
            let (file, path) = cache.disk.temporary().ok()?.into_parts();
            *run.temporary.lock() = Some(path);
            run.file.set(self.block_file(Arc::new(file))).ok()?;
        }
        run.file.get()?.write_block(&block, plain)?;
        run.progress.send_modify(|progress| progress.blocks.push(block));
        Some(())
    }

    /// Moves the finished file to the cache directory. Blocks.
    fn store(&self) -> Option<()> {
        let Self { cache, run, result } = self;
        if run.file.get().is_none() {
            self.append(&[])?;
        }
        // A later mount would hide the file from gc.
        let file = run.file.get().filter(|_| cache.disk.is_mounted())?;
        file.write_table(&run.progress.borrow().blocks)?;
        // Hold the lock during the move, so that `prune` finds the file in one place or the other.
        let mut temporary = run.temporary.lock();
        run.release_cost();
        cache.disk.cache.insert(*result, run.source, &file.file, temporary.take()?).ok()?;
        cache.trim();
        Some(())
    }

    fn block_file(&self, file: Arc<File>) -> BlockFile {
        BlockFile { file, keys: Arc::clone(&self.run.keys), key: self.result }
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Option<T> + Send + 'static,
    ) -> Option<T> {
        let this = self.clone();
        blocking(move || Ok(work(&this))).await.ok()?
    }

    /// Streams `range` while the result is being written. Falls back to `compute` for uncached bytes.
    pub(super) fn read(
        self,
        range: Range<u64>,
        compute: impl FnOnce(Range<u64>) -> Body + Send + 'static,
    ) -> Body {
        let parts = stream::try_unfold(Some((self, range, compute)), |state| async move {
            let Some((entry, range, compute)) = state else { return Ok(None) };
            match entry.piece(&range).await {
                Ok(piece) => {
                    let rest = range.start + piece.len() as u64..range.end;
                    let body = stream::once(future::ok(piece)).boxed();
                    Ok(Some((body, Some((entry, rest, compute)))))
                }
                Err(End::Whole) => Ok(None),
                Err(End::Failed(error)) => Err(error),
                Err(End::Partial) => Ok(Some((compute(range), None))),
            }
        });
        parts.try_flatten().boxed()
    }

    /// Reads the first available bytes of `range`, or returns how the result ended.
    async fn piece(&self, range: &Range<u64>) -> Result<Bytes, End> {
        if range.is_empty() {
            return Err(End::Whole);
        }
        let block = self.block_at(range.start).await?;
        let Range { start, end } = block.in_result;
        let plain = self.on_disk(move |this| this.load(&block)).await.ok_or(End::Partial)?;
        Ok(plain.slice((range.start - start) as usize..(range.end.min(end) - start) as usize))
    }

    async fn block_at(&self, offset: u64) -> Result<Block, End> {
        let find = |progress: &Progress| {
            let at = progress.blocks.partition_point(|block| block.in_result.end <= offset);
            progress.blocks.get(at).cloned().map(Ok).or_else(|| progress.end.clone().map(Err))
        };
        let mut progress = self.run.progress.subscribe();
        let progress = progress.wait_for(|progress| find(progress).is_some()).await;
        progress.ok().and_then(|progress| find(&progress)).unwrap_or(Err(End::Partial))
    }

    /// Reads and decrypts a block. If it is corrupt, deletes the file and returns `None`. Blocks.
    fn load(&self, block: &Block) -> Option<Bytes> {
        let plain = self.run.file.get()?.read_block(block);
        if plain.is_none() {
            self.cache.disk.cache.remove(&self.result);
        }
        plain
    }
}
