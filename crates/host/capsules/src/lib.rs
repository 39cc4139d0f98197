//! Capsules: files of any size in the realm's one tree of paths.
//!
//! The log carries only a sealed record for each capsule. The bytes are chunks, which go from node to node.
//!
//! ```text
//!   put:  body ─> on-write transforms ─> store ─> record, sealed ─> change, signed by the caller's key
//!   get:  record ─> store ─> derive: on-read transforms, cache ─> body
//!
//!   put, uploads, copy, change    writes          get, list             reads
//!   rule, pin                     policies        keys, secrets         the realm keys
//!   record, chunk                 stored bytes    wire, serve           messages between nodes
//!   records/                      the records in the state, and their catalog
//!   store/                        chunks          care/                 repair, moves, scrub, gc
//!   trash/                        deleted and replaced versions, snapshots of folders
//!   share/                        links for guests, and reads without positions
//!   decide/                       placement programs
//!   contents/                     the bytes that contracts read and write
//!   attached                      sidecars        kept                  capsules of other features
//!   notes                         S3 metadata     lossy                 marks of copies that lost bytes
//!   backup, archived              into a backup, and out of it
//! ```
//!
//! Does not know: HTTP, S3 as a server, tokens, WebAssembly.

mod access;
pub mod api;
mod archived;
pub mod attached;
pub mod backup;
mod capsules;
mod care;
mod change;
mod chunk;
mod contents;
mod copy;
mod counters;
mod decide;
mod derive;
mod get;
pub mod json;
mod kept;
mod keys;
mod layout;
pub mod limits;
mod list;
mod lossy;
mod media_type;
pub mod mount;
mod notes;
pub mod operations;
mod packed;
pub mod path;
mod pin;
mod put;
mod record;
mod records;
mod rule;
mod secrets;
mod serve;
pub mod share;
mod store;
mod stranded;
mod tasks;
mod trash;
mod uploads;
mod wire;

pub use access::{grants, missing_grants, need, write_need};
pub use althing_transforms::Body;
pub use archived::{Archived, Wanted};
pub use capsules::{Capsules, Options};
pub use care::{
    Affected, Capacity, Checked, Collected, Drained, Exposure, Health, Holding, Inventory,
    MemberHealth, Presence, Redundancy, Report, State, Warning, incomplete, inventory,
};
pub use change::{Change, Concluded, Unsigned};
pub use contents::{GET_KEYS, Outside, Supplier};
pub use decide::{Announced, CapsuleFacts, Decision, Facts, Labels, NodeFacts, Scheme};
pub use derive::Measure;
pub use get::{Capsule, Found, WHOLE, download};
pub use kept::{Upload, body_of, collect};
pub use keys::{unwrap_key, wrap_key};
pub use layout::{Layout, Stripe};
pub use list::{Listing, Selection};
pub use media_type::sniff;
pub use put::{Attributes, Received};
pub use record::claimed_size;
pub use rule::Rule;
pub use store::{
    BucketOptions, Content, KEEPS, LABEL, OFTEN_OFF, PASSES, SIZE_LABEL, STREAMED, accept_disk,
    is_other_disk, is_top_of_disk, lacks_disk,
};
pub use stranded::{Stranded, StrandedContent, StrandedFile};
pub use trash::{INGEST_SOURCE, PathVersion, VersionId, VersionListing, Versioning};
pub use uploads::UploadId;

/// The error for holds and mounts that cannot be read from this node's state.
fn halted(halt: impl std::fmt::Display) -> althing_protocol::Error {
    althing_protocol::Error::internal(format!("held capsules: {halt}"))
}
