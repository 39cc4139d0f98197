//! Camera folders, which remember what they have received, so that a phone's backup does not undo tidying.
//!
//! ```text
//!   folders    which paths belong to a camera folder      manage     adds and removes one
//!   contents   receipts by content, for everybody         deliver    decides and commits an upload
//!   names      receipts by name, for one sync client      sync       that client's stats, renames and deletes
//!   clients    check-ins, and phones that went silent     listing    its listings
//!   losses     photos that must be sent again             copies     its moves, made of a copy and a delete
//!   adopt      what a new camera folder remembers         phones     sets up, admits and revokes a phone
//!   senders    gives an S3 key a directory of its own
//! ```
//!
//! `docs/internals/capsules.md` explains the design.

mod adopt;
mod clients;
mod contents;
mod copies;
mod deliver;
mod folders;
mod listing;
mod losses;
mod manage;
mod names;
mod naming;
mod phones;
mod senders;
mod sync;

pub(crate) use clients::PROBLEMS;
pub use clients::{CameraClient, SyncClient};
pub use contents::{LeftOut, is_transient};
pub use deliver::{Delivered, Delivery, Sender};
pub(crate) use folders::Cameras;
pub use listing::{Listed, Receipts, SyncPage};
pub use manage::CameraFolder;
pub use sync::{Seen, Sent};

use parking_lot::Mutex;
use std::sync::Arc;

/// What a node keeps in memory about camera folders.
#[derive(Default)]
pub(crate) struct CameraState {
    folders: Mutex<Arc<Cameras>>,
    names: listing::NameCache,
}
