//! The limits of OCR. None of them decides the outcome of an instruction.

pub use althing_models_wire::limits::*;
use std::time::Duration;

/// Bytes of a picture or PDF.
pub const FILE_BYTES_MAX: usize = 64 << 20;
/// Bytes of a file that a node without models sends to another member, in one message.
pub const SENT_BYTES_MAX: usize = 15 << 20;
/// Pages that one call reads.
pub const CALL_PAGES_MAX: u32 = 50;
/// Bytes of all pages and attachments of one call, as JSON.
pub const OUTPUT_BYTES_MAX: usize = 16 << 20;
/// Calls that run or wait on one node.
pub const QUEUE_CALLS_MAX: usize = 16;
/// Bytes of the files that these calls hold.
pub const QUEUE_BYTES_MAX: usize = 2 * FILE_BYTES_MAX;
/// Bytes of the results that a node keeps in memory.
pub const CACHE_BYTES_MAX: usize = 32 << 20;
/// The wall-clock limit for one page. A busy machine gives the worker very little CPU time.
pub const PAGE_WAIT_MAX: Duration = Duration::from_secs(1800);
