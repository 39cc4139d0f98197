//! Checks whether the members support a semantics version.
//!
//! A binary stops at the switch to a number above its own. If too many voters stop, the realm decides
//! nothing any more. So the leader asks the members before it proposes a switch.

use super::{
    health::{self, Health},
    live::SILENT_MS_MAX,
};
use crate::{Realm, halt::internal, realm::Core, snapshot::save_before_switch};
use althing_log::Members;
use althing_protocol::{Error, Result, SEMANTICS_FIRST, released, v1};
use futures::future::join_all;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

/// How long a member may take to answer.
const ANSWER_WAIT: Duration = Duration::from_millis(SILENT_MS_MAX);
/// The retry delay for an unreachable member. Its node may be starting with a new binary.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// A member, and the semantics that its binary runs.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct MemberSemantics {
    /// The member's number.
    pub id: u64,
    /// Whether the member votes, or will vote once it has caught up.
    pub votes: bool,
    /// Whether the member answered within 3 seconds.
    pub answers: bool,
    /// The highest number that the member's binary runs. Absent if the member is not responding.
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

    /// Whether the member said that its binary runs `number`.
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
    /// The semantics that each member runs. An observer reaches no member, and lists none.
    pub async fn semantics_of_members(&self) -> Result<Vec<MemberSemantics>> {
        self.core.semantics_of_members().await
    }

    /// The learners that a switch to the number `to` would leave behind.
    ///
    /// # Errors
    /// `conflict` when a voter or the leader cannot follow, and without `anyway` when a learner cannot.
    pub async fn left_behind_by_switch(&self, to: u32, anyway: bool) -> Result<Vec<u64>> {
        let left_behind = left_behind(&self.semantics_of_members().await?, to, anyway)?;
        match self.standing()?.leader {
            // A leader that was demoted may still lead.
            Some(leader) if left_behind.contains(&leader) => Err(old_leader(leader)),
            _ => Ok(left_behind),
        }
    }
}

impl Core {
    /// On the leader: checks that the members can follow the switch, and saves the state for a rollback.
    ///
    /// # Errors
    /// `conflict` names the members that cannot follow; `unavailable` when the disk fails.
    pub(crate) async fn prepare_switch(self: &Arc<Self>, switch: &v1::Semantics) -> Result<()> {
        let &v1::Semantics { to, anyway } = switch;
        self.check_members_run(to, anyway).await?;
        save_before_switch(self, to).await?;
        // A large state takes minutes to save. A voter may have come or gone meanwhile.
        self.check_members_run(to, true).await
    }

    async fn check_members_run(&self, to: u32, voters_only: bool) -> Result<()> {
        let mut votes = self.votes_of_members()?;
        votes.retain(|_, votes| *votes || !voters_only);
        left_behind(&self.ask_semantics(votes).await, to, false).map(drop)
    }

    /// On any node: the semantics that each member runs. Empty on an observer, which reaches no member.
    pub(crate) async fn semantics_of_members(&self) -> Result<Vec<MemberSemantics>> {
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

    /// Whether the binary of member `id` runs the number in force.
    pub(super) async fn follows_semantics(&self, id: u64) -> Result<bool> {
        let number = self.store.view().semantics().map_err(internal)?;
        let health = health::of(&self.cluster, id, ANSWER_WAIT);
        Ok(number == SEMANTICS_FIRST || health.await.is_ok_and(|said| said.semantics >= number))
    }

    fn votes_of_members(&self) -> Result<BTreeMap<u64, bool>> {
        let in_state = self.members()?;
        Ok(votes(&in_state, &self.cluster.standing()?.members))
    }

    /// Asks anew, because an earlier answer may be from a binary that was replaced since.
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

/// Whether each member counts as a voter. While the voters change, the log needs a majority of the old
/// voters and a majority of the new voters. So a vote in the state or in the log counts.
fn votes(in_state: &[v1::Member], in_log: &Members) -> BTreeMap<u64, bool> {
    let current = in_state.iter().filter(|member| member.is_current());
    let mut votes: BTreeMap<_, _> = current.map(|member| (member.id, member.is_voter())).collect();
    votes.extend(in_log.voters.iter().map(|id| (*id, true)));
    votes
}

/// The learners that a switch to `to` leaves behind.
///
/// # Errors
/// `conflict` when a voter cannot follow, and without `anyway` when a learner cannot.
pub(crate) fn left_behind(members: &[MemberSemantics], to: u32, anyway: bool) -> Result<Vec<u64>> {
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

/// Adds the remedy if `leader` refused a switch because its binary has no such method. That error text is part of
/// semantics 1, so it never changes.
pub(super) fn name_old_leader(leader: u64, error: Error) -> Error {
    if released::unknown_method(&error) != Some("semantics") {
        return error;
    }
    old_leader(leader)
}

fn old_leader(leader: u64) -> Error {
    Error::conflict(format!(
        "semantics: member {leader} is the leader, and its binary cannot switch; start its node with the new \
         binary; `althing semantics` shows the binaries of all members"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u64, votes: bool, runs: Option<u32>) -> MemberSemantics {
        let health = runs.map(|semantics| Health { semantics, ..Health::default() });
        MemberSemantics::new(id, votes, health)
    }

    #[test]
    fn no_voter_is_left_behind() {
        let members = [member(1, true, Some(3)), member(2, true, Some(1)), member(3, true, None)];
        for anyway in [false, true] {
            let message = left_behind(&members, 2, anyway).unwrap_err().message;
            let named = "semantics 2: voter 2 runs only semantics 1, voter 3 is not responding;";
            assert!(message.starts_with(named) && !message.contains("--anyway"), "{message}");
        }
    }

    #[test]
    fn learners_are_left_behind_only_on_request() {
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

    #[test]
    fn only_the_refusal_of_a_switch_names_an_old_leader() {
        let unknown = |method| {
            let message = format!("method {method} of sys: does not exist");
            Error::received(althing_protocol::Kind::NotFound, message, None)
        };
        assert!(
            name_old_leader(2, unknown("semantics")).message.contains("member 2 is the leader")
        );
        assert_eq!(name_old_leader(2, unknown("fly")), unknown("fly"));
    }
}
