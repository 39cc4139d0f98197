//! OCR: the text of pictures and PDFs, in rows as printed.
//!
//! Files are untrusted, and decoders can panic, loop or take all memory. So the node never parses a
//! file. A child process does, the worker.
//!
//! ```text
//!   node:    operations/ ─> service ─> reader: queue, cache ─> worker/keeper
//!                                                                   | pipes: worker/wire
//!   worker:  layout: rows <─ pdf/ or pixels/ <─ document <─ worker/serve
//!
//!   model: the pinned files    fetch: gets them for the command line    installed: in the realm
//!   elsewhere: the members that run a model, for a node that does not
//! ```
//!
//! The crate `ai` shares the models, the cache and `elsewhere`.
//!
//! Does not know: receipts, extensions, tokens.

mod cache;
mod document;
pub mod elsewhere;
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
mod service;
mod worker;

pub use cache::Cache;
pub use fetch::Origin;
pub use operations::{ListedModel, Models, operations};
pub use output::{OcrAttachment, OcrBox, OcrLine, OcrOutput, OcrPage, OcrSource};
pub use reader::OcrPages;
pub use service::Ocr;
pub use worker::serve_if_worker;
