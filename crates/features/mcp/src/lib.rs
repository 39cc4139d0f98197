//! Exposes operations to assistants as Model Context Protocol tools.
//!
//! ```text
//!   stdio, /mcp ─> server ─> `Node::call` ─> query:mcp.tools.v1, then the tool's operation
//!
//!   operations   lists a caller's tools, and updates the selection
//!   names        `kv_get` for `query:kv.get.v1`
//!   picks        the tools that the owner has enabled
//!   reach        whether a caller's grants allow an operation
//! ```
//!
//! The server only calls operations, so both transports offer the same tools and keep no state.
//!
//! Out of scope: other operations, listeners and tokens.

pub mod api;
mod names;
mod operations;
mod picks;
mod reach;
mod server;

pub use operations::{Listed, operations};
pub use picks::Picks;
pub use server::{Node, Server};
