//! Checks whether the members support a semantics version.
//!
//! A node halts on a switch to a version that its binary does not support. If too many voters halt, nothing can commit,
//! so the leader checks all members before proposing a switch.

use super::{
    health::{self, Health},
    live::SILENT_MS_MAX,
};
use crate::{Realm, halt::internal, realm::Core, upgrade::save_before_switch};
use althing_log::Members;
use althing_protocol::{Error, Result, v1};
use futures::future::join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

/// How long a member may take to answer.
const ANSWER_WAIT: Duration = Duration::from_millis(SILENT_MS_MAX);
/// The retry delay for an unreachable member. Its node may be starting with a new binary.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// The semantics version that a member supports.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberSemantics {
    /// Member id.
    pub id: u64,
    /// Whether the member votes, or will vote once it has caught up.
    pub votes: bool,
    /// Whether the member answered within 3 seconds.
    pub answers: bool,
    /// Highest semantics version that the member supports. Absent if the member is not responding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub runs: Option<u32>,
    /// Version of the member's binary. Absent if the member is not responding.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

impl MemberSemantics {
    fn new(id: u64, votes: bool, health: Option<Health>) -> Self {
        let (runs, version) = health.map(|health| (health.semantics, health.version)).unzip();
        Self { id, votes, answers: runs.is_some(), runs, version }
    }

    /// Returns whether the member reported support for semantics version `number`.
    pub fn can_run(&self, number: u32) -> bool {
        self.runs.is_some_and(|runs| runs >= number)
    }

    fn obstacle(&self) -> String {
        let role = if self.votes { "voter" } else { "learner" };
        match self.runs {
            Some(runs) => format!("{role} {} runs only semantics {runs}", self.id),
            None => format!("{role} {} is not responding", self.id),
        }
    }
}

impl Realm {
    /// Returns each member's supported semantics version. Empty on an observer, which cannot query members.
    pub async fn semantics_of_members(&self) -> Result<Vec<MemberSemantics>> {
        self.core.semantics_of_members().await
    }

    /// Returns the learners that do not support semantics version `to`.
    ///
    /// # Errors
    /// `conflict` if a voter lacks support, or if a learner does and `anyway` is not set.
    pub async fn left_behind_by_switch(&self, to: u32, anyway: bool) -> Result<Vec<u64>> {
        left_behind(&self.semantics_of_members().await?, to, anyway)
    }
}

impl Core {
    /// Checks that the members support the new version, and saves the state for a rollback. Runs on the leader.
    ///
    /// # Errors
    /// `conflict`, listing the members without support; `unavailable` on a disk error.
    pub(crate) async fn prepare_switch(self: &Arc<Self>, switch: &v1::Semantics) -> Result<()> {
        let &v1::Semantics { to, anyway } = switch;
        self.check_members_run(to, anyway).await?;
        save_before_switch(self, to).await?;
        // Check again: saving a large state takes minutes, and the voters may have changed.
        self.check_members_run(to, true).await
    }

    async fn check_members_run(&self, to: u32, voters_only: bool) -> Result<()> {
        let mut votes = self.votes_of_members()?;
        votes.retain(|_, votes| *votes || !voters_only);
        left_behind(&self.ask_semantics(votes).await, to, false).map(drop)
    }

    /// Returns each member's supported semantics version. Empty on an observer, which cannot query members.
    async fn semantics_of_members(&self) -> Result<Vec<MemberSemantics>> {
        if self.cluster.observes() {
            return Ok(Vec::new());
        }
        let mut members = self.ask_semantics(self.votes_of_members()?).await;
        if self.cluster.standing()?.leads {
            return Ok(members);
        }
        // A member without an address may have a connection with the leader only.
        let mut live = self.cluster.live(None).await?;
        live.members.retain(|_, seen| seen.heard_ms_ago.is_some_and(|ms| ms < SILENT_MS_MAX));
        for member in members.iter_mut().filter(|member| !member.answers) {
            let health = live.members.remove(&member.id).and_then(|seen| seen.health);
            *member = MemberSemantics::new(member.id, member.votes, health);
        }
        Ok(members)
    }

    /// Returns whether member `id` supports the active semantics version.
    pub(super) async fn follows_semantics(&self, id: u64) -> Result<bool> {
        let number = self.store.view().semantics().map_err(internal)?;
        let health = health::of(&self.cluster, id, ANSWER_WAIT);
        Ok(health.await.is_ok_and(|said| said.semantics >= number))
    }

    fn votes_of_members(&self) -> Result<BTreeMap<u64, bool>> {
        let in_state = self.members()?;
        Ok(votes(&in_state, &self.cluster.standing()?.members))
    }

    /// Queries each member directly, because a cached response may predate a binary change.
    async fn ask_semantics(&self, votes: BTreeMap<u64, bool>) -> Vec<MemberSemantics> {
        let ask = |(id, votes)| async move {
            MemberSemantics::new(id, votes, timeout(ANSWER_WAIT, self.next_health(id)).await.ok())
        };
        join_all(votes.into_iter().map(ask)).await
    }

    async fn next_health(&self, id: u64) -> Health {
        if id == self.cluster.me {
            return self.health();
        }
        loop {
            match health::of(&self.cluster, id, ANSWER_WAIT).await {
                Ok(health) => return health,
                Err(_) => sleep(RETRY_INTERVAL).await,
            }
        }
    }
}

/// Returns whether each member is a voter in either the state or Raft. Both count, because a membership change needs
/// majorities of the old and the new voters.
fn votes(in_state: &[v1::Member], in_log: &Members) -> BTreeMap<u64, bool> {
    let current = in_state.iter().filter(|member| member.is_current());
    let mut votes: BTreeMap<_, _> = current.map(|member| (member.id, member.is_voter())).collect();
    votes.extend(in_log.voters.iter().map(|id| (*id, true)));
    votes
}

/// Returns the learners that do not support semantics version `to`.
///
/// # Errors
/// `conflict` if a voter lacks support, or if a learner does and `anyway` is not set.
fn left_behind(members: &[MemberSemantics], to: u32, anyway: bool) -> Result<Vec<u64>> {
    let unable: Vec<_> = members.iter().filter(|member| !member.can_run(to)).collect();
    let otherwise = if unable.iter().any(|member| member.votes) {
        "if a voter must stay behind, remove its vote first with `althing demote`"
    } else if anyway || unable.is_empty() {
        return Ok(unable.iter().map(|member| member.id).collect());
    } else {
        "or switch with --anyway: a learner with an older binary then stops, and loses nothing"
    };
    let obstacles: Vec<_> = unable.iter().map(|member| member.obstacle()).collect();
    Err(Error::conflict(format!(
        "semantics {to}: {}; start each of these nodes with a binary that runs semantics {to}; \
         {otherwise}",
        obstacles.join(", ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u64, votes: bool, runs: Option<u32>) -> MemberSemantics {
        let health = runs.map(|semantics| Health { semantics, ..Health::default() });
        MemberSemantics::new(id, votes, health)
    }

    #[test]
    fn switch_requires_support_from_every_voter() {
        let members = [member(1, true, Some(3)), member(2, true, Some(1)), member(3, true, None)];
        for anyway in [false, true] {
            let message = left_behind(&members, 2, anyway).unwrap_err().message;
            let named = "semantics 2: voter 2 runs only semantics 1, voter 3 is not responding;";
            assert!(message.starts_with(named) && !message.contains("--anyway"), "{message}");
        }
    }

    #[test]
    fn switch_with_outdated_learners_must_be_forced() {
        let members = [member(1, true, Some(2)), member(2, false, Some(1)), member(3, false, None)];
        let message = left_behind(&members, 2, false).unwrap_err().message;
        assert!(message.contains("learner 2 runs only semantics 1, learner 3 is not"), "{message}");
        assert_eq!(left_behind(&members, 2, true), Ok(vec![2, 3]));
    }

    #[test]
    fn old_and_new_voters_count_while_the_voters_change() {
        use v1::MemberRole::{Learner, Voter};
        let in_state =
            [(1, Voter, 9), (2, Learner, 0), (3, Voter, 0), (4, Learner, 0), (5, Voter, 7)];
        let in_state = in_state.map(|(id, role, removed)| v1::Member {
            id,
            role: role.into(),
            removed,
            ..v1::Member::default()
        });
        let in_log = Members { voters: [1, 2].into(), is_joint: true, ..Members::default() };
        assert_eq!(votes(&in_state, &in_log), [(1, true), (2, true), (3, true), (4, false)].into());
    }
}
