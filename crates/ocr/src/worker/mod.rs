//! The child process that reads files: `keeper` and `process` run in the node, `serve` in the child.

mod confine;
mod keeper;
mod process;
mod serve;
mod wire;

pub(crate) use keeper::{File, Keeper};
pub use serve::serve_if_worker;
pub(crate) use wire::Request;

/// With this first argument, the node's executable is a worker.
const ARGUMENT: &str = "--ocr-worker";
