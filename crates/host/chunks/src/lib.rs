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
//!
//!   chunk      the stored format                   layout     which member keeps which part
//!   wire       messages between nodes              packed     compact maps, for indexes of millions of items
//! ```

mod arrivals;
mod ask;
mod bucket;
mod cache_dir;
pub mod chunk;
pub mod counters;
mod decoded;
mod disk;
mod disk_id;
mod exchange;
mod gather;
mod group_commit;
pub mod layout;
mod ledger;
pub mod limits;
mod local_chunks;
pub mod packed;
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
mod store;
pub mod tasks;
mod throttle;
pub mod wire;
mod workers;
mod write;

pub use ask::ANSWER_WAIT;
pub use bucket::BucketOptions;
pub use disk::{Disk, read_file};
pub use disk_id::{accept_disk, is_other_disk, is_top_of_disk, lacks_disk};
pub use exchange::PartRequest;
pub use ledger::{Held, Hold, Ledger, Witness};
pub use local_chunks::LocalChunks;
pub use part::Part;
pub use placement::Placement;
pub use placement::{KEEPS, LABEL, PASSES, SIZE_LABEL};
pub use read::STREAMED;
pub use read::{lost, within};
pub use refill::Refill;
pub use roots::Root;
pub use roots::Roots;
pub use spread::{Destination, Reclaim, Shortage};
pub use store::{Chunk, Options, Store};
pub use throttle::Throttle;
pub use write::Content;
