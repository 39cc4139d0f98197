//! Replicates a node's readings from its own realm to a hub's.
//!
//! ```text
//!   keys that changed after an entry ──> Outbox ──> bytes ──> Parcel ──> Inbox ──> the same keys at the hub
//! ```
//!
//! Every key records the log index of its last write. A single index therefore describes the hub's progress, and
//! changes can be found from the state after log compaction. The sender needs no writes of its own.
//!
//! Networking, signatures and cursor persistence are left to the caller.

mod inbox;
mod outbox;
mod parcel;

pub use crate::claim::{claim, plain, spoke_need};
pub use crate::series::is_name;
pub use inbox::Inbox;
pub use outbox::{Outbox, Packed};
pub use parcel::{PARCEL_BYTES_MAX, ReadingBatch};

use crate::claim as names;
use althing_protocol::{PublicKey, Result};
use althing_realm::{Realm, View};

/// A machine that has claimed a series prefix in a realm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The machine's series prefix.
    pub name: String,
    /// The node's public key.
    pub key: PublicKey,
    /// The note stored by the machine's [`Inbox`], if it is a spoke.
    pub note: Option<Vec<u8>>,
}

/// Returns members with a board and admitted spokes, sorted by name. Blocks on disk I/O.
pub fn holders(realm: &Realm, view: &View) -> Result<Vec<Holder>> {
    let members = realm.members()?;
    let holders = names::claims(view)?.into_iter().filter_map(|(name, claim)| {
        Some(Holder { key: claim.holder(realm, &members)?, name, note: claim.note })
    });
    Ok(holders.collect())
}

/// The names of all spokes that have a history, including those that are no longer admitted. Reads the disk.
pub fn spoke_names(view: &View) -> Result<Vec<String>> {
    let claims = names::claims(view)?.into_iter();
    Ok(claims.filter(|(_, claim)| claim.note.is_some()).map(|(name, _)| name).collect())
}

#[cfg(test)]
mod tests;
