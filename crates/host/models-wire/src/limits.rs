//! The limits that `althing-models` enforces.

use std::time::Duration;

/// Pixels of a picture. A4 at 1,000 dpi fits, and so does a photo of 108 megapixels.
pub const PICTURE_PIXELS_MAX: u64 = 128_000_000;
/// Lines of one page.
pub const PAGE_LINES_MAX: usize = 10_000;
/// XML files in one PDF.
pub const ATTACHMENTS_MAX: usize = 16;
/// Bytes of these files together.
pub const ATTACHMENTS_BYTES_MAX: usize = 8 << 20;
/// Memory of the worker.
pub const WORKER_BYTES_MAX: u64 = 2 << 30;
/// Processor time to open a file, or to interpret and draw one page of a PDF.
pub const DECODE_CPU_MAX: Duration = Duration::from_secs(30);
/// Processor time of the model for one page. A full page on a small board takes minutes.
pub const MODEL_CPU_MAX: Duration = Duration::from_secs(600);
/// Tokens that the embedding model reads of a text. Its makers trained it for no more.
pub const TOKENS_MAX: usize = 256;
