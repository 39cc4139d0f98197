//! Entries of the tree: each key and each capsule, with a UUID, a type, metadata and sidecars.
//!
//! ```text
//!   PATH                              the content: a capsule, or plain bytes
//!   PATH/.vdfs/entry                  id, name, type, metadata and embedding, sealed
//!   PATH/.vdfs/id/UUID                the id once more, so that the log tells it when the entry is deleted
//!   PATH/.vdfs/sidecars/WRITER/NAME   a capsule
//! ```
//!
//! Only the first key must exist. Each change is one transaction of `sys`, which the caller's key signs.
//!
//! Does not know: extensions as guests, HTTP, chunks.

pub mod api;
mod entry;
mod events;
mod feature;
mod fold;
mod ids;
mod mirror;
mod names;
mod operations;
pub mod similar;
mod tree;
mod walk;

pub use entry::{Entry, Metadata};
pub use events::{Event, EventType, changed_paths, events, owner};
pub use feature::Entries;
pub use fold::fold;
pub use operations::{Changed, EntryPage, Sidecar, Sidecars, Unread, operations};
pub use tree::Tree;
pub use walk::folder;

/// Limits of entries. Units come last.
pub mod limits {
    /// A name of an entry, a type, a namespace or a name of a sidecar, in bytes.
    pub const NAME_BYTES_MAX: usize = 255;
    /// All metadata of one entry as JSON, in bytes.
    pub const METADATA_BYTES_MAX: usize = 64 << 10;
    /// The name and the texts of metadata that the index keeps of one entry. Each search reads an entry that has more.
    pub const INDEXED_TEXT_BYTES_MAX: usize = 1 << 10;
    /// Sidecars of one entry.
    pub const SIDECARS_MAX: usize = althing_capsules::attached::KEYS_MAX - 2;
    /// Entries and folders on one page.
    pub const PAGE_ITEMS_MAX: usize = 1_000;
    /// A page ends once its entries have this many bytes as JSON.
    pub const PAGE_BYTES_MAX: usize = 1 << 20;
    /// A page ends after scanning this many keys.
    pub const PAGE_LOOKS_MAX: usize = 10_000;
    /// Entries that get their embeddings in one transaction. Each takes two conditions and two writes.
    pub const EMBEDDINGS_AT_ONCE_MAX: usize = althing_protocol::limits::TXN_OPS_MAX / 2;
    /// Results of one semantic search.
    pub const SIMILAR_ENTRIES_MAX: usize = 100;
}
