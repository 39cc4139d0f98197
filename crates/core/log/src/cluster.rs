//! Membership, leadership and the progress of replication.

use crate::Log;
use crate::NODE_MAX;
use crate::config::LogConfig;
use crate::fault::FirstFault;
use crate::log::{LEASE_RETRIES, LEASE_RETRY, no_lease, refusal};
use crate::refusal::Refusal;
use crate::replica::Replica;
use crate::types::{StoredMembership, Types};
use crate::wire::Ask;
use althing_protocol::{Error, Result};
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::impls::BasicNode;
use openraft::metrics::RaftServerMetrics;
use openraft::{AsyncRuntime, ChangeMembers, Instant, ReadPolicy, ServerState};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Timeout for committing one step of a membership change.
const CHANGE_WAIT: Duration = Duration::from_secs(10);
/// Maximum lag of a leadership transfer target, in entries. Writes stall while it catches up.
const TRANSFER_LAG_MAX: u64 = 4_096;

type Config<R, T> = Types<<R as Replica>::Response, T>;

/// The voters and learners of a realm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The nodes that vote. During a change, both the old and the new voters.
    pub voters: BTreeSet<u64>,
    /// The nodes that receive entries but do not vote.
    pub learners: BTreeSet<u64>,
    /// Whether the voters are being changed.
    pub is_joint: bool,
    /// Whether this membership is committed.
    pub is_decided: bool,
}

impl Members {
    /// The voters and the learners.
    pub fn all(&self) -> BTreeSet<u64> {
        &self.voters | &self.learners
    }
}

/// This node's view of the term, leader and membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// Current term.
    pub term: u64,
    /// The leader, when one is known.
    pub leader: Option<u64>,
    /// Whether this node is the leader.
    pub leads: bool,
    /// The cluster membership.
    pub members: Members,
}

/// The replication progress of a follower, as its leader sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// The last entry known to be durable on the follower.
    pub matched: Option<u64>,
    /// The time since the follower last answered, in milliseconds.
    pub heard_ms_ago: Option<u64>,
}

/// Reports changes of the term, the leader or the members.
pub struct Watch<R: Replica, T: AsyncRuntime> {
    seen: Leadership,
    fault: FirstFault,
    metrics: WatchReceiverOf<Config<R, T>, RaftServerMetrics<Config<R, T>>>,
}

impl<R: Replica, T: AsyncRuntime> Watch<R, T> {
    /// Returns the current value, and marks it as seen.
    pub fn now(&mut self) -> Leadership {
        self.seen = standing(&self.metrics.borrow_watched(), &self.fault);
        self.seen.clone()
    }

    /// Waits until the value differs from the last one seen. Returns `None` when the log has stopped.
    pub async fn changed(&mut self) -> Option<Leadership> {
        loop {
            let before = self.seen.clone();
            if self.now() != before {
                return Some(self.seen.clone());
            }
            self.metrics.changed().await.ok()?;
        }
    }

    /// Waits until the value satisfies `is_so`. Returns `None` when the log has stopped.
    pub async fn wait_for(&mut self, is_so: impl Fn(&Leadership) -> bool) -> Option<Leadership> {
        let mut now = self.now();
        while !is_so(&now) {
            now = self.changed().await?;
        }
        Some(now)
    }
}

impl<R: Replica, T: AsyncRuntime> Log<R, T> {
    /// The newest membership in the log, committed or not.
    pub fn membership(&self) -> Members {
        self.standing().members
    }

    /// Returns the term, leader and membership. After a fault the leader is `None`, because the last known one may be
    /// stale.
    pub fn standing(&self) -> Leadership {
        standing(&self.engine.server_metrics().borrow_watched(), &self.fault)
    }

    /// Watches for changes from now on.
    pub fn watch(&self) -> Watch<R, T> {
        let metrics = self.engine.server_metrics();
        let seen = standing(&metrics.borrow_watched(), &self.fault);
        Watch { seen, fault: self.fault.clone(), metrics }
    }

    /// Sets the membership: adds new nodes, replaces the voters, then removes the rest. Leader only, and idempotent.
    /// Does not wait for nodes to catch up, so only promote learners with little lag.
    pub async fn change_members(
        &self,
        voters: BTreeSet<u64>,
        learners: BTreeSet<u64>,
    ) -> Result<(), Refusal> {
        let wanted = &voters | &learners;
        if voters.is_empty() || wanted.last().is_some_and(|&id| id > NODE_MAX) {
            return Err(Error::invalid(format!(
                "the voters {voters:?} and learners {learners:?} cannot be members: there must be at least one \
                 voter, and raft ids must be at most {NODE_MAX}"
            ))
            .into());
        }
        self.check_leads()?;
        let members = self.membership();
        let missing = &wanted - &members.all();
        let missing: BTreeMap<_, _> =
            missing.iter().map(|id| (*id, BasicNode::default())).collect();
        if !missing.is_empty() {
            self.change(ChangeMembers::AddNodes(missing)).await?;
        }
        if members.is_joint || members.voters != voters {
            self.change(ChangeMembers::ReplaceAllVoters(voters)).await?;
        }
        let spare = &self.membership().all() - &wanted;
        if !spare.is_empty() {
            self.change(ChangeMembers::RemoveNodes(spare)).await?;
        }
        Ok(())
    }

    async fn change(&self, change: ChangeMembers<u64, BasicNode>) -> Result<(), Refusal> {
        let changing = async {
            for _ in 0..LEASE_RETRIES {
                match self.engine.change_membership(change.clone(), true).await {
                    Ok(_) => return Ok(()),
                    Err(RaftError::Fatal(fatal)) => return Err(self.fault.error(fatal).into()),
                    Err(RaftError::APIError(error)) => match refusal(error) {
                        Some(refusal) => return Err(refusal),
                        None => T::sleep(LEASE_RETRY).await,
                    },
                }
            }
            Err(no_lease().into())
        };
        T::timeout(CHANGE_WAIT, changing).await.unwrap_or_else(|_| {
            Err(Error::unavailable(format!(
                "the membership change was not decided within {} s: no quorum is responding; try again",
                CHANGE_WAIT.as_secs()
            ))
            .into())
        })
    }

    /// Transfers leadership to voter `to` and waits for completion. Fails if `to` cannot take over immediately.
    pub async fn transfer_leader(&self, to: u64) -> Result<(), Refusal> {
        self.check_leads()?;
        if to == self.config.node {
            return Ok(());
        }
        self.check_can_lead(to).await?;
        self.engine.trigger().transfer_leader(to).await.map_err(|fatal| self.fault.error(fatal))?;
        let mut watch = self.watch();
        let me = self.config.node;
        let done = watch.wait_for(|now| !now.leads && now.leader.is_some_and(|id| id != me));
        // If the message is lost, an election follows. Wait twice as long as the slowest election takes.
        let wait = self.config.lease() * 4;
        let failed = match T::timeout(wait, done).await.ok().flatten().and_then(|now| now.leader) {
            Some(leader) if leader == to => return Ok(()),
            Some(leader) => Error::conflict(format!(
                "transfer to node {to}: node {leader} was elected instead; send further requests \
                 to it"
            )),
            None => Error::unavailable(format!(
                "transfer to node {to}: no answer in time; check `althing members`, then try again"
            )),
        };
        Err(failed.into())
    }

    async fn check_can_lead(&self, to: u64) -> Result<()> {
        let refuse = |why: String| {
            Err(Error::conflict(format!(
                "node {to} cannot lead now: {why}; choose another node, or wait"
            )))
        };
        let members = self.membership();
        if !members.voters.contains(&to) {
            return refuse(format!("the voters are {:?}", members.voters));
        }
        if !members.is_decided || members.is_joint {
            return refuse("the members are being changed".into());
        }
        let progress = self.progress().remove(&to);
        let heard = progress.and_then(|progress| progress.heard_ms_ago);
        if heard.is_none_or(|ago_ms| ago_ms > self.config.election_max_ms()) {
            return refuse("it is not responding".into());
        }
        let last = self.last()?.unwrap_or(0);
        let behind = last.saturating_sub(progress.and_then(|p| p.matched).unwrap_or(0));
        if behind > TRANSFER_LAG_MAX {
            return refuse(format!("it is {behind} entries behind"));
        }
        // Ask first: a transfer to an unwilling node would leave the cluster without a leader.
        let wait = Duration::from_millis(self.config.election_ms);
        match (self.call)(to, Ask::<R::Response, T>::Willing.encode(), wait).await {
            Ok(_) => Ok(()),
            Err(error) => refuse(error.to_string()),
        }
    }

    /// Whether this node stands for election.
    pub fn campaigns(&self) -> bool {
        self.campaigns.load(Ordering::Relaxed)
    }

    /// Sets whether this node stands for election and accepts a transfer of leadership. The default is on. Turning it
    /// off does not make a leader step down: transfer the leadership for that.
    pub fn set_campaigns(&self, on: bool) {
        self.campaigns.store(on, Ordering::Relaxed);
        self.engine.runtime_config().elect(on);
    }

    /// Sets whether the timer of a leader's heartbeats runs. The default is on. Without other members, it would only
    /// wake the process.
    pub fn set_heartbeats(&self, on: bool) {
        let config = self.engine.runtime_config();
        if config.is_tick_enabled() != on {
            config.tick(on);
        }
    }

    /// Allows the leader, once, to resend entries that `follower` acknowledged and then lost. The caller must ensure
    /// that the follower does not help elect a leader that lacks them.
    pub async fn allow_reversion(&self, follower: u64) -> Result<()> {
        let allowed = self.engine.trigger().allow_next_revert(&follower, true).await;
        // The engine only refuses if it has no progress to reset for that follower.
        allowed.map(drop).map_err(|fatal| self.fault.error(fatal))
    }

    /// Returns the index that must be applied to observe every write acknowledged before this call. Leader only.
    /// Confirms leadership with a quorum after the call starts, so it does not rely on clocks. Does not wait for the
    /// local state.
    pub async fn read_index(&self) -> Result<u64, Refusal> {
        let read = self.engine.get_read_linearizer(ReadPolicy::ReadIndex).await;
        read.map(|read| read.read_log_id().index()).map_err(|error| self.read_refusal(error))
    }

    /// Returns each follower's replication progress. Empty unless this node is the leader.
    pub fn progress(&self) -> BTreeMap<u64, Progress> {
        let seen = self.raft_metrics();
        let (Some(replication), Some(heartbeat)) = (seen.replication, seen.heartbeat) else {
            return BTreeMap::new();
        };
        let heard = |id: u64| {
            let at = heartbeat.get(&id).copied().flatten()?;
            u64::try_from(at.elapsed().as_millis()).ok()
        };
        replication
            .into_iter()
            .filter(|(id, _)| *id != self.config.node)
            .map(|(id, matched)| {
                let matched = matched.map(|id| id.index);
                (id, Progress { matched, heard_ms_ago: heard(id) })
            })
            .collect()
    }

    pub(crate) fn read_refusal(
        &self,
        error: RaftError<Config<R, T>, LinearizableReadError<Config<R, T>>>,
    ) -> Refusal {
        match error {
            RaftError::Fatal(fatal) => self.fault.error(fatal).into(),
            RaftError::APIError(LinearizableReadError::ForwardToLeader(forward)) => {
                Refusal::Elsewhere { leader: forward.leader_id }
            }
            RaftError::APIError(LinearizableReadError::QuorumNotEnough(error)) => {
                Error::unavailable(format!(
                    "no quorum is responding: {error}; try again, or read with the freshness `local`"
                ))
                .retry_after_ms(100)
                .into()
            }
        }
    }

    fn check_leads(&self) -> Result<(), Refusal> {
        let Leadership { leads, leader, .. } = self.standing();
        if leads { Ok(()) } else { Err(Refusal::Elsewhere { leader }) }
    }
}

fn standing<A: Send + Sync + 'static, T: AsyncRuntime>(
    seen: &RaftServerMetrics<Types<A, T>>,
    fault: &FirstFault,
) -> Leadership {
    let decided = seen.membership_config == seen.committed_membership_config;
    let runs = fault.get().is_none();
    Leadership {
        term: seen.vote.leader_id.term,
        leader: seen.current_leader.filter(|_| runs),
        leads: runs && seen.state == ServerState::Leader,
        members: members(&seen.membership_config, decided),
    }
}

fn members(stored: &StoredMembership, is_decided: bool) -> Members {
    let membership = stored.membership();
    Members {
        voters: membership.voter_ids().collect(),
        learners: membership.non_write_voter_ids().collect(),
        is_joint: membership.get_joint_config().len() > 1,
        is_decided,
    }
}

impl LogConfig {
    /// How long after a quorum's acknowledgement a leader can be sure that no other node is elected.
    pub(crate) fn lease(&self) -> Duration {
        Duration::from_millis(self.election_max_ms())
    }
}
