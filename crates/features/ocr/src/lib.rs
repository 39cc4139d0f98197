//! OCR: extracts text from pictures and PDFs, preserving the printed rows.
//!
//! Files are parsed in an `althing-models` worker process, never in the node.
//!
//! ```text
//!   operations/ ─> service ─> reader, queue, cache ─> worker/ ─> althing-models
//!                     └─> runner: this node, or a member that `elsewhere` finds
//!
//!   model: the pinned files    fetch: gets them for the command line    installed: in the realm
//! ```
//!
//! The `ai` crate reuses the models, cache, runner and workers. `media` reuses the runner and workers.
//!
//! Out of scope: receipts, extensions and tokens.

pub mod api;
mod cache;
pub mod elsewhere;
mod fetch;
mod installed;
pub mod limits;
pub mod model;
mod operations;
mod output;
mod queue;
mod reader;
mod runner;
mod service;
mod worker;

pub use api::{ListedModel, Models};
pub use cache::Cache;
pub use fetch::Origin;
pub use operations::operations;
pub use output::OcrOutput;
pub use reader::{OcrPages, OpenFile};
pub use runner::Runner;
pub use service::{Ocr, need};
pub use worker::{Keeper, Program, Turn};
