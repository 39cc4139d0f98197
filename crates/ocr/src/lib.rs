//! OCR: the text of pictures and PDFs, in rows as printed.
//!
//! Files are untrusted, and decoders can panic, loop or take all memory. So the node never parses a
//! file. A child process does, the worker.
//!
//! ```text
//!   node:    operations/ ─> reader: queue, cache ─> worker/keeper
//!                                                        | pipes: worker/wire
//!   worker:  layout: rows <─ pdf/ or pixels/ <─ document <─ worker/serve
//!
//!   model: the pinned files    fetch: gets them for the command line    installed: in the realm
//! ```
//!
//! Does not know: receipts, extensions, tokens.

mod cache;
mod document;
mod fetch;
mod geometry;
mod installed;
mod layout;
pub mod limits;
pub mod model;
mod operations;
mod output;
mod pdf;
mod pixels;
mod queue;
mod reader;
mod worker;

pub use fetch::Origin;
pub use operations::{ListedModel, Models, operations};
pub use output::{OcrAttachment, OcrBox, OcrLine, OcrOutput, OcrPage, OcrSource};
pub use reader::OcrPages;
pub use worker::serve_if_worker;
