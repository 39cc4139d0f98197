//! Handles this node leaving or being removed from the realm.

use super::{Cluster, check_votes_without, kind};
use crate::{Realm, halt::internal, realm::Core};
use althing_protocol::{Error, Kind, Result, sys};
use althing_state::Store;
use bytes::Bytes;
use futures::future::join_all;
use std::{collections::BTreeSet, time::Duration};
use tokio::time::timeout;

/// Local metadata key for the index (little-endian u64) of the entry that removed this node.
const ENDED: &str = "member ended";
/// Timeout for asking another member whether this node was removed.
const ASK_WAIT: Duration = Duration::from_secs(2);
/// Timeout for Raft to drop this node from its membership.
const REMOVAL_WAIT: Duration = Duration::from_secs(10);

impl Realm {
    /// Leaves the realm, and stops it locally once Raft no longer needs this node. Returns the index of the removal
    /// entry, if its outcome was received.
    ///
    /// # Errors
    /// `conflict` if the remaining reachable voters would not form a quorum; `unavailable` if there is no leader.
    pub async fn leave(&self) -> Result<Option<u64>> {
        let core = &self.core;
        let identity = core.cluster.identity.as_ref();
        let identity = identity.ok_or_else(|| {
            Error::conflict("member: this node runs alone, so there is no membership to end")
        })?;
        check_votes_without(core, &BTreeSet::from([core.cluster.me]))?;
        let standing = core.cluster.standing()?;
        // Without a handover, the realm would have no leader until the next election.
        if standing.leads
            && standing.members.voters.len() > 1
            && let Err(error) = core.cluster.hand_over(None).await
        {
            tracing::warn!(%error, "handing over the leadership before leaving failed");
        }
        let left = core.submit_as(&identity.key, vec![sys::member_leave()]).await;
        let outcome = match left {
            Ok(mut outcomes) => outcomes.pop(),
            // Peers reject a removed member, so it may never receive the outcome.
            Err(_) if is_refused(&core.cluster).await => {
                end(core, 0)?;
                return Ok(None);
            }
            Err(error) => return Err(error),
        };
        let outcome = outcome.ok_or_else(|| internal("a member left without an outcome"))?;
        let index = outcome.index;
        outcome.into_output()?;
        let mut ended = core.cluster.ended.subscribe();
        // The removal holds even on timeout. The node just participates in Raft a little longer.
        let has_ended = timeout(REMOVAL_WAIT, ended.wait_for(Option::is_some)).await.is_ok();
        // Peers may have disconnected this node before it applied its removal, in which case it never will.
        if !has_ended && is_refused(&core.cluster).await {
            end(core, index)?;
        }
        Ok(Some(index))
    }

    /// Whether this node's membership has ended, which stops its realm permanently.
    pub fn has_departed(&self) -> bool {
        self.core.cluster.ended.borrow().is_some()
    }
}

/// Records that entry `index` ended this node's membership, and stops the realm. 0 stands for an unknown entry.
fn end(core: &Core, index: u64) -> Result<()> {
    if core.cluster.ended.borrow().is_some() {
        return Ok(());
    }
    core.store.meta_put(ENDED, &index.to_le_bytes()).map_err(internal)?;
    core.stop.end(removal_message(core.cluster.me, index));
    core.cluster.ended.send_replace(Some(index));
    Ok(())
}

/// Ends the membership if the state has removed this node and Raft no longer needs it. Until then, the others may
/// need its vote to commit the removal.
pub(super) fn end_if_removed(core: &Core) -> Result<()> {
    let removed_at = core.cluster.links.directory().removed_at(core.cluster.me);
    // A member that was off, or that still believes that it leads, learns of its removal only from the refusals.
    if core.cluster.pulse.is_told_of_removal() {
        return end(core, removed_at.unwrap_or(0));
    }
    let Some(index) = removed_at else { return Ok(()) };
    let standing = core.cluster.standing()?;
    let votes = standing.members.voters.contains(&core.cluster.me);
    let is_needed = standing.leads || (votes && core.cluster.pulse.refusal().is_none());
    if is_needed { Ok(()) } else { end(core, index) }
}

/// # Errors
/// `conflict` if this node was removed, since it must never vote again.
pub(crate) fn check(store: &Store, me: u64) -> Result<()> {
    let ended = store.meta_get(ENDED).map_err(internal)?;
    let ended = ended.and_then(|bytes| <[u8; 8]>::try_from(bytes.as_slice()).ok());
    match ended.map(u64::from_le_bytes) {
        None => Ok(()),
        Some(index) => Err(Error::conflict(removal_message(me, index))),
    }
}

fn removal_message(id: u64, index: u64) -> String {
    let entry = if index > 0 { format!(" until entry {index}") } else { String::new() };
    format!(
        "this node is no longer a member (it was member {id}{entry}); keep this data directory, because it may \
         have the only copy of some files; to come back as a new member, join with an empty data directory in \
         another location"
    )
}

/// Returns whether any member responds with `denied`, which means this node was removed. An unknown key gets
/// `unavailable` instead, because the responder may be lagging.
async fn is_refused(cluster: &Cluster) -> bool {
    let ask = |id| cluster.links.ask(id, kind::HEALTH, Bytes::new(), ASK_WAIT);
    let denied = |answer: Result<Bytes>| answer.is_err_and(|e| e.kind == Kind::Denied);
    join_all(cluster.others().into_iter().map(ask)).await.into_iter().any(denied)
}
