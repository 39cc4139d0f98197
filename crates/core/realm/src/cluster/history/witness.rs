//! Makes a voter that may be an old copy wait until the other members can rule that out.
//!
//! Members that were off do not know how far this node came without them. Together with it, they could form a majority
//! that lacks later writes, so that revoked people get back in and devices follow old requests. The node therefore
//! waits until one of these holds:
//!
//! - A *witness* answers: a member that has had a leader within the last day, and has been running ever since.
//! - Every majority includes another voter that answers, or no member is missing, and none of those has a newer log.
//!   Their memory of this node may be too old to reveal a copy, so until then it helps to elect only the newest log.
//! - A person tells a member to proceed, which makes it a witness.

use super::{
    Comparison, History, save,
    stamp::{AGE_US_MAX, Doubt},
};
use crate::{Realm, now_us, realm::Core};
use althing_log::{Id, Members};
use althing_protocol::{Error, Result};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// A longer pause between two polls means that the machine slept, and may have missed something.
const PAUSE_US_MAX: u64 = 60_000_000;
/// How long the members may take to hear that they are to proceed, and to elect a leader.
const LEADER_WAIT: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Tracks whether this node is a witness.
#[derive(Default)]
pub(super) struct Vigil {
    /// Time of the last poll as a witness, or zero. By the wall clock, because the monotonic one stops during sleep.
    polled_us: AtomicU64,
    /// When it last had a leader. A member that is cut off from the others misses as much as one that is off.
    led_us: AtomicU64,
}

impl Vigil {
    pub(super) fn is_witness(&self, now_us: u64) -> bool {
        let polled_us = self.polled_us.load(Ordering::Relaxed);
        polled_us != 0
            && polled_us.abs_diff(now_us) <= PAUSE_US_MAX
            && self.led_us.load(Ordering::Relaxed).abs_diff(now_us) <= AGE_US_MAX
    }

    fn begin(&self, now_us: u64) {
        self.led_us.store(now_us, Ordering::Relaxed);
        self.polled_us.store(now_us, Ordering::Relaxed);
    }

    fn keep(&self, now_us: u64) {
        if self.is_witness(now_us) {
            self.polled_us.store(now_us, Ordering::Relaxed);
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    Absent,
    Answers,
    Witness,
}

impl History {
    /// Why this node waits for the other members, if it does.
    pub(crate) fn doubt(&self) -> Option<Doubt> {
        let memory = self.memory.get();
        // A node that is known to have gone back follows the stricter rules of `rejoin`.
        memory.doubt.filter(|_| memory.past.setback.is_none())?.try_into().ok()
    }

    /// Whether the realm proceeded without `member`, which has not answered since.
    pub(crate) fn has_passed_over(&self, member: u64) -> bool {
        self.memory.get().passed_over.contains(&member)
    }

    fn presence(&self, member: u64) -> Presence {
        match self.recent(member).map(|compared| compared.account) {
            None => Presence::Absent,
            Some(Some(account)) if !account.is_witness => Presence::Answers,
            // An older release cannot say, and a mixed realm must behave as it did before.
            Some(_) => Presence::Witness,
        }
    }
}

/// Ends this node's wait if it can, and notes whether it is a witness. Runs after each poll.
pub(super) async fn review(core: &Arc<Core>) -> Result<()> {
    let cluster = &core.cluster;
    let history = &cluster.history;
    review_passed_over(core).await;
    let standing = cluster.standing()?;
    if history.memory.get().doubt.is_some() {
        review_doubt(core, &standing.members).await?;
    }
    if history.is_current() && cluster.leader_in_reach(&standing).is_some() {
        history.vigil.begin(now_us());
    } else {
        history.vigil.keep(now_us());
    }
    Ok(())
}

/// Learns from the others whom the realm has passed over, so that the warning does not depend on any one machine, and
/// forgets those that have answered or were removed.
async fn review_passed_over(core: &Arc<Core>) {
    let cluster = &core.cluster;
    let history = &cluster.history;
    let accounts = cluster.others().into_iter().filter_map(|id| history.recent(id)?.account);
    let mut members = BTreeSet::from_iter(accounts.flat_map(|account| account.passed_over));
    let known = BTreeSet::from_iter(history.memory.get().passed_over.iter().copied());
    members.extend(&known);
    members.retain(|id| {
        let is_member = cluster.links.directory().removed_at(*id).is_none();
        *id != cluster.me && is_member && history.presence(*id) == Presence::Absent
    });
    if members != known {
        history.memory.update(|memory| {
            // `proceed` may have added a member meanwhile.
            memory.passed_over.retain(|id| !known.contains(id) && !members.contains(id));
            memory.passed_over.extend(members);
        });
        save(core).await;
    }
}

async fn review_doubt(core: &Arc<Core>, members: &Members) -> Result<()> {
    let cluster = &core.cluster;
    let history = &cluster.history;
    let voters = &members.voters;
    // This comes first, so that no member counts as present whose log is not considered below.
    let others = members.all().into_iter().filter(|id| *id != cluster.me);
    let others = BTreeMap::from_iter(others.map(|id| (id, history.presence(id))));
    if voters.iter().eq([&cluster.me]) && newer_log(core, cluster.others())?.is_some() {
        // No leader will send a sole voter what it lacks, and a learner's saved memory may be too old to tell it.
        history.memory.update(|memory| _ = memory.past.setback.get_or_insert_default());
    }
    let has_witness = others.values().any(|presence| *presence == Presence::Witness);
    if history.has_gone_back() || has_witness || !voters.contains(&cluster.me) {
        end_doubt(core).await;
    } else if !must_wait(voters, &others) {
        match newer_log(core, voters.iter().copied())? {
            Some(newest) => *history.floor.lock() = Some(newest),
            None => end_doubt(core).await,
        }
    }
    Ok(())
}

/// Returns the end of the newest log among those of `members` that answer, if it is newer than this node's.
fn newer_log(core: &Core, members: impl IntoIterator<Item = u64>) -> Result<Option<Id>> {
    let history = &core.cluster.history;
    let last = core.cluster.log()?.state()?.last;
    let same_side = members.into_iter().filter(|id| history.fork(*id).is_none());
    let newest = same_side.filter_map(|id| history.recent(id)?.account?.last).max();
    Ok(newest.filter(|_| newest > last))
}

async fn end_doubt(core: &Arc<Core>) {
    let history = &core.cluster.history;
    *history.floor.lock() = None;
    history.memory.update(|memory| memory.doubt = None);
    save(core).await;
}

/// Whether an absent member may have writes that this voter acknowledged, and that no member present has.
fn must_wait(voters: &BTreeSet<u64>, others: &BTreeMap<u64, Presence>) -> bool {
    let unchecked = voters.iter().filter(|id| others.get(id) != Some(&Presence::Answers)).count();
    unchecked * 2 > voters.len() && others.values().any(|presence| *presence == Presence::Absent)
}

pub(crate) fn waiting() -> Error {
    Error::unavailable(
        "the realm waits for the members that are off, because a voter may be an old copy of itself; start them, or \
         see `althing status`",
    )
    .retry_after_ms(500)
}

impl Realm {
    /// Returns the members without which the realm has [proceeded](Self::proceed), and which may have later writes.
    pub fn members_passed_over(&self) -> BTreeSet<u64> {
        self.core.cluster.history.memory.get().passed_over.iter().copied().collect()
    }

    /// Lets the running members go on without those that they wait for. Returns whether any of them was waiting.
    ///
    /// # Errors
    /// `conflict` if too few voters are running to go on, and `unavailable` if they still elect no leader.
    pub async fn proceed(&self) -> Result<bool> {
        let cluster = &self.core.cluster;
        let history = &cluster.history;
        let compared = self.compare_histories().await;
        if history.doubt().is_none() && !compared.values().any(|it| *it == Comparison::Waiting) {
            return Ok(false);
        }
        let voters = cluster.standing()?.members.voters;
        let runs = |id: &&u64| **id == cluster.me || history.presence(**id) != Presence::Absent;
        let running = voters.iter().filter(runs).count();
        if running * 2 <= voters.len() {
            return Err(Error::conflict(format!(
                "realm: cannot proceed with {running} of its {} voters; start another machine, or see `althing status`",
                voters.len()
            )));
        }
        tracing::warn!("told to proceed without the members that are off");
        let mut absent = cluster.others();
        absent.retain(|id| history.presence(*id) == Presence::Absent);
        history.memory.update(|memory| memory.passed_over = absent);
        end_doubt(&self.core).await;
        history.vigil.begin(now_us());
        let begun = Instant::now();
        while let Err(error) = cluster.read_index().await {
            if begun.elapsed() >= LEADER_WAIT {
                return Err(error);
            }
            sleep(RETRY_PAUSE).await;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::{Presence::*, *};

    #[test]
    fn a_voter_waits_only_if_it_could_have_written_with_absent_members_alone() {
        for (voters, others, waits) in [
            (1, &[][..], false),
            (1, &[Absent], true),
            (1, &[Answers], false),
            (1, &[Answers, Absent], true),
            (2, &[Answers, Absent], false),
            (3, &[Absent, Absent], true),
            (3, &[Answers, Absent], true),
            (3, &[Answers, Answers, Absent], false),
            (5, &[Answers, Answers, Absent, Absent], true),
            (5, &[Answers, Answers, Answers, Absent], false),
        ] {
            let by_id = (2..).zip(others.iter().copied()).collect();
            assert_eq!(must_wait(&(1..=voters).collect(), &by_id), waits, "{voters} voters");
        }
    }

    #[test]
    fn a_machine_that_slept_is_no_witness() {
        let vigil = Vigil::default();
        assert!(!vigil.is_witness(1));
        vigil.begin(1);
        assert!(vigil.is_witness(1 + PAUSE_US_MAX));
        vigil.keep(2 + PAUSE_US_MAX);
        assert!(!vigil.is_witness(2 + PAUSE_US_MAX));
    }

    #[test]
    fn a_machine_without_a_leader_is_a_witness_for_one_day() {
        let vigil = Vigil::default();
        vigil.begin(1);
        for poll in 0..=AGE_US_MAX / PAUSE_US_MAX {
            vigil.keep(1 + poll * PAUSE_US_MAX);
        }
        assert!(vigil.is_witness(1 + AGE_US_MAX));
        assert!(!vigil.is_witness(2 + AGE_US_MAX));
    }
}
