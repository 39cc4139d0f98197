//! Limits of capsules. Units come last.

use althing_protocol::{Error, Result};
use std::time::Duration;

pub use althing_protocol::capsules::CAPSULE_BYTES_MAX;

/// A path, in bytes.
pub const PATH_BYTES_MAX: usize = 2 << 10;
/// The type of a capsule, in bytes.
pub(crate) const TYPE_BYTES_MAX: usize = 256;
/// Names and values of a capsule's metadata, in bytes.
pub const METADATA_BYTES_MAX: usize = 8 << 10;
/// A chunk before compression, in bytes.
pub const CHUNK_BYTES_MAX: usize = 3 << 20;
/// Copies of a chunk in the realm.
pub(crate) const COPIES_MAX: usize = 3;
/// Copies of a chunk where room is short.
pub(crate) const COPIES_MIN: usize = 2;
/// Capsules and folders on one page of a list.
pub const PAGE_ITEMS_MAX: usize = 1_000;
/// Concurrent puts on a node. Further puts wait.
pub(crate) const PUTS_MAX: usize = 64;
/// Uploads that can be resumed on a node. Each counts as a put.
pub const UPLOADS_MAX: usize = 32;
/// Uploads per caller. Beyond this, `action:capsule.append.v1` rejects new ones.
pub const UPLOADS_EACH_MAX: usize = 8;
/// An upload for the scratch path, in bytes.
pub const SCRATCH_BYTES_MAX: u64 = 64 << 20;
/// Transactions that wait for a client's signature on a node.
pub(crate) const UNSIGNED_MAX: usize = 1_024;
/// A node discards an upload or unsigned transaction that has been idle for this long.
pub const IDLE_MAX: Duration = Duration::from_secs(30 * 60);
/// A client or another node must send or accept the next bytes within this time. Also the timeout for queued work.
pub const STALL_MAX: Duration = Duration::from_secs(60);
pub(crate) const CACHED_RESULTS_MAX: usize = 16_384;
/// Versions in the trash, excluding those kept by snapshots or versioning. Beyond this, the oldest are deleted.
pub(crate) const TRASH_VERSIONS_MAX: usize = 1_000_000;
/// Manual folder snapshots. Scheduled snapshots have a separate total limit of the same size.
pub(crate) const SNAPSHOTS_MAX: usize = 1_000;
/// Chosen files and folders of one shared link. Each takes a grant.
pub(crate) const LINK_PATHS_MAX: usize = 200;
/// Paths that one answer names as damaged, or as the paths of one capsule.
pub const PATHS_SHOWN_MAX: usize = 100;

/// Refuses more than [`CAPSULE_BYTES_MAX`].
pub(crate) fn check_size(bytes: u64) -> Result<()> {
    if bytes <= CAPSULE_BYTES_MAX {
        return Ok(());
    }
    let limit = CAPSULE_BYTES_MAX >> 40;
    Err(Error::invalid(format!("capsule: is larger than {limit} TiB; split the file")))
}
