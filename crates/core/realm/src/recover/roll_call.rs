//! Probes a realm's members before a restore, because restoring a live realm would split it.

use crate::{
    View,
    cluster::{self, Answer},
    halt::internal,
    realm::state_path,
    repair::machine,
};
use althing_protocol::{Cause, Error, RealmId, Result, SecretKey, realm_id, v1};
use althing_state::Store;
use std::path::Path;
use tokio::runtime::Handle;

/// The members to probe before a restore.
#[derive(Clone, Debug)]
pub struct RollCall {
    realm: RealmId,
    pub(crate) members: Vec<v1::Member>,
    /// The member on this machine, which only needs to be started.
    here: Option<u64>,
}

impl RollCall {
    /// Reads the members from a backup's or snapshot's state.
    pub fn of_state(realm: RealmId, view: &View) -> Result<Self> {
        let mut members = machine(realm).members(view).map_err(internal)?;
        members.retain(v1::Member::is_current);
        Ok(Self { realm, members, here: None })
    }

    /// Reads the members from the stopped realm in `dir`. Returns `None` if its state is unreadable. Blocks.
    pub fn of_node(dir: &Path) -> Option<Self> {
        let store = Store::open(&state_path(dir)).ok()?;
        let call = Self::of_state(realm_id(&store.genesis()), &store.view()).ok()?;
        Some(Self { here: cluster::member_of(&store).ok(), ..call })
    }

    /// Checks that the realm is no longer operational. Blocks, and requires a Tokio runtime context.
    ///
    /// # Errors
    /// `conflict` if enough members respond for the realm to continue.
    pub fn check_realm_is_lost(&self) -> Result<()> {
        // Probe with a random key, since a new disk has no member key. An unknown-key rejection proves that a member of
        // this realm is running.
        let stranger = SecretKey::from_seed(&rand::random());
        let probe = cluster::probe(&stranger, &self.realm, &self.members);
        let answers = Handle::current().block_on(probe)?;
        let is_there = |(_, answer): &(_, &Answer)| !matches!(answer, Answer::Silence);
        let responding = self.members.iter().zip(&answers).filter(is_there);
        let responding = Vec::from_iter(responding.map(|(member, _)| member));

        let voters = || self.members.iter().filter(|member| member.is_voter());
        let available = voters().filter(|it| responding.contains(it) || self.here == Some(it.id));
        let has_majority = available.count() * 2 > voters().count();
        let went_on_alone = answers
            .iter()
            .any(|it| matches!(it, Answer::Refusal(why) if why.is(Cause::OtherHistory)));
        if responding.is_empty() || !(has_majority || went_on_alone) {
            return Ok(());
        }
        let names = responding.iter().map(|it| format!("member {} ({})", it.id, it.address));
        Err(Error::conflict(format!(
            "the realm is still running on {}, so a restore would split it; nothing was changed. To get files back, \
             use `althing restore --path`. To fix this node, run `althing repair`, or `althing join` with an empty \
             data directory. To take the whole realm back, stop its other nodes first. To practise, add --drill",
            Vec::from_iter(names).join(" and ")
        )))
    }
}
