//! Tokenless URLs for a file or ZIP, since media players and browser downloads cannot send a token.
//!
//! ```text
//!   operations ─> ticket, sealed with the realm keys ─> /v1/downloads/TICKET/NAME
//!   request ─> `Downloads::ticket` ─> the caller's context ─> `Downloads::open` ─> a file, or zip/
//!
//!   selections   chosen paths, which are too long for an address
//!   names        names that are safe on each file system
//! ```
//!
//! A ticket identifies its caller and grants nothing by itself, so it works only while the caller's token and grants
//! do.
//!
//! Out of scope: HTTP, tokens and chunks.

mod downloads;
mod names;
mod operations;
mod selections;
mod ticket;
mod zip;

pub use downloads::{Download, Downloads};
pub use operations::{DownloadAddress, operations};
pub use ticket::{ROOT, Ticket};

/// Download limits.
pub mod limits {
    /// How long an address accepts new requests. A response in progress may take longer.
    pub const ADDRESS_LIFE_US: u64 = 3_600 * 1_000_000;
    /// Maximum number of paths selected for one ZIP.
    pub const SELECTION_PATHS_MAX: usize = 10_000;
    /// Maximum total size of the paths selected for one ZIP.
    pub const SELECTION_BYTES_MAX: usize = 1 << 20;
    /// Maximum cached selections per node.
    pub const SELECTIONS_MAX: usize = 32;
    /// Maximum cached selections per caller.
    pub const SELECTIONS_EACH_MAX: usize = 8;
    /// Maximum files per ZIP, since the central directory is held in memory until the end.
    pub const ZIP_FILES_MAX: usize = 100_000;
    /// Maximum total files across a node's concurrent ZIP downloads.
    pub const ZIP_FILES_AT_ONCE_MAX: usize = 2 * ZIP_FILES_MAX;
    /// A file counts towards the ZIP file limits once per this many bytes of its path.
    pub const ZIP_PATH_BYTES: usize = 128;
}
