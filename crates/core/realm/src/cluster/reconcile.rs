//! The leader changes Raft's membership to match the state, one step at a time. It also hands the leadership to a voter
//! of higher priority, or to one that the other members can dial.
//!
//! Steps are idempotent, so a new leader can repeat any of them.

use super::live::SILENT_MS_MAX;
use crate::realm::Core;
use althing_log::{Leadership, Progress};
use althing_protocol::{Result, v1};
use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

/// Poll interval when no change is signalled.
const TICK: Duration = Duration::from_millis(500);
/// The largest lag, in entries, at which a learner is promoted. A lagging voter counts towards the size of the quorum,
/// but cannot help to commit.
const VOTER_LAG_MAX: u64 = 1_024;

/// Runs the reconciliation loop until shutdown.
pub(crate) async fn run(core: Arc<Core>) {
    let mut changed = core.cluster.members_changed.subscribe();
    let mut successor = Successor::new(core.options.handover_after);
    loop {
        if let Err(error) = step(&core, &mut successor).await {
            tracing::warn!(%error, "updating the members of the log failed");
        }
        tokio::select! {
            () = core.pause(TICK) => {}
            told = changed.changed() => if told.is_err() { return },
        }
    }
}

async fn step(core: &Arc<Core>, successor: &mut Successor) -> Result<()> {
    let Ok(log) = core.cluster.log() else { return Ok(()) };
    if !log.standing().leads {
        successor.candidate = None;
        return Ok(());
    }
    // Until `prepare_to_lead` succeeds, the state may be stale.
    if let Err(error) = core.cluster.prepare_to_lead(&core.progress).await {
        tracing::debug!(%error, "updating the members of the log is postponed");
        return Ok(());
    }
    // Querying candidates can take seconds, so read the other inputs afterwards.
    let able = able_candidates(core).await?;
    let standing = log.standing();
    let mut members = core.members()?;
    members.retain(v1::Member::is_current);
    let mut progress = log.progress();
    let me = core.cluster.me;
    let last = log.last()?.unwrap_or(0);
    for member in members.iter().filter(|member| is_candidate(member, &standing)) {
        if is_near(&progress, member.id, last) && !able.contains(&member.id) {
            progress.remove(&member.id);
        }
    }
    if let Some(wanted) = wanted(&standing, &members, &progress, last, me) {
        log.change_members(wanted.voters, wanted.learners).await?;
        return Ok(());
    }
    if let Some(to) =
        successor.after(&standing, &members, &progress, last, me, &core.cluster.successors())
    {
        tracing::info!(to, "handing the leadership to a better placed voter");
        log.transfer_leader(to).await?;
    }
    Ok(())
}

fn is_candidate(member: &v1::Member, standing: &Leadership) -> bool {
    member.is_voter() && !standing.members.voters.contains(&member.id)
}

/// Returns the pending voters that have caught up and support the active semantics. An older binary replicates up to
/// the switch and then halts, so promoting it could cost the realm its quorum.
async fn able_candidates(core: &Core) -> Result<BTreeSet<u64>> {
    let log = core.cluster.log()?;
    let standing = log.standing();
    let progress = log.progress();
    let last = log.last()?.unwrap_or(0);
    let members = core.members()?;
    let mut able = BTreeSet::new();
    for member in members {
        if is_candidate(&member, &standing)
            && is_near(&progress, member.id, last)
            && core.follows_semantics(member.id).await?
        {
            able.insert(member.id);
        }
    }
    Ok(able)
}

/// The next Raft membership.
#[derive(Debug, PartialEq, Eq)]
struct TargetMembers {
    voters: BTreeSet<u64>,
    learners: BTreeSet<u64>,
}

fn is_near(progress: &BTreeMap<u64, Progress>, id: u64, last: u64) -> bool {
    progress.get(&id).is_some_and(|at| {
        let matched = at.matched.unwrap_or(0);
        matched.saturating_add(VOTER_LAG_MAX) >= last && is_heard(at)
    })
}

/// Returns whether the member responded recently, which is required for promotion and leadership.
fn is_heard(progress: &Progress) -> bool {
    progress.heard_ms_ago.is_some_and(|ms| ms <= SILENT_MS_MAX)
}

/// Computes the next step towards the membership in the state, if any. A pending voter remains a learner until nearly
/// caught up. The voter set is not changed while the new set lacks a reachable quorum. Learners are still added, and
/// may complete that quorum.
fn wanted(
    standing: &Leadership,
    members: &[v1::Member],
    progress: &BTreeMap<u64, Progress>,
    last: u64,
    me: u64,
) -> Option<TargetMembers> {
    let now = &standing.members;
    if !now.is_decided {
        return None;
    }
    let is_ready = |id: &u64| now.voters.contains(id) || is_near(progress, *id, last);
    let all: BTreeSet<u64> = members.iter().map(|member| member.id).collect();
    let voters = members.iter().filter(|member| member.is_voter()).map(|member| member.id);
    let (mut voters, unready): (BTreeSet<u64>, BTreeSet<u64>) = voters.partition(is_ready);
    // On the way from one voter to three, two would be frailer than either.
    if now.voters.len() == 1
        && voters.len() == 2
        && !unready.is_empty()
        && voters.is_superset(&now.voters)
    {
        voters.clone_from(&now.voters);
    }
    let answers = |id: &&u64| **id == me || progress.get(id).is_some_and(is_heard);
    let can_decide =
        |voters: &BTreeSet<u64>| voters.iter().filter(answers).count() * 2 > voters.len();
    // A joint configuration cannot fall back to the current voters.
    let today = (!now.is_joint).then(|| now.voters.clone());
    let voters = [Some(voters), today].into_iter().flatten().find(can_decide)?;
    let learners: BTreeSet<u64> = all.difference(&voters).copied().collect();
    let is_done = !now.is_joint && now.voters == voters && now.learners == learners;
    (!is_done).then_some(TargetMembers { voters, learners })
}

/// Returns whether leader `me` has no address while a member is unresponsive. If that member just joined or moved,
/// neither can dial the other.
fn may_shut_out_a_member(
    members: &[v1::Member],
    progress: &BTreeMap<u64, Progress>,
    me: u64,
) -> bool {
    let is_silent = |id| id != me && !progress.get(&id).is_some_and(is_heard);
    members.iter().any(|member| member.id == me && member.address.is_empty())
        && members.iter().any(|member| is_silent(member.id))
}

/// Tracks the preferred next leader and how long it has been eligible.
struct Successor {
    /// How long a voter must stay eligible before the handover.
    wait: Duration,
    candidate: Option<(u64, Instant)>,
}

impl Successor {
    fn new(wait: Duration) -> Self {
        Self { wait, candidate: None }
    }

    /// The voter to hand over to now. It has the highest priority among the `fit` voters that have caught up, outranks
    /// this node, and has qualified for long enough.
    fn after(
        &mut self,
        standing: &Leadership,
        members: &[v1::Member],
        progress: &BTreeMap<u64, Progress>,
        last: u64,
        me: u64,
        fit: &[u64],
    ) -> Option<u64> {
        let priority = |id: u64| {
            members.iter().find(|member| member.id == id).map_or(0, |member| member.priority)
        };
        let needs_address = may_shut_out_a_member(members, progress, me);
        let outranks = |member: &v1::Member| match member.priority.cmp(&priority(me)) {
            Ordering::Greater => true,
            Ordering::Equal => needs_address && !member.address.is_empty(),
            // A lower-priority voter would just transfer leadership back.
            Ordering::Less => false,
        };
        let candidates = members.iter().filter(|member| {
            member.is_voter()
                && standing.members.voters.contains(&member.id)
                && outranks(member)
                && fit.contains(&member.id)
                && is_near(progress, member.id, last)
        });
        // The lowest id wins a tie.
        let best = candidates.max_by_key(|member| (member.priority, u64::MAX - member.id));
        let Some(best) = best else {
            self.candidate = None;
            return None;
        };
        match self.candidate {
            Some((id, since)) if id == best.id => (since.elapsed() >= self.wait).then(|| {
                self.candidate = None;
                id
            }),
            _ => {
                self.candidate = Some((best.id, Instant::now()));
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_log::Members;

    fn member(id: u64, role: v1::MemberRole) -> v1::Member {
        v1::Member { id, role: role.into(), priority: 100, ..v1::Member::default() }
    }

    fn standing(voters: &[u64], learners: &[u64]) -> Leadership {
        Leadership {
            term: 1,
            leader: Some(1),
            leads: true,
            members: Members {
                voters: voters.iter().copied().collect(),
                learners: learners.iter().copied().collect(),
                is_joint: false,
                is_decided: true,
            },
        }
    }

    fn at(matched: u64, heard_ms_ago: u64) -> Progress {
        Progress { matched: Some(matched), heard_ms_ago: Some(heard_ms_ago) }
    }

    /// Each case: Raft's voters and learners, the members in the state, their progress, and the expected step.
    #[test]
    fn membership_changes_one_step_at_a_time() {
        use v1::MemberRole::{Learner, Voter};
        let far = 1_000_000;
        type Ids<'a> = &'a [u64];
        type Case<'a> = (
            Ids<'a>,
            Ids<'a>,
            &'a [(u64, v1::MemberRole)],
            &'a [(u64, Progress)],
            Option<(Vec<u64>, Vec<u64>)>,
        );
        let voter = |id| (id, Voter);
        let down = |id| (id, at(far, 9_000));
        let up = |id| (id, at(far, 1));
        let cases: [Case<'_>; 13] = [
            (&[1], &[], &[(1, Voter)], &[], None),
            // A future voter starts as a learner.
            (&[1], &[], &[(1, Voter), (2, Voter)], &[], Some((vec![1], vec![2]))),
            (&[1], &[2], &[(1, Voter), (2, Voter)], &[(2, at(5, 1))], None),
            (&[1], &[2], &[(1, Voter), (2, Voter)], &[(2, at(far, 9_000))], None),
            (&[1], &[2], &[(1, Voter), (2, Voter)], &[(2, at(far, 1))], Some((vec![1, 2], vec![]))),
            // Two newcomers get their votes together.
            (&[1], &[2, 3], &[voter(1), voter(2), voter(3)], &[down(2), up(3)], None),
            (
                &[1],
                &[2, 3],
                &[voter(1), voter(2), voter(3)],
                &[up(2), up(3)],
                Some((vec![1, 2, 3], vec![])),
            ),
            // Member 2 is demoted and member 3 is removed.
            (&[1, 2, 3], &[], &[(1, Voter), (2, Learner)], &[], Some((vec![1], vec![2]))),
            // All future voters are too far behind to take over.
            (&[1], &[2], &[(2, Voter)], &[(2, at(5, 1))], None),
            // Two voters were removed concurrently, each while three of four were reachable. The remaining two lack a
            // quorum until another member joins.
            (&[1, 2, 3, 4], &[], &[voter(3), voter(4)], &[up(2), up(3), down(4)], None),
            (
                &[1, 2, 3, 4],
                &[],
                &[voter(3), voter(4), voter(5)],
                &[up(2), up(3), down(4)],
                Some((vec![1, 2, 3, 4], vec![5])),
            ),
            (
                &[1, 2, 3, 4],
                &[5],
                &[voter(3), voter(4), voter(5)],
                &[up(2), up(3), down(4), up(5)],
                Some((vec![3, 4, 5], vec![])),
            ),
            (&[1, 2, 3], &[], &[voter(1), voter(2)], &[up(2), down(3)], Some((vec![1, 2], vec![]))),
        ];
        for (voters, learners, members, progress, expected) in cases {
            let members: Vec<_> = members.iter().map(|(id, role)| member(*id, *role)).collect();
            let progress = progress.iter().copied().collect();
            let found = wanted(&standing(voters, learners), &members, &progress, far, 1);
            let found = found.map(|wanted| {
                let list = |ids: BTreeSet<u64>| ids.into_iter().collect::<Vec<_>>();
                (list(wanted.voters), list(wanted.learners))
            });
            assert_eq!(found, expected, "{voters:?} {learners:?} {members:?} {progress:?}");
        }
    }

    #[test]
    fn membership_is_unchanged_while_a_change_is_uncommitted() {
        let mut now = standing(&[1], &[]);
        now.members.is_decided = false;
        let members = [member(1, v1::MemberRole::Voter), member(2, v1::MemberRole::Voter)];
        assert_eq!(wanted(&now, &members, &BTreeMap::new(), 0, 1), None);
    }

    #[test]
    fn a_joint_membership_change_is_not_reversed() {
        let mut now = standing(&[1, 2, 3], &[]);
        now.members.is_joint = true;
        let members = [2, 3].map(|id| member(id, v1::MemberRole::Voter));
        let mut progress = BTreeMap::from([(2, at(9, 1)), (3, at(9, 60_000))]);
        assert_eq!(wanted(&now, &members, &progress, 9, 1), None);
        progress.insert(3, at(9, 1));
        let done = TargetMembers { voters: BTreeSet::from([2, 3]), learners: BTreeSet::new() };
        assert_eq!(wanted(&now, &members, &progress, 9, 1), Some(done));
    }

    #[test]
    fn leader_without_an_address_steps_down_only_if_a_member_is_unreachable() {
        let successor = |members: &[_], heard_ms_ago| {
            let progress = BTreeMap::from([(2, at(9, 1)), (3, at(9, heard_ms_ago))]);
            let mut steady =
                Successor { wait: Duration::ZERO, candidate: Some((2, Instant::now())) };
            steady.after(&standing(&[1, 2, 3], &[]), members, &progress, 9, 1, &[2])
        };
        let mut members = [1, 2, 3].map(|id| member(id, v1::MemberRole::Voter));
        assert_eq!(successor(&members, 60_000), None, "nobody has an address");
        members[1].address = "two:3001".into();
        assert_eq!(successor(&members, 1), None, "all answer");
        assert_eq!(successor(&members, 60_000), Some(2));

        let mut preferred = members.clone();
        preferred[0].priority = 200;
        assert_eq!(successor(&preferred, 60_000), None);
        members[0].address = "one:3001".into();
        assert_eq!(successor(&members, 60_000), None);
    }

    #[test]
    fn a_successor_must_be_stable_before_the_handover() {
        let mut members: Vec<_> = (1..=3).map(|id| member(id, v1::MemberRole::Voter)).collect();
        let progress = BTreeMap::from([(2, at(9, 1)), (3, at(9, 1))]);
        let now = standing(&[1, 2, 3], &[]);
        let wait = Duration::from_secs(10);
        let mut successor = Successor::new(wait);
        let steady = |id| Successor { wait, candidate: Some((id, Instant::now() - wait)) };
        let after = |successor: &mut Successor, members: &[_], progress, fit: &[u64]| {
            successor.after(&now, members, progress, 9, 1, fit)
        };
        assert_eq!(after(&mut successor, &members, &progress, &[2, 3]), None, "all are alike");
        members[2].priority = 200;
        assert_eq!(after(&mut successor, &members, &progress, &[2, 3]), None, "not yet");
        assert!(successor.candidate.is_some());
        successor = steady(3);
        assert_eq!(after(&mut successor, &members, &progress, &[2, 3]), Some(3));
        let silent = BTreeMap::from([(3, at(9, 60_000))]);
        for (progress, fit, why) in
            [(&silent, &[2, 3][..], "it fell silent"), (&progress, &[2], "it cannot lead")]
        {
            successor = steady(3);
            assert_eq!(after(&mut successor, &members, progress, fit), None, "{why}");
            assert!(successor.candidate.is_none(), "{why}");
        }
    }
}
