//! The limits of OCR. None of them decides the outcome of an instruction.

use std::time::Duration;

/// Bytes of a picture or PDF.
pub const FILE_BYTES_MAX: usize = 64 << 20;
/// Bytes of a file that a node without models sends to another member, in one message.
pub const SENT_BYTES_MAX: usize = 15 << 20;
/// Pixels of a picture. A4 at 1,000 dpi fits, and so does a photo of 108 megapixels.
pub const PICTURE_PIXELS_MAX: u64 = 128_000_000;
/// Pages that one call reads.
pub const CALL_PAGES_MAX: u32 = 50;
/// Bytes of all pages and attachments of one call, as JSON.
pub const OUTPUT_BYTES_MAX: usize = 16 << 20;
/// Lines of one page.
pub const PAGE_LINES_MAX: usize = 10_000;
/// XML files in one PDF.
pub const ATTACHMENTS_MAX: usize = 16;
/// Bytes of these files together.
pub const ATTACHMENTS_BYTES_MAX: usize = 8 << 20;
/// Calls that run or wait on one node.
pub const QUEUE_CALLS_MAX: usize = 16;
/// Bytes of the files that these calls hold.
pub const QUEUE_BYTES_MAX: usize = 2 * FILE_BYTES_MAX;
/// Bytes of the results that a node keeps in memory.
pub const CACHE_BYTES_MAX: usize = 32 << 20;
/// Memory of the worker.
pub const WORKER_BYTES_MAX: u64 = 2 << 30;
/// Processor time to open a file, or to interpret and draw one page of a PDF.
pub const DECODE_CPU_MAX: Duration = Duration::from_secs(30);
/// Processor time of the model for one page. A full page on a small board takes minutes.
pub const MODEL_CPU_MAX: Duration = Duration::from_secs(600);
/// Time by the clock for one page. A busy machine gives the worker hardly any processor time.
pub const PAGE_WAIT_MAX: Duration = Duration::from_secs(1800);
/// After this time without work the worker ends, which frees its memory.
pub const WORKER_IDLE_MAX: Duration = Duration::from_secs(60);
