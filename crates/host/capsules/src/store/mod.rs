//! The distributed chunk store. Paths and grants are handled by higher layers.
//!
//! ```text
//!   write      bytes -> chunks                     read       chunks -> bytes, with `reader`
//!   spread     chunks -> parts on members          gather     parts on members -> a chunk
//!   part       a copy or a shard of a chunk        shard      erasure coding
//!   exchange   transfers between nodes             rebuild    recreates missing parts
//!   pulse      member responsiveness               room       free space checks
//!   placement  the keepers                         ledger     fingerprints for dedupe, and holds
//!   local_chunks  local storage: disk or bucket
//!   group_commit  batches small concurrent writes
//!   roots      chunks pinned by a backup           cache_dir  cached files, which yield to chunks
//!   ask        queries to members                  throttle   bulk work yields to the log
//!   workers    CPU pool for puts                   disk_id    detects an unmounted disk
//!   arrivals   parts on their way here             decoded    chunks that are being read in ranges
//! ```

mod arrivals;
mod ask;
mod bucket;
mod cache_dir;
mod decoded;
mod disk;
mod disk_id;
mod exchange;
mod gather;
mod group_commit;
mod ledger;
mod local_chunks;
mod part;
mod placement;
mod pulse;
mod read;
mod reader;
mod rebuild;
mod refill;
mod room;
mod roots;
mod shard;
mod spread;
mod throttle;
mod workers;
mod write;

pub(crate) use ask::ANSWER_WAIT;
pub use bucket::BucketOptions;
pub(crate) use disk::{Disk, failed, read_file, write_whole};
pub use disk_id::{accept_disk, is_other_disk, is_top_of_disk, lacks_disk};
pub(crate) use exchange::PartRequest;
pub(crate) use ledger::{Held, Hold, Ledger, Witness};
pub(crate) use local_chunks::LocalChunks;
pub(crate) use part::Part;
pub(crate) use placement::Placement;
pub use placement::{KEEPS, LABEL, PASSES, SIZE_LABEL};
pub use read::STREAMED;
pub(crate) use read::{lost, within};
pub use refill::Refill;
pub use roots::Root;
pub(crate) use roots::Roots;
pub(crate) use spread::{Destination, Reclaim, Shortage};
pub(crate) use throttle::Throttle;
pub use write::Content;

use crate::{
    Options,
    counters::Counters,
    limits::PUTS_MAX,
    tasks::Tasks,
    wire::{Line, Request},
};
use althing_protocol::{Hash, Result};
use althing_realm::Realm;
use arrivals::Arrivals;
use bytes::Bytes;
use decoded::DecodedChunks;
use gather::LocationHint;
use parking_lot::Mutex;
use part::PART_BYTES_MAX;
use pulse::Pulses;
use std::{collections::HashMap, sync::Arc};
use tokio::sync::Semaphore;

/// Approximate size of the batches that a put chunks, sends and flushes.
const BATCH_BYTES: usize = 4 << 20;
/// Maximum full batches in flight across all puts on a node.
const BATCHES_MAX: usize = 3;
/// Maximum concurrent requests from operations to other members.
const QUESTIONS_MAX: usize = 32;

/// An encoded chunk and its hash.
#[derive(Clone)]
pub(crate) struct Chunk {
    pub(crate) name: Hash,
    pub(crate) bytes: Bytes,
}

impl Chunk {
    pub(crate) fn of(bytes: impl Into<Bytes>) -> Self {
        let bytes = bytes.into();
        Self { name: Hash::of(&bytes), bytes }
    }
}

pub(crate) struct Store {
    realm: Arc<Realm>,
    tasks: Tasks,
    pub(crate) local_chunks: LocalChunks,
    pub(crate) ledger: Ledger,
    pub(crate) counters: Arc<Counters>,
    puts: Arc<Semaphore>,
    batches: Throttle,
    /// Limits the bytes in flight to each keeper.
    lanes: Mutex<HashMap<u64, Arc<Semaphore>>>,
    arrivals: Arrivals,
    decoded: DecodedChunks,
    /// Limits concurrent chunk fetches.
    fetches: Arc<Semaphore>,
    /// Limits concurrent requests from operations to other members.
    questions: Arc<Semaphore>,
    /// Location hint: the members that supplied the previous chunk.
    trail: LocationHint,
    pub(crate) pulses: Pulses,
}

impl Store {
    pub(crate) fn open(tasks: Tasks, options: &Options) -> Result<Self> {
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

    pub(crate) fn placement(&self) -> Result<Placement> {
        Ok(Placement::of(&self.realm.members()?))
    }

    /// Returns the members that support capsules, or none if the realm has stopped.
    pub(crate) fn members(&self) -> Vec<u64> {
        self.placement().map(|placement| placement.members).unwrap_or_default()
    }

    /// Opens a connection to another member, and sends the request.
    pub(crate) async fn ask(&self, member: u64, request: &Request) -> Result<Line> {
        let mut line = Line::new(self.realm.pipe(member).await?, Arc::clone(&self.counters));
        line.say(request).await.map(|()| line)
    }
}
