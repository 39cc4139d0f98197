//! Size, count and time limits for capsules.

use std::time::Duration;

pub use althing_chunks::limits::{CHUNK_BYTES_MAX, STALL_MAX};
pub use althing_protocol::capsules::CAPSULE_BYTES_MAX;

/// Maximum path length.
pub const PATH_BYTES_MAX: usize = 2 << 10;
/// Maximum content type length.
pub(crate) const TYPE_BYTES_MAX: usize = 256;
/// Maximum total size of a capsule's metadata names and values.
pub const METADATA_BYTES_MAX: usize = 8 << 10;
/// Number of copies per chunk when disk space is low.
pub(crate) const COPIES_MIN: usize = 2;
/// Maximum capsules and folders per listing page.
pub const PAGE_ITEMS_MAX: usize = 1_000;
/// Maximum resumable uploads per node. Each counts as a put.
pub const UPLOADS_MAX: usize = 32;
/// Uploads per caller. Beyond this, `action:capsule.append.v1` rejects new ones.
pub const UPLOADS_EACH_MAX: usize = 8;
/// Maximum size of an upload to the scratch path.
pub const SCRATCH_BYTES_MAX: u64 = 64 << 20;
/// Maximum transactions per node awaiting a client's signature.
pub(crate) const UNSIGNED_MAX: usize = 1_024;
/// A node discards an upload or unsigned transaction that has been idle for this long.
pub const IDLE_MAX: Duration = Duration::from_secs(30 * 60);
/// Versions in the trash, excluding those kept by snapshots or versioning. Beyond this, the oldest are deleted.
pub(crate) const TRASH_VERSIONS_MAX: usize = 1_000_000;
/// Maximum number of manual folder snapshots. The same limit applies separately to scheduled ones.
pub(crate) const SNAPSHOTS_MAX: usize = 1_000;
/// Maximum files and folders selected for one share link.
pub(crate) const LINK_PATHS_MAX: usize = 200;
/// Maximum size of a link's record. A new link may use a quarter, and a full one follows no further moves.
pub(crate) const LINK_BYTES_MAX: usize = 512 << 10;
/// Maximum unexpired links per creator.
pub(crate) const LINKS_EACH_MAX: usize = 200;
/// Maximum camera folders in a realm.
pub(crate) const CAMERA_FOLDERS_MAX: usize = 100;
/// Maximum paths in a response that lists damaged files or a capsule's paths.
pub const PATHS_SHOWN_MAX: usize = 100;
