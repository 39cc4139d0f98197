//! Makes a voter that may be an old copy wait until the other members can rule that out.
//!
//! Members that were off do not know how far this node came without them. Together with it, they could form a majority
//! that lacks later writes, so that revoked people get back in and devices follow old requests. The node therefore
//! waits until one of these holds:
//!
//! - It was only off for long, and a *witness* answers: a member that has had a leader within the last day, and has been
//!   awake ever since.
//! - Every majority includes another voter that answers, or no member is missing, and none of those has a newer log.
//!   Their memory of this node may be too old to reveal a copy, so until then it helps to elect only the newest log.
//! - A person tells a member to proceed, which makes that one a witness for any node.

use super::{
    Comparison, History,
    compare::Account,
    save,
    stamp::{AGE_US_MAX, Doubt},
};
use crate::{Realm, now_us, realm::Core};
use althing_log::{Id, Members};
use althing_protocol::{Error, Result};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// How long the members may take to hear that they are to proceed, and to elect a leader.
const LEADER_WAIT: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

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

    pub(super) fn is_proceeding(&self) -> bool {
        self.told_to_proceed.lock().is_some_and(|at| at.elapsed() < LEADER_WAIT)
    }

    fn is_absent(&self, member: u64) -> bool {
        self.recent(member).is_none()
    }

    fn presence(&self, member: u64, doubt: Doubt) -> Presence {
        match self.recent(member).map(|compared| compared.account) {
            None => Presence::Absent,
            Some(account) if is_witness(&account, doubt, now_us()) => Presence::Witness,
            Some(_) => Presence::Answers,
        }
    }
}

/// Whether the member that gave `account` vouches for this node.
fn is_witness(account: &Account, doubt: Doubt, now_us: u64) -> bool {
    // This node's clock decides, because a virtual machine that resumes an old snapshot also resumes its time.
    let is_recent = |led_us: u64| led_us.abs_diff(now_us) <= AGE_US_MAX;
    // A member that was cut off has missed as much as one that was off, and a copy may be of any age.
    account.is_proceeding || (doubt == Doubt::LongOff && account.led_us.is_some_and(is_recent))
}

/// Ends this node's wait if it can, and notes whether it is a witness. Runs after each poll.
pub(super) async fn review(core: &Arc<Core>) -> Result<()> {
    let cluster = &core.cluster;
    let history = &cluster.history;
    review_passed_over(core).await;
    let standing = cluster.standing()?;
    review_doubt(core, &standing.members).await?;
    let has_leader = history.is_current() && cluster.leader_in_reach(&standing).is_some();
    history.vigil.lock().record_poll(now_us(), has_leader);
    Ok(())
}

/// Learns from the others whom the realm has passed over, so that the warning does not depend on any one machine, and
/// forgets those that have answered or were removed.
async fn review_passed_over(core: &Arc<Core>) {
    let cluster = &core.cluster;
    let history = &cluster.history;
    let accounts = cluster.others().into_iter().filter_map(|id| Some(history.recent(id)?.account));
    let mut members = BTreeSet::from_iter(accounts.flat_map(|account| account.passed_over));
    let known = BTreeSet::from_iter(history.memory.get().passed_over.iter().copied());
    members.extend(&known);
    members.retain(|id| {
        let is_member = cluster.links.directory().removed_at(*id).is_none();
        *id != cluster.me && is_member && history.is_absent(*id)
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
    let Some(doubt) = history.memory.get().doubt else { return Ok(()) };
    let doubt = doubt.try_into().unwrap_or(Doubt::Copied);
    let voters = &members.voters;
    // This comes first, so that no member counts as present whose log is not considered below.
    let others = members.all().into_iter().filter(|id| *id != cluster.me);
    let others = BTreeMap::from_iter(others.map(|id| (id, history.presence(id, doubt))));
    if voters.iter().eq([&cluster.me]) && newer_log(core, cluster.others())?.is_some() {
        // No leader will send a sole voter what it lacks, and a learner's saved memory may be too old to tell it.
        history.memory.update(|memory| _ = memory.past.setback.get_or_insert_default());
    }
    let has_witness = others.values().any(|presence| *presence == Presence::Witness);
    if history.has_gone_back() || has_witness || !voters.contains(&cluster.me) {
        end_doubt(core).await;
    } else if !must_wait(voters, &others) {
        let last = cluster.log()?.state()?.last;
        let has_reached_floor = history.floor.lock().is_some_and(|floor| last >= Some(floor));
        match newer_log(core, voters.iter().copied())? {
            Some(newest) if !has_reached_floor => history.lower_floor(newest),
            _ => end_doubt(core).await,
        }
    }
    Ok(())
}

/// Returns the end of the newest log among those of `members` that answer, if it is newer than this node's.
fn newer_log(core: &Core, members: impl IntoIterator<Item = u64>) -> Result<Option<Id>> {
    let history = &core.cluster.history;
    let last = core.cluster.log()?.state()?.last;
    let same_side = members.into_iter().filter(|id| history.fork(*id).is_none());
    let newest = same_side.filter_map(|id| history.recent(id)?.account.last).max();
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
        let runs = |id: &&u64| **id == cluster.me || !history.is_absent(**id);
        let running = voters.iter().filter(runs).count();
        if running * 2 <= voters.len() {
            return Err(Error::conflict(format!(
                "realm: cannot proceed with {running} of its {} voters; start another machine, or see `althing status`",
                voters.len()
            )));
        }
        tracing::warn!("told to proceed without the members that are off");
        let mut absent = cluster.others();
        absent.retain(|id| history.is_absent(*id));
        history.memory.update(|memory| memory.passed_over = absent);
        end_doubt(&self.core).await;
        *history.told_to_proceed.lock() = Some(Instant::now());
        while let Err(error) = cluster.read_index().await {
            if !history.is_proceeding() {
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
    fn a_recent_leader_vouches_only_for_a_machine_that_was_merely_off() {
        let now_us = 3 * AGE_US_MAX;
        for (led_us, is_recent) in [
            (None, false),
            (Some(2 * AGE_US_MAX - 1), false),
            (Some(2 * AGE_US_MAX), true),
            (Some(now_us), true),
        ] {
            let account = Account { led_us, ..Account::default() };
            assert_eq!(is_witness(&account, Doubt::LongOff, now_us), is_recent, "{led_us:?}");
            assert!(!is_witness(&account, Doubt::Copied, now_us), "{led_us:?}");
        }
    }
}
