//! Files named after the BLAKE3 hash of their bytes.
//!
//! ```text
//! DIR/format               "althing blobs 1"
//! DIR/whole/ab/abcd...     a blob: whole, verified, flushed before it got this name
//! DIR/partial/abcd....SIZE an upload that is not finished; its length is what was received
//! DIR/damaged/abcd...      a blob that no longer matches its hash, kept for inspection
//! ```
//!
//! A blob is flushed, then renamed into `whole`, and then its directory is flushed, so a crash leaves either a complete
//! blob or none. Partial uploads are not flushed: the final hash check catches any crash damage. Every read verifies
//! the hash. There is no async runtime: callers choose the thread.

mod dir;
mod error;
mod owners;
mod receive;
mod store;

pub use error::BlobError;
use error::Result;
pub use owners::Owner;
pub use receive::{Chunk, PARTIAL_IDLE_MAX, PARTIALS_MAX, PARTIALS_RESERVED, Received};
pub use store::Blobs;
