//! One node's part of the chunk store.

use crate::arrivals::Arrivals;
use crate::decoded::DecodedChunks;
use crate::gather::LocationHint;
use crate::pulse::Pulses;
use crate::{
    BucketOptions, Ledger, LocalChunks, Placement, Throttle,
    counters::Counters,
    disk_id, gather, is_other_disk,
    limits::PUTS_MAX,
    tasks::Tasks,
    wire::{Line, Request},
};
use althing_protocol::{Hash, Result};
use althing_realm::Realm;
use bytes::Bytes;
use parking_lot::Mutex;
use std::{collections::HashMap, path::PathBuf, sync::Arc};
use tokio::sync::Semaphore;

/// Approximate size of the batches that a put chunks, sends and flushes.
pub(crate) const BATCH_BYTES: usize = 4 << 20;
/// Maximum full batches in flight across all puts on a node.
pub(crate) const BATCHES_MAX: usize = 3;
/// Maximum concurrent requests from operations to other members.
const QUESTIONS_MAX: usize = 32;

/// Where a node stores its chunks.
pub struct Options {
    /// Absolute path of the directory for chunks and caches.
    pub dir: PathBuf,
    /// A bucket to store chunks in, instead of the local disk.
    pub bucket: Option<BucketOptions>,
    /// Minimum disk space that chunks and the cache must leave free.
    pub free_bytes_min: u64,
    /// Whether other members may run garbage collection while this one is offline.
    pub is_often_off: bool,
}

/// An encoded chunk and its hash.
#[derive(Clone)]
pub struct Chunk {
    /// The hash of the bytes.
    pub name: Hash,
    /// The stored form.
    pub bytes: Bytes,
}

impl Chunk {
    /// Hashes `bytes`.
    pub fn of(bytes: impl Into<Bytes>) -> Self {
        let bytes = bytes.into();
        Self { name: Hash::of(&bytes), bytes }
    }
}

/// Writes and reads chunks on the members of a realm.
pub struct Store {
    pub(crate) realm: Arc<Realm>,
    pub(crate) tasks: Tasks,
    /// This member's own parts.
    pub local_chunks: LocalChunks,
    /// The chunks that can be reused, or are held.
    pub ledger: Ledger,
    /// What the store has done since the node started.
    pub counters: Arc<Counters>,
    pub(crate) puts: Arc<Semaphore>,
    pub(crate) batches: Throttle,
    /// Limits the bytes in flight to each keeper.
    pub(crate) lanes: Mutex<HashMap<u64, Arc<Semaphore>>>,
    pub(crate) arrivals: Arrivals,
    pub(crate) decoded: DecodedChunks,
    /// Limits concurrent chunk fetches.
    pub(crate) fetches: Arc<Semaphore>,
    /// Limits concurrent requests from operations to other members.
    pub(crate) questions: Arc<Semaphore>,
    /// Location hint: the members that supplied the previous chunk.
    pub(crate) trail: LocationHint,
    /// Which members have failed to answer lately.
    pub pulses: Pulses,
}

impl Store {
    /// Opens the directory or bucket, and removes incomplete files.
    pub fn open(tasks: Tasks, options: &Options) -> Result<Self> {
        let realm = Arc::clone(&tasks.0.realm);
        let local_chunks = LocalChunks::open(options, &realm.id(), realm.me())?;
        local_chunks.disk.clear_scratch()?;
        // An empty folder may be an unmounted mount point, so defer assigning its id until the first write.
        let has_parts = ["chunks", "shards"].iter().any(|name| options.dir.join(name).exists());
        if (has_parts || is_other_disk(&options.dir))
            && let Err(error) = disk_id::claim(&options.dir)
        {
            tracing::warn!(%error, "this disk is not accepting chunks");
        }
        let ledger = match options.is_often_off {
            true => Ledger::often_off(realm.applied()),
            false => Ledger::default(),
        };
        Ok(Self {
            realm,
            tasks,
            local_chunks,
            ledger,
            counters: Arc::default(),
            puts: Arc::new(Semaphore::new(PUTS_MAX)),
            batches: Throttle::new(BATCHES_MAX),
            lanes: Mutex::default(),
            arrivals: Arrivals::default(),
            decoded: DecodedChunks::default(),
            fetches: Arc::new(Semaphore::new(gather::FETCHES_MAX)),
            questions: Arc::new(Semaphore::new(QUESTIONS_MAX)),
            trail: LocationHint::default(),
            pulses: Pulses::default(),
        })
    }

    /// Which members keep chunks now.
    pub fn placement(&self) -> Result<Placement> {
        Ok(Placement::of(&self.realm.members()?))
    }

    /// Returns the members that support capsules, or none if the realm has stopped.
    pub fn members(&self) -> Vec<u64> {
        self.placement().map(|placement| placement.members).unwrap_or_default()
    }

    /// Opens a connection to another member, and sends the request.
    pub async fn ask(&self, member: u64, request: &Request) -> Result<Line> {
        let mut line = Line::new(self.realm.pipe(member).await?, Arc::clone(&self.counters));
        line.say(request).await.map(|()| line)
    }
}
