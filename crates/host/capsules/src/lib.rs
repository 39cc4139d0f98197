//! Capsules: files of any size in the realm's path namespace.
//!
//! The log holds only a sealed record per capsule. `althing-chunks` stores the content, and `althing-keys` has the keys.
//!
//! ```text
//!   put:  body ─> on-write transforms ─> store ─> record, sealed ─> change, signed by the caller's key
//!   get:  record ─> store ─> derive: on-read transforms, cache ─> body
//!
//!   put, uploads, target, change  writes          get, list             reads
//!   policy, pin                   policies        serve                 answers other nodes
//!   record                        stored bytes    maintenance/          repair, moves, scrub, gc
//!   records/                      the records in the state, and their catalog
//!   identity                      what stays the same when a file is moved or saved
//!   migration                     gives the files of earlier releases their identities
//!   copy                          what a copy and a move have in common
//!   moves/                        moving, copying and hiding files and folders
//!   delete                        deleting them
//!   hidden_folder                 where a holder hides photos within a private folder
//!   saves                         replacing a document with its next version
//!   trash/                        deleted and replaced versions, snapshots of folders
//!   camera/                       folders that remember what they have received
//!   share/                        guest links and location stripping
//!   spelling/                     the Unicode forms of names
//!   placement/                    placement programs
//!   contents/                     capsule I/O for contracts
//!   attached                      sidecars        system_files          system files
//!   correction                    dates set by people
//!   notes                         S3 metadata     lossy                 markers for lossy copies
//!   backup, archived              backup and restore
//! ```
//!
//! Out of scope: HTTP, the S3 server, tokens and WebAssembly.

mod access;
pub mod api;
mod archived;
pub mod attached;
pub mod backup;
pub mod camera;
mod capsules;
mod change;
mod contents;
mod copy;
mod correction;
mod delete;
mod derive;
mod file_time;
mod get;
pub mod hidden_folder;
mod identity;
mod inherit;
pub mod limits;
mod list;
mod lossy;
mod maintenance;
mod metadata;
mod migration;
pub mod mount;
pub mod moves;
mod notes;
pub mod operations;
pub mod path;
mod pin;
mod placement;
mod policy;
mod private;
mod put;
pub mod recent;
mod record;
mod records;
pub mod saves;
mod sealed;
mod serve;
pub mod share;
pub mod spelling;
mod stranded;
mod system_files;
mod target;
mod trash;
mod uploads;

pub use access::{need, write_need};
pub use althing_chunks::layout::{Layout, Stripe};
pub use althing_chunks::{
    BucketOptions, Content, KEEPS, LABEL, PASSES, SIZE_LABEL, STREAMED, accept_disk, is_other_disk,
    is_top_of_disk, lacks_disk,
};
pub use althing_context::{Concluded, Unsigned};
pub use althing_transforms::Body;
pub use archived::{Archived, Wanted};
pub use capsules::{Capsules, Options};
pub use change::Change;
pub use contents::{GET_KEYS, Outside, Supplier};
pub use delete::DeleteInput;
pub use derive::{CacheRoom, FileFacts, Measure};
pub use file_time::FileTime;
pub use get::{Capsule, Found, WHOLE, download};
pub use list::{Listing, Selection};
pub use maintenance::{
    Affected, Capacity, Checked, Collected, Drained, Exposure, Health, Holding, Inventory,
    MemberHealth, Presence, Redundancy, Report, State, Warning, incomplete, inventory,
};
pub use path::{FilePath, FolderPath};
pub use placement::{Announced, CapsuleFacts, Decision, Facts, Labels, NodeFacts, Scheme};
pub use policy::Rule;
pub use private::{HOLDER_METHODS, HOMES, reservation};
pub use put::{Attributes, Received};
pub use record::claimed_size;
pub use stranded::{Stranded, StrandedContent, StrandedFile};
pub use system_files::{Upload, body_of, collect};
pub use trash::{INGEST_SOURCE, PathVersion, VersionId, VersionListing, Versioning};
pub use uploads::UploadId;

/// Converts a failure to read holds or mounts from local state into an internal error.
fn halted(halt: impl std::fmt::Display) -> althing_protocol::Error {
    althing_protocol::Error::internal(format!("held capsules: {halt}"))
}
