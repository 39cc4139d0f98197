//! Takes the readings of one node from its own realm to another realm, a hub's.
//!
//! ```text
//!   keys that changed after an entry ──> Outbox ──> bytes ──> Parcel ──> Inbox ──> the same keys at the hub
//! ```
//!
//! Each key knows the entry that wrote it last. So one index says which keys the hub has, and the state can
//! answer when the log has been cut. The sender writes nothing for a transfer.
//!
//! This module knows no network, no signature and no cursor on disk.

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

/// A machine that has a name in a realm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The name with which its series begin.
    pub name: String,
    /// The public key of its node.
    pub key: PublicKey,
    /// If the machine is a spoke, the note of its [`Inbox`].
    pub note: Option<Vec<u8>>,
}

/// The members that have a board, and the spokes that are admitted, by name. Reads the disk.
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
