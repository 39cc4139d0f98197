//! Cache of transform results. Each result is written to a file that any number of readers can tail.
//!
//! The files are encrypted with an in-memory key, so the cache is empty after a restart.

use crate::{
    Body,
    chunk::{self, Packing},
    keys::{Keys, Secret},
    limits::CACHED_RESULTS_MAX,
    store::Disk,
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::blocking;
use althing_transforms::Encryption;
use bytes::Bytes;
use futures::{StreamExt, TryStreamExt, future, stream};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    fs::File,
    ops::Range,
    os::unix::fs::FileExt,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Instant,
};
use tempfile::TempPath;
use tokio::sync::watch;
use uuid::Uuid;

const PACKING: Packing = Packing::plainly(Encryption::Aes256Gcm);
/// Maximum number of ready output buffers to coalesce into one block.
const BLOCK_PIECES_MAX: usize = 16;
/// Minimum size charged per block, which bounds the number of blocks tracked in memory.
const BLOCK_COST_BYTES_MIN: u64 = 4 << 10;

pub(crate) struct Cache {
    disk: Arc<Disk>,
    keys: Keys,
    bytes_max: u64,
    /// Total size of all cached results, including evicted ones that are still being read.
    bytes: Arc<AtomicU64>,
    /// Cached results with their last access times.
    runs: Mutex<HashMap<Hash, (Instant, Arc<Run>)>>,
}

struct Run {
    /// The capsule that the result was first computed from.
    source: Uuid,
    file: OnceLock<TempPath>,
    progress: watch::Sender<Progress>,
    cost: AtomicU64,
    cache_bytes: Arc<AtomicU64>,
}

impl Drop for Run {
    fn drop(&mut self) {
        self.cache_bytes.fetch_sub(self.cost.load(Relaxed), Relaxed);
    }
}

#[derive(Default)]
struct Progress {
    blocks: Vec<Block>,
    end: Option<End>,
}

#[derive(Clone, Default)]
struct Block {
    in_result: Range<u64>,
    in_file: Range<u64>,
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
        let keys = Keys::of(Secret::random());
        Self { disk, keys, bytes_max, bytes: Arc::default(), runs: Mutex::default() }
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes.load(Relaxed)
    }

    /// Whether a result of this size may be cached. The limit stops one large result from evicting all others.
    pub(super) fn takes(&self, bytes: u64) -> bool {
        bytes < self.bytes_max / 2
    }

    /// Returns the cache entry for `result` and whether it was just created, in which case the caller must fill it.
    pub(super) fn open(self: &Arc<Self>, result: Hash, source: Uuid) -> (Entry, bool) {
        if self.runs.lock().len() >= CACHED_RESULTS_MAX {
            self.evict();
        }
        let mut runs = self.runs.lock();
        let known = runs.remove(&result).map(|(_, run)| run);
        let is_new = known.is_none();
        let run = known.unwrap_or_else(|| {
            let progress = watch::Sender::default();
            let cache_bytes = Arc::clone(&self.bytes);
            Arc::new(Run {
                source,
                file: OnceLock::new(),
                progress,
                cost: AtomicU64::new(0),
                cache_bytes,
            })
        });
        runs.insert(result, (Instant::now(), Arc::clone(&run)));
        (Entry { cache: Arc::clone(self), result, run }, is_new)
    }

    /// Evicts results whose source capsule matches `is_gone`. Blocks.
    pub(super) fn prune(&self, is_gone: impl Fn(Uuid) -> bool) {
        let sources: Vec<_> =
            self.runs.lock().iter().map(|(result, (_, run))| (*result, run.source)).collect();
        for (result, _) in sources.into_iter().filter(|(_, source)| is_gone(*source)) {
            // The file is deleted outside the lock.
            let _pruned = self.runs.lock().remove(&result);
        }
    }

    /// Evicts the least recently used idle result. Returns false if all are in use.
    fn evict(&self) -> bool {
        let mut runs = self.runs.lock();
        let idle = runs.iter().filter(|(_, (_, run))| Arc::strong_count(run) == 1);
        let oldest = idle.min_by_key(|(_, (used, _))| *used).map(|(result, _)| *result);
        let evicted = oldest.and_then(|result| runs.remove(&result));
        // The file is deleted outside the lock.
        drop(runs);
        evicted.is_some()
    }
}

#[derive(Clone)]
pub(super) struct Entry {
    cache: Arc<Cache>,
    result: Hash,
    run: Arc<Run>,
}

impl Entry {
    /// Writes `body` into the entry. Incomplete results are evicted.
    pub(super) async fn fill(self, body: Body) {
        let end = self.write(body).await.unwrap_or_else(End::Failed);
        if !matches!(end, End::Whole) {
            self.forget();
        }
        self.run.progress.send_modify(|progress| progress.end = Some(end));
    }

    fn forget(&self) {
        let mut runs = self.cache.runs.lock();
        if runs.get(&self.result).is_some_and(|(_, run)| Arc::ptr_eq(run, &self.run)) {
            runs.remove(&self.result);
        }
    }

    async fn write(&self, body: Body) -> Result<End> {
        let mut batches = body.ready_chunks(BLOCK_PIECES_MAX);
        while let Some(batch) = batches.next().await {
            let this = self.clone();
            let pieces = batch.into_iter().collect::<Result<Vec<Bytes>>>()?;
            if blocking(move || Ok(this.append(&pieces.concat()))).await?.is_none() {
                return Ok(End::Partial);
            }
        }
        Ok(End::Whole)
    }

    /// Appends a block to the cache file. Returns `None` if the cache or the disk rejects it. Blocks.
    fn append(&self, plain: &[u8]) -> Option<()> {
        let Self { cache, run, .. } = self;
        let stored = PACKING.pack(&cache.keys, plain).ok()?;
        let cost = BLOCK_COST_BYTES_MIN.max(stored.len() as u64);
        cache.bytes.fetch_add(cost, Relaxed);
        cache.takes(run.cost.fetch_add(cost, Relaxed) + cost).then_some(())?;
        while cache.bytes() > cache.bytes_max || cache.disk.check_room(cost).is_err() {
            cache.evict().then_some(())?;
        }
        if run.file.get().is_none() {
            run.file.set(cache.disk.temporary().ok()?.into_temp_path()).ok()?;
        }
        let last = run.progress.borrow().blocks.last().cloned().unwrap_or_default();
        let behind = |range: Range<u64>, bytes: &[u8]| range.end..range.end + bytes.len() as u64;
        let in_result = behind(last.in_result, plain);
        let in_file = behind(last.in_file, &stored);
        let file = File::options().write(true).open(run.file.get()?).ok()?;
        file.write_all_at(&stored, in_file.start).ok()?;
        run.progress.send_modify(|progress| progress.blocks.push(Block { in_result, in_file }));
        Some(())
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
        let this = self.clone();
        let block = self.block_at(range.start).await?;
        let Range { start, end } = block.in_result;
        let Ok(Some(plain)) = blocking(move || Ok(this.load(&block))).await else {
            self.forget();
            return Err(End::Partial);
        };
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

    /// Reads and decrypts a block. Returns `None` if the file is corrupt. Blocks.
    fn load(&self, Block { in_result, in_file }: &Block) -> Option<Bytes> {
        let mut stored = vec![0; (in_file.end - in_file.start) as usize];
        File::open(self.run.file.get()?).ok()?.read_exact_at(&mut stored, in_file.start).ok()?;
        chunk::unpack(&self.cache.keys, stored, in_result.end - in_result.start).ok()
    }
}
