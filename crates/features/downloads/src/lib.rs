//! Addresses that open one file, or one ZIP, without a token. A player or a browser's download cannot send one.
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
//! Does not know: HTTP, tokens, chunks.

mod downloads;
mod names;
mod operations;
mod selections;
mod ticket;
mod zip;

pub use downloads::{Download, Downloads};
pub use operations::{DownloadAddress, operations};
pub use ticket::{ROOT, Ticket};

/// Limits of downloads. Units come last.
pub mod limits {
    /// How long an address accepts new requests. A response in progress may take longer.
    pub const ADDRESS_LIFE_US: u64 = 3_600 * 1_000_000;
    /// Chosen paths of one ZIP.
    pub const SELECTION_PATHS_MAX: usize = 10_000;
    /// The same in bytes.
    pub const SELECTION_BYTES_MAX: usize = 1 << 20;
    /// Selections that a node remembers.
    pub const SELECTIONS_MAX: usize = 32;
    /// Selections remembered per caller.
    pub const SELECTIONS_EACH_MAX: usize = 8;
    /// Files of one ZIP. Its table of contents comes last, and stays in memory until then.
    pub const ZIP_FILES_MAX: usize = 100_000;
    /// Files of all ZIPs that a node sends at once.
    pub const ZIP_FILES_AT_ONCE_MAX: usize = 2 * ZIP_FILES_MAX;
    /// For both limits, a file counts once per this many bytes of its path.
    pub const ZIP_PATH_BYTES: usize = 128;
}
