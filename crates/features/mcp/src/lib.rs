//! Offers operations to assistants, as tools of the Model Context Protocol.
//!
//! ```text
//!   stdio, /mcp ─> server ─> `Node::call` ─> query:mcp.tools.v1, then the tool's operation
//!
//!   operations   the tools of one caller, and the owner's change of the picks
//!   names        `kv_get` for `query:kv.get.v1`
//!   picks        the tools that the realm offers at all
//!   reach        whether a caller's grants reach an operation
//! ```
//!
//! The server only calls operations, so both transports offer the same tools and keep no state.
//!
//! Does not know: any other operation, listeners, tokens.

pub mod api;
mod names;
mod operations;
mod picks;
mod reach;
mod server;

pub use operations::{Listed, operations};
pub use picks::Picks;
pub use server::{Node, Server};
