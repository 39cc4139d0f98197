//! OCR: the text of pictures and PDFs, in rows as printed.
//!
//! The node never parses a file. A worker does, which is a process of the program `althing-models`.
//!
//! ```text
//!   operations/ ─> service ─> reader, queue, cache ─> worker/ ─> althing-models
//!                     └─> runner: this node, or a member that `elsewhere` finds
//!
//!   model: the pinned files    fetch: gets them for the command line    installed: in the realm
//! ```
//!
//! The crate `ai` shares the models, the cache, the runner and the workers. `media` shares the last two.
//!
//! Does not know: receipts, extensions, tokens.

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
pub use reader::OcrPages;
pub use runner::Runner;
pub use service::Ocr;
pub use worker::{Keeper, Program, Turn};
