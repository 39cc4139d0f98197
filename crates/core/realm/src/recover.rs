//! Disaster recovery: makes one node the realm's sole member, preserving the log.
//!
//! Recovery appends one membership entry, and modifies the state directly at that index: the other members are removed,
//! and a [`Recovery`] marks the new line of history.
//!
//! Replaying the older entries would not reproduce this state. They are kept for `verify` and `audit` but never
//! replicated, so joining machines receive a snapshot.
//!
//! Recovery is not crash-safe. Callers work on a copy of the realm directory and then swap it in.

mod roll_call;
mod survivor;
#[cfg(test)]
mod tests;

pub use roll_call::RollCall;
pub use survivor::{Replayed, Stuck, Survived};

use crate::{
    Owner, Realm, cluster,
    halt::internal,
    identity,
    intake::now_us,
    realm::state_path,
    replica::position,
    snapshot::{RESTORED, has_image},
};
use althing_blobs::Blobs;
use althing_machine::{Recovery, SoleMember};
use althing_protocol::{Error, RealmId, Result, realm_id, v1};
use althing_state::{Applied, Store, View};
use data_encoding::HEXLOWER;
use serde::Serialize;
use std::{fs, path::Path};

/// The result of a recovery.
#[derive(Clone, Debug)]
pub struct Recovered {
    /// The realm.
    pub realm: RealmId,
    /// Member id of this node, now the sole member.
    pub member: u64,
    /// Index of the recovery entry, which follows the last preserved entry.
    pub index: u64,
    /// Name of the new line of history.
    pub line: String,
    /// Whether this node replaced a member with a different key.
    pub is_elsewhere: bool,
    /// The removed members, including any that this node replaced.
    pub former: Vec<FormerMember>,
    /// The programs that were disabled, because this machine lacks their images.
    pub disabled: Vec<String>,
}

/// A member removed by a recovery.
#[derive(Clone, Debug, Serialize)]
pub struct FormerMember {
    /// Member id.
    pub id: u64,
    /// Public key, in hexadecimal.
    pub key: String,
    /// The member's advertised `HOST:PORT`. Empty if it had none.
    pub address: String,
}

impl Realm {
    /// Makes `owner`'s node the sole member of the stopped realm in `dir`, and gives its operator every grant.
    /// Unapplied entries are dropped. Blocks.
    ///
    /// If the node is not a member, it replaces the member that wrote the log. An error or crash leaves `dir` unusable.
    ///
    /// # Errors
    /// `conflict` when the log contradicts the state, or the node was removed; disk errors.
    pub fn recover(dir: &Path, owner: Owner) -> Result<Recovered> {
        let state = state_path(dir);
        let store =
            Store::open(&state).map_err(|error| crate::start::open_error(&state, &error))?;
        alone(dir, &store, owner)
    }

    /// Whether a member has left or was removed since the last recovery. Blocks.
    pub fn has_removed_a_member(&self, view: &View) -> Result<bool> {
        let since = Recovery::of(view).map_err(internal)?.map_or(0, |recovery| recovery.index);
        let members = self.core.machine.members(view).map_err(internal)?;
        Ok(members.iter().any(|member| member.removed > since))
    }

    /// Returns the first entry that an observer may replay. Anything earlier requires a snapshot.
    ///
    /// # Errors
    /// When the log has stopped, or the disk fails.
    pub(crate) fn first_to_run(&self) -> Result<u64> {
        let recovery = Recovery::of(&self.core.store.view()).map_err(internal)?;
        Ok(self.first_kept()?.max(recovery.map_or(0, |recovery| recovery.index + 1)))
    }

    /// Fails if replaying from entry `base` to entry `index` would cross a recovery.
    pub(crate) fn check_no_recovery(&self, base: u64, index: u64) -> Result<()> {
        let recovery = Recovery::of(&self.core.store.view()).map_err(internal)?;
        let all =
            recovery.into_iter().flat_map(|last| last.earlier.into_iter().chain([last.index]));
        all.filter(|at| base < *at && *at < index).max().map_or(Ok(()), |at| {
            Err(Error::unavailable(format!(
                "entry {index}: the realm was recovered at entry {at}, so the node cannot rebuild the state \
                 before the entry; name a snapshot of entry {at} or later with --snapshot; `althing \
                 snapshot save` makes one for the entries that follow"
            )))
        })
    }
}

/// Recovers the realm in `dir`, whose `store` has flushed all its entries.
pub(crate) fn alone(dir: &Path, store: &Store, owner: Owner) -> Result<Recovered> {
    let (applied, state_hash) = store.durable_values();
    if applied.membership.is_empty() {
        return Err(Error::conflict(
            "this node has no entry of the realm yet; recover on another machine, or run `althing restore`",
        ));
    }
    let realm = realm_id(&store.genesis());
    let member = place(dir, store, &realm, owner)?;
    // If the log begins after the state, `log verify` starts with these chains.
    store.checkpoint_put(&applied.checkpoint(state_hash)).map_err(internal)?;
    let at = rewrite_log(dir, member, &position(&applied))?;
    let index = at.index;
    let term = at.term;
    let node = at.node;
    let placed = Applied { index, term, node, membership: at.membership.into(), ..applied };

    let blobs = Blobs::open(dir.join("blobs")).map_err(Error::from)?;
    let has_image = &|image: &[u8]| has_image(&blobs, image);
    let sole = SoleMember { member, node: &owner.node, operator: &owner.operator, has_image };
    let line = HEXLOWER.encode(&rand::random::<[u8; 6]>());
    let mut tip = store.tip();
    tip.set_applied(placed.clone());
    let (recovery, writes, disabled) =
        Recovery::begin(&tip.view(), sole, line, now_us()).map_err(internal)?;
    tip.merge(writes);
    tip.set_applied(placed);
    tip.freeze();
    store.flusher().flush().map_err(internal)?;

    let (applied, state_hash) = store.durable_values();
    store.checkpoint_put(&applied.checkpoint(state_hash)).map_err(internal)?;
    cluster::is_member(store, member, Default::default())?;
    store.meta_put(RESTORED, b"").map_err(internal)?;
    identity::write(dir, &realm)?;
    let is_elsewhere = recovery.former.iter().any(|former| former.id == member);
    let former = recovery.former.into_iter().map(FormerMember::from).collect();
    Ok(Recovered { realm, member, index, line: recovery.line, is_elsewhere, former, disabled })
}

/// Returns the member id of `owner`'s node, or of the member it replaces.
fn place(dir: &Path, store: &Store, realm: &RealmId, owner: Owner) -> Result<u64> {
    let members = crate::repair::machine(*realm).members(&store.view()).map_err(internal)?;
    if let Some(own) = members.iter().find(|member| member.key == owner.node.0) {
        return own.is_current().then_some(own.id).ok_or_else(|| {
            Error::conflict(format!(
                "this machine was member {} until entry {}, and a removed key can never rejoin; restore into an \
                 empty data directory, or recover on another machine",
                own.id, own.removed
            ))
        });
    }
    let writer = althing_log::owner(&dir.join("log")).ok();
    let wrote = members.iter().find(|member| member.is_current() && Some(member.id) == writer);
    let found = wrote.or_else(|| members.iter().find(|member| member.is_voter()));
    found.map(|member| member.id).ok_or_else(|| internal("the state has no voter"))
}

fn rewrite_log(
    dir: &Path,
    member: u64,
    at: &althing_log::Position,
) -> Result<althing_log::Position> {
    let (log, old) = (dir.join("log"), dir.join("log.old"));
    let failed = |error| Error::unavailable(format!("{}: {error}", log.display()));
    if !log.exists() {
        return althing_log::go_on_alone(None, &log, member, at);
    }
    fs::rename(&log, &old).map_err(failed)?;
    let alone = althing_log::go_on_alone(Some(&old), &log, member, at)?;
    fs::remove_dir_all(&old).map_err(failed)?;
    Ok(alone)
}

impl From<v1::Member> for FormerMember {
    fn from(member: v1::Member) -> Self {
        Self { id: member.id, key: HEXLOWER.encode(&member.key), address: member.address }
    }
}
