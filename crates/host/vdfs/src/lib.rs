//! Presents every key and capsule as a tree entry with a UUID, type, metadata and sidecars.
//!
//! ```text
//!   PATH                              the content: a capsule, or plain bytes
//!   PATH/.vdfs/entry                  id, name, type, metadata and embedding, sealed
//!   PATH/.vdfs/id/UUID                repeats the id, so that deletions in the log include it
//!   PATH/.vdfs/sidecars/WRITER/NAME   a capsule
//!   PATH/.vdfs/words                  the words of its sidecar ocr.txt, sealed
//! ```
//!
//! Only the content key is required. Each change is a single `sys` transaction signed by the caller's key.
//!
//! Out of scope: running extensions, HTTP and chunks.

pub mod api;
mod drafts;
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
pub mod words;

pub use entry::{Entry, Metadata};
pub use events::{Event, EventType, changed_paths, events, owner};
pub use feature::Entries;
pub use fold::fold;
pub use operations::{Changed, EntryPage, Sidecar, Sidecars, Unread, operations};
pub use tree::Tree;

/// Size and count limits for tree entries.
pub mod limits {
    /// Maximum length of an entry name, type, namespace or sidecar name.
    pub const NAME_BYTES_MAX: usize = 255;
    /// Maximum size of an entry's JSON-encoded metadata.
    pub const METADATA_BYTES_MAX: usize = 64 << 10;
    /// Maximum name and metadata text indexed per entry. Entries with more must be read by every search.
    pub const INDEXED_TEXT_BYTES_MAX: usize = 1 << 10;
    /// Maximum size of the distinct words stored for one paper.
    pub const WORDS_BYTES_MAX: usize = 256 << 10;
    /// Maximum memory for the words of all papers. The words of further papers must be read by every search.
    pub const WORD_INDEX_BYTES_MAX: usize = 128 << 20;
    /// Maximum size of a sidecar from which words are taken.
    pub const TEXT_SIDECAR_BYTES_MAX: usize = 1 << 20;
    /// Maximum size of the text in a search for words.
    pub const SEARCH_TEXT_BYTES_MAX: usize = 1 << 10;
    /// Maximum sidecars per entry. The words of `ocr.txt` count as one.
    pub const SIDECARS_MAX: usize = althing_capsules::attached::KEYS_MAX - 2;
    /// Maximum entries and folders per page.
    pub const PAGE_ITEMS_MAX: usize = 1_000;
    /// A page ends once its entries have this many bytes as JSON.
    pub const PAGE_BYTES_MAX: usize = 1 << 20;
    /// A page ends after scanning this many keys.
    pub const PAGE_LOOKS_MAX: usize = 10_000;
    /// Maximum embeddings stored per transaction. Each needs two conditions and two writes.
    pub const EMBEDDINGS_AT_ONCE_MAX: usize = althing_protocol::limits::TXN_OPS_MAX / 2;
    /// Maximum results per semantic search.
    pub const SIMILAR_ENTRIES_MAX: usize = 100;
}
