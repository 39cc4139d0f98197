//! OCR limits. None of them affects instruction outcomes.

pub use althing_models_wire::limits::*;
use std::time::Duration;

/// Maximum size of a picture or PDF.
pub const FILE_BYTES_MAX: usize = 64 << 20;
/// Maximum size of a file forwarded to another member by a node without models. It must fit in one message.
pub const SENT_BYTES_MAX: usize = 15 << 20;
/// Maximum pages per call.
pub const CALL_PAGES_MAX: u32 = 50;
/// Maximum JSON size of all pages and attachments in one call.
pub const OUTPUT_BYTES_MAX: usize = 16 << 20;
/// Maximum number of running and queued calls per node.
pub const QUEUE_CALLS_MAX: usize = 16;
/// Maximum total file size across running and queued calls.
pub const QUEUE_BYTES_MAX: usize = 2 * FILE_BYTES_MAX;
/// Capacity of a node's in-memory result cache.
pub const CACHE_BYTES_MAX: usize = 32 << 20;
/// The wall-clock limit for one page. A busy machine gives the worker very little CPU time.
pub const PAGE_WAIT_MAX: Duration = Duration::from_secs(1800);
/// Reading a page is given up once the machine has less free memory than this.
pub const FREE_MEMORY_BYTES_MIN: u64 = 32 << 20;
