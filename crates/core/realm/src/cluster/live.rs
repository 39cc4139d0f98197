//! Member liveness as seen by one node. The leader's view is the most complete, because it is in contact with every
//! member.

use super::{
    Cluster, Comparison, Fork,
    health::Health,
    kind,
    message::{Poll, read},
};
use crate::Realm;
use althing_log::{Elastic, Leadership};
use althing_protocol::Result;
use prost::Message;
use std::{collections::BTreeMap, time::Duration};

const ANSWER_WAIT: Duration = Duration::from_secs(2);
/// Time without a response after which a member is considered offline. Members are polled every second.
pub(crate) const SILENT_MS_MAX: u64 = 3_000;

/// A point-in-time liveness report for all members.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Live {
    /// The member that made this report.
    #[prost(uint64, tag = "1")]
    pub(crate) by: u64,
    /// The leader, if reachable.
    #[prost(uint64, optional, tag = "2")]
    pub(crate) leader: Option<u64>,
    #[prost(uint64, tag = "3")]
    pub(crate) term: u64,
    #[prost(btree_map = "uint64, message", tag = "4")]
    pub(crate) members: BTreeMap<u64, LiveMember>,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct LiveMember {
    #[prost(enumeration = "InLog", tag = "1")]
    pub(crate) in_log: i32,
    /// Replication lag in entries. Only set in the leader's report.
    #[prost(uint64, optional, tag = "2")]
    pub(crate) behind: Option<u64>,
    /// Time since the last contact with the member, if any.
    #[prost(uint64, optional, tag = "3")]
    pub(crate) heard_ms_ago: Option<u64>,
    /// The member's last health report.
    #[prost(message, optional, tag = "4")]
    pub(crate) health: Option<Health>,
    /// The member's clock minus the reporting node's, in microseconds.
    #[prost(sint64, optional, tag = "5")]
    pub(crate) clock_us: Option<i64>,
    /// How long the member has lagged without making progress. Only set above the stall threshold.
    #[prost(uint64, optional, tag = "6")]
    pub(crate) stalled_ms: Option<u64>,
    /// How the member's history compares with the reporting node's.
    #[prost(enumeration = "Comparison", tag = "7")]
    pub(crate) history: i32,
    #[prost(message, optional, tag = "8")]
    pub(crate) fork: Option<Fork>,
    /// The round trip between the reporting node and the member.
    #[prost(uint64, optional, tag = "9")]
    pub(crate) round_trip_ms: Option<u64>,
    /// The rate from the reporting node to the member, if it has recently limited a transfer.
    #[prost(uint64, optional, tag = "10")]
    pub(crate) bytes_per_second: Option<u64>,
}

/// A member's current role in Raft. The state has the intended role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub(crate) enum InLog {
    Not = 0,
    Learner = 1,
    Voter = 2,
}

impl LiveMember {
    pub(super) fn silence(&self) -> Option<Duration> {
        self.heard_ms_ago.filter(|ms| *ms > SILENT_MS_MAX).map(Duration::from_millis)
    }
}

impl Realm {
    /// The unresponsive members and how long they have been silent, according to the leader. A new leader counts from
    /// its election.
    ///
    /// # Errors
    /// `unavailable` while the realm starts or stops.
    pub async fn silences(&self) -> Result<BTreeMap<u64, Duration>> {
        let silence = |(id, member): (u64, LiveMember)| Some((id, member.silence()?));
        Ok(self.core.cluster.live(None).await?.members.into_iter().filter_map(silence).collect())
    }
}

impl Cluster {
    /// Fetches the leader's liveness report, falling back to the local one. `own` is this node's health, if the caller
    /// needs it included.
    pub(crate) async fn live(&self, own: Option<Health>) -> Result<Live> {
        let here = self.live_report(own)?;
        let Some(leader) = here.leader.filter(|id| *id != self.me) else { return Ok(here) };
        let asked = self.links.ask(leader, kind::LIVE, Poll::body(None), ANSWER_WAIT).await;
        let told = asked.and_then(|bytes| read("status of the members", &bytes));
        let mut told: Live = match told {
            Ok(told) => told,
            Err(error) => {
                tracing::debug!(leader, %error, "the leader did not report the status of the members");
                return Ok(here);
            }
        };
        // Add locally known forks, which the leader may not have seen or be too old to report.
        for (id, member) in told.members.iter_mut().filter(|(_, member)| member.fork.is_none()) {
            if let Some(fork) = self.history.fork(*id) {
                (member.history, member.fork) = (Comparison::Forked.into(), Some(fork));
            }
        }
        Ok(told)
    }

    /// Builds the liveness report for users and peers. Silence is measured from when this node started polling, since a
    /// new leader has no earlier data.
    pub(crate) fn live_report(&self, own: Option<Health>) -> Result<Live> {
        let mut live = self.live_here(own)?;
        let asked_ms = self.pulse.asked_ms();
        let others = live.members.iter_mut().filter(|(id, _)| **id != self.me);
        for (_, member) in others {
            member.heard_ms_ago = silence_ms(member.heard_ms_ago, asked_ms);
        }
        Ok(live)
    }

    /// Returns the leader if it is live. This node qualifies if a majority of voters respond to it, and another if it
    /// is connected and recently sent a Raft request. Raft itself keeps reporting a failed leader until there is a new
    /// one.
    pub(crate) fn leader_in_reach(&self, standing: &Leadership) -> Option<u64> {
        let leader = standing.leader?;
        let is_there = match standing.leads {
            true => {
                let progress = self.log().ok()?.progress();
                let answers = |id: &&u64| {
                    let heard = progress.get(id).and_then(|progress| progress.heard_ms_ago);
                    **id == self.me || heard.is_some_and(|ms| ms <= SILENT_MS_MAX)
                };
                let voters = &standing.members.voters;
                voters.iter().filter(answers).count() * 2 > voters.len()
            }
            false => {
                let lately = Elastic::stretched(Duration::from_millis(SILENT_MS_MAX));
                self.pulse.spoke_within(leader, lately) && self.links.is_connected(leader)
            }
        };
        is_there.then_some(leader)
    }

    /// Builds the raw liveness report, for internal decisions.
    pub(crate) fn live_here(&self, own: Option<Health>) -> Result<Live> {
        let log = self.log()?;
        let standing = log.standing();
        let progress = log.progress();
        let last = log.last()?.unwrap_or(0);
        let heard = self.pulse.heard();
        let member = |id: u64| {
            let in_log = match &standing.members {
                members if members.voters.contains(&id) => InLog::Voter,
                members if members.learners.contains(&id) => InLog::Learner,
                _ => InLog::Not,
            };
            if id == self.me {
                return LiveMember {
                    in_log: in_log.into(),
                    behind: standing.leads.then_some(0),
                    heard_ms_ago: Some(0),
                    health: own.clone(),
                    clock_us: Some(0),
                    history: self.history.own_comparison().into(),
                    ..LiveMember::default()
                };
            }
            let said = heard.get(&id);
            let link = self.links.quality(id);
            let progress = progress.get(&id);
            let times = [said.map(|said| said.ms_ago()), progress.and_then(|p| p.heard_ms_ago)];
            LiveMember {
                in_log: in_log.into(),
                behind: progress.map(|p| last.saturating_sub(p.matched.unwrap_or(0))),
                heard_ms_ago: times.into_iter().flatten().min(),
                health: said.map(|said| said.health.clone()),
                clock_us: said.map(|said| said.offset_us),
                stalled_ms: self.polls.stalled_ms(id),
                history: self.comparison(id).into(),
                fork: self.history.fork(id),
                round_trip_ms: link.map(|link| link.round_trip.as_millis() as u64),
                bytes_per_second: link.and_then(|link| link.bytes_per_second),
            }
        };
        let directory = self.links.directory();
        Ok(Live {
            by: self.me,
            leader: self.leader_in_reach(&standing),
            term: standing.term,
            members: directory.current().map(|known| (known.id, member(known.id))).collect(),
        })
    }
}

/// How long a member has been silent, given when it was last heard and how long it has been polled.
fn silence_ms(heard_ms_ago: Option<u64>, asked_ms: Option<u64>) -> Option<u64> {
    match (heard_ms_ago, asked_ms) {
        (Some(heard), Some(asked)) if heard <= asked => Some(heard),
        // Allow time for the first response.
        (_, Some(asked)) => Some(asked).filter(|ms| *ms > SILENT_MS_MAX),
        // This node is not polling, so an old response does not mean that the member is offline.
        (heard, None) => heard.filter(|ms| *ms <= SILENT_MS_MAX),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn silence_counts_only_while_the_member_is_polled() {
        for (heard, asked, silent) in [
            // A long-standing leader, with an old or a recent response.
            (Some(51_000), Some(900_000), Some(51_000)),
            (Some(400), Some(900_000), Some(400)),
            // A new leader, with no response or one from an earlier term.
            (None, Some(51_000), Some(51_000)),
            (None, Some(900), None),
            (Some(3_600_000), Some(51_000), Some(51_000)),
            (Some(3_600_000), Some(900), None),
            // A member that does not poll.
            (Some(3_600_000), None, None),
            (None, None, None),
        ] {
            assert_eq!(silence_ms(heard, asked), silent, "{heard:?} {asked:?}");
        }
    }
}
