//! Size, count and time limits for chunks.

use althing_protocol::{Error, Result, capsules::CAPSULE_BYTES_MAX};
use std::time::Duration;

/// Maximum uncompressed chunk size.
pub const CHUNK_BYTES_MAX: usize = 3 << 20;
/// Target number of copies per chunk.
pub const COPIES_MAX: usize = 3;
/// Maximum concurrent puts per node. Further puts wait.
pub const PUTS_MAX: usize = 64;
/// Inactivity timeout for transfers with clients and other nodes. Also the timeout for queued work.
pub const STALL_MAX: Duration = Duration::from_secs(60);
/// Maximum thumbnails and transform results in the cache. Each takes about 100 bytes of memory.
pub(crate) const CACHED_RESULTS_MAX: usize = 200_000;

/// Rejects sizes above [`CAPSULE_BYTES_MAX`].
pub fn check_size(bytes: u64) -> Result<()> {
    if bytes <= CAPSULE_BYTES_MAX {
        return Ok(());
    }
    let limit = CAPSULE_BYTES_MAX >> 40;
    Err(Error::invalid(format!("capsule: is larger than {limit} TiB; split the file")))
}
