//! The history comparison that members run on each new connection and in each poll.

use super::{
    Compared, Comparison, Fork, ForkSide,
    chain::{Chain, Point, have_one_leader, id_of},
    gate::too_old,
    introduction,
    memory::KnownFork,
    past::{Mark, Past},
    save,
};
use crate::{
    blocking_with,
    cluster::{kind, message},
    now_us,
    realm::Core,
    replica::RealmLog,
};
use althing_log::Id;
use althing_protocol::{Cause, Kind, Result};
use bytes::Bytes;
use futures::{FutureExt, future::BoxFuture};
use prost::Message;
use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

const ANSWER_WAIT: Duration = Duration::from_secs(1);
/// How many entries before a fork are compared one by one.
const LOOK_BACK_MAX: usize = 8;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Question {
    /// The entry at which to compare.
    #[prost(uint64, tag = "1")]
    pub(super) index: u64,
    /// The requester's record of the responder's progress.
    #[prost(message, optional, tag = "2")]
    pub(super) seen: Option<Mark>,
    /// Requests the responder's records of all members.
    #[prost(bool, tag = "3")]
    pub(super) wants_pasts: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Answer {
    #[prost(message, required, tag = "1")]
    pub(super) account: Account,
    /// History fingerprint at the requested index, or at the responder's last entry if that is earlier.
    #[prost(message, optional, tag = "2")]
    pub(super) point: Option<Point>,
    /// The responder's record of the requester's progress.
    #[prost(message, optional, tag = "3")]
    pub(super) seen: Option<Mark>,
    /// Whether the request's progress record proves that the responder was rolled back.
    #[prost(bool, tag = "4")]
    confirms_setback: bool,
    /// A fork that the responder has detected between itself and the requester.
    #[prost(message, optional, tag = "5")]
    pub(super) fork: Option<Fork>,
    /// Token that authenticates the requester if the responder is later rolled back.
    #[prost(bytes = "vec", tag = "6")]
    pass: Vec<u8>,
    /// The responder's restart history, if the request's progress record is from a different run.
    #[prost(message, optional, tag = "7")]
    past: Option<Past>,
    /// The other members' restart histories, if requested.
    #[prost(btree_map = "uint64, message", tag = "8")]
    pasts: BTreeMap<u64, Past>,
}

/// A member's self-reported log status.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Account {
    #[prost(message, required, tag = "1")]
    pub(super) mark: Mark,
    #[prost(bool, tag = "2")]
    pub(super) has_gone_back: bool,
    /// Id of the member's last log entry.
    #[prost(message, optional, tag = "3")]
    pub(super) last: Option<Id>,
    #[prost(message, optional, tag = "4")]
    pub(super) applied: Option<Id>,
    #[prost(message, required, tag = "5")]
    pub(super) side: ForkSide,
    /// The voters according to the member's log.
    #[prost(uint64, repeated, tag = "6")]
    pub(super) voters: Vec<u64>,
    /// Members that recently acknowledged this member as leader, if it is one.
    #[prost(uint64, repeated, tag = "7")]
    pub(super) followers: Vec<u64>,
    #[prost(bool, tag = "8")]
    pub(super) has_replaced_writes: bool,
    /// Whether the member may be an old copy, and waits for a [witness](super::witness).
    #[prost(bool, tag = "9")]
    pub(super) is_waiting: bool,
    /// Whether a person has just told the member to proceed.
    #[prost(bool, tag = "10")]
    pub(super) is_proceeding: bool,
    #[prost(uint64, repeated, tag = "11")]
    pub(super) passed_over: Vec<u64>,
    /// When the member last had a leader, unless it has slept since.
    #[prost(uint64, optional, tag = "12")]
    pub(super) led_us: Option<u64>,
}

impl Account {
    pub(super) fn own(core: &Core, log: &RealmLog) -> Result<Self> {
        let view = core.store.view();
        let applied = id_of(view.applied());
        let last = log.state()?.last;
        // An entry may be applied before it is flushed, and a flushed entry from a different leader may still be
        // overwritten.
        let held = applied.zip(log.flushed()).filter(|(one, other)| have_one_leader(*one, *other));
        let held = held.map_or(0, |(applied, flushed)| applied.index.min(flushed.index));
        let mut followers = log.progress();
        let lately = 2 * core.options.election_timeout;
        followers
            .retain(|_, it| it.heard_ms_ago.is_some_and(|ms| Duration::from_millis(ms) <= lately));
        let voters = log.membership().voters.into_iter().collect();
        let is_waiting = core.cluster.history.doubt().is_some();

        let memory = core.cluster.history.memory.get();
        // After a fork or a restart, the log may end with acknowledged but unapplied writes.
        let committed = core.cluster.history.committed_at_start.load(Ordering::Relaxed);
        let kept = memory.forks.values().map(|known| known.fork.ours.last).chain([committed]).max();
        let kept = kept.min(last.map(|last| last.index)).unwrap_or(0);
        Ok(Self {
            mark: memory.past.mark(held),
            has_gone_back: memory.past.setback.is_some(),
            last,
            applied,
            side: ForkSide {
                member: core.cluster.me,
                last: view.applied().index.max(kept),
                last_us: view.applied().timestamp_us,
            },
            voters,
            followers: followers.into_keys().collect(),
            has_replaced_writes: core.cluster.history.has_replaced_writes.load(Ordering::Relaxed),
            is_waiting,
            is_proceeding: core.cluster.history.is_proceeding(),
            passed_over: memory.passed_over.clone(),
            led_us: core.cluster.history.vigil.lock().led_us(now_us()),
        })
    }
}

/// Handles a comparison request from member `from`, even after the realm has stopped.
pub(crate) async fn answer(core: &Arc<Core>, from: u64, body: &[u8]) -> Result<Bytes> {
    let Question { index, seen: our_mark, wants_pasts } =
        message::read("question about the history", body)?;
    let log = core.cluster.log()?;
    let confirms_setback = hear(core, from, our_mark, reached(core, &log)?).await;
    let account = Account::own(core, &log)?;
    let seen = remembered(core, &log, from);
    let index = index.min(account.side.last);
    let point = with_chain(core, move |chain| chain.point(index)).await?;
    let known = core.cluster.history.memory.get().forks.get(&from).copied();
    let fork = known.filter(|known| !known.is_hearsay).map(|known| known.fork);
    let pass = introduction::pass(core, &core.cluster.links.directory().peer(from)?.key)?
        .as_bytes()
        .to_vec();
    let memory = core.cluster.history.memory.get();
    let knows_this_run = our_mark.is_some_and(|mark| mark.is_of_same_run(account.mark));
    let past = (!knows_this_run).then(|| memory.past.clone());
    let pasts = if wants_pasts { memory.pasts.clone() } else { BTreeMap::new() };
    Ok(Answer { account, point, seen, confirms_setback, fork, pass, past, pasts }
        .encode_to_vec()
        .into())
}

/// Compares histories with `member`, and records the result.
///
/// # Errors
/// Fails if the member does not respond, or its release is too old. A fork is not an error.
pub(crate) fn compare(core: &Arc<Core>, member: u64) -> BoxFuture<'_, Result<()>> {
    // Boxed to keep the future for each Raft message small.
    async move {
        let log = core.cluster.log()?;
        let history = &core.cluster.history;
        let matched = log.progress().get(&member).and_then(|progress| progress.matched);
        let compared = match examine(core, &log, member).await {
            // Releases that may not share a cluster with this one do not know the request.
            Err(error) if error.kind == Kind::Invalid => {
                history.too_old.lock().insert(member, Instant::now());
                return Err(too_old(member));
            }
            Err(error) if error.is(Cause::UnknownMember) => {
                return introduction::introduce(core, member).await.and(Err(error));
            }
            examined => examined?,
        };
        // A member that lost committed entries has now been notified, and withholds its vote.
        if compared.account.last.map(|last| last.index) < matched {
            log.allow_reversion(member).await?;
        }
        let mut all = history.compared.lock();
        if all.get(&member).is_none_or(|known| known.answered < compared.answered) {
            all.insert(member, compared);
        }
        Ok(())
    }
    .boxed()
}

async fn examine(core: &Arc<Core>, log: &RealmLog, member: u64) -> Result<Compared> {
    let mut ours = Account::own(core, log)?.side;
    let wants_pasts = core.cluster.leader_in_reach(&log.standing()).is_none();
    let question = Question { index: ours.last, seen: remembered(core, log, member), wants_pasts };
    let answer = ask(core, member, question).await?;
    let answered = Instant::now();
    hear(core, member, answer.seen, reached(core, log)?).await;

    let mut comparison = judge(core, answer.point.clone()).await?;
    if (answer.confirms_setback || shows_setback_of_third(core, &answer))
        && let Some(last) = contradicted_write(core, log, member).await?
    {
        (comparison, ours.last) = (Comparison::Forked, last);
    }
    let known = core.cluster.history.memory.get().forks.get(&member).copied();
    let fork = match comparison {
        Comparison::Forked => {
            let theirs = answer.account.side;
            let shared = match known {
                Some(known) => known.fork.shared,
                None => last_shared(core, member, ours.last.min(theirs.last)).await?,
            };
            Some(KnownFork { fork: Fork { shared, ours, theirs }, is_hearsay: false })
        }
        _ if known.is_some_and(|known| !is_over(&known, comparison, ours)) => known,
        _ => answer.fork.map(|fork| KnownFork { fork: fork.mirrored(), is_hearsay: true }),
    };
    remember(core, member, &answer, fork, known).await;
    if answer.account.has_gone_back {
        comparison = Comparison::WentBack;
    } else if answer.account.is_waiting {
        comparison = Comparison::Waiting;
    }
    Ok(Compared { answered, upto: ours.last, comparison, account: answer.account })
}

/// Returns whether the responder's records and the local ones together prove that a third member was rolled back.
fn shows_setback_of_third(core: &Core, answer: &Answer) -> bool {
    let memory = core.cluster.history.memory.get();
    answer.pasts.iter().any(|(id, past)| {
        memory.pasts.get(id).is_some_and(|known| known.contradicts(past))
            || memory.marks.get(id).is_some_and(|seen| past.restarted_before(*seen))
    })
}

/// Returns whether a comparison up to the end of `ours` disproves a known fork, e.g. after the correct disk was
/// reinstalled.
fn is_over(known: &KnownFork, comparison: Comparison, ours: ForkSide) -> bool {
    // A slow comparison may predate the fork's detection, and so not cover the fork point.
    known.is_hearsay || (comparison == Comparison::Same && ours.last > known.fork.shared)
}

/// Returns the last unapplied write if it conflicts with `member`'s history. After a power cut, such writes may be
/// committed without being marked so. Raft would overwrite them, which is only correct if no voter was rolled back.
async fn contradicted_write(core: &Arc<Core>, log: &RealmLog, member: u64) -> Result<Option<u64>> {
    if core.cluster.leader_in_reach(&log.standing()).is_some() {
        return Ok(None);
    }
    let last = log.last()?.unwrap_or(0);
    let write = with_chain(core, move |chain| chain.last_unapplied_write(last)).await?;
    let Some(write) = write else { return Ok(None) };
    Ok((compare_at(core, member, write).await? == Comparison::Forked).then_some(write))
}

/// Binary-searches for the last shared entry before `differs`. The result is a lower bound, since old entries may be
/// unavailable.
async fn last_shared(core: &Arc<Core>, member: u64, mut differs: u64) -> Result<u64> {
    let mut shared = 0;
    let mut next = 0_u64;
    while next < differs {
        let middle = next.midpoint(differs);
        match compare_at(core, member, middle).await? {
            Comparison::Forked => differs = middle,
            Comparison::NotCompared => next = middle + 1,
            _ => (shared, next) = (middle, middle + 1),
        }
    }
    // Once truncated, a leader's entries before its first write cannot be compared. If the search met one, it skipped
    // the shared writes before it.
    for index in (shared + 1..differs).rev().take(LOOK_BACK_MAX) {
        if compare_at(core, member, index).await? == Comparison::Same {
            return Ok(index);
        }
    }
    Ok(shared)
}

/// Records the member's progress, and `fork` in place of `known`.
async fn remember(
    core: &Arc<Core>,
    member: u64,
    answer: &Answer,
    fork: Option<KnownFork>,
    known: Option<KnownFork>,
) {
    let told = answer.account.mark;
    let is_news = core.cluster.history.memory.update(|memory| {
        if let Some(fork) = fork {
            memory.forks.insert(member, fork);
        } else if known.is_some() {
            memory.forks.remove(&member);
        }
        memory.passes.insert(member, answer.pass.clone());
        let seen = memory.marks.entry(member).or_default();
        // Keep the old progress record as evidence of the rollback until the member catches up.
        if answer.account.has_gone_back || told.returns < seen.returns {
            return false;
        }
        memory.pasts.extend(answer.past.clone().map(|past| (member, past)));
        let is_new_run = !told.is_of_same_run(*seen);
        let is_new_hour = told.hours > seen.hours;
        *seen = if is_new_run { told } else { told.or_later(*seen) };
        is_new_run || is_new_hour
    });
    if let (Some(new), None) = (fork, known) {
        tracing::error!(
            member,
            after_entry = new.fork.shared,
            "a member has other writes than this node; both keep theirs: see `althing status`"
        );
    }
    if is_news || fork.is_some() != known.is_some() {
        save(core).await;
    }
}

/// Checks `member`'s record of this node's progress for a rollback. See [`Past::hear`](super::past::Past::hear).
pub(super) async fn hear(core: &Arc<Core>, member: u64, seen: Option<Mark>, reached: u64) -> bool {
    let (Some(seen), history) = (seen, &core.cluster.history) else { return false };
    let (shows_setback, is_news) = history.memory.update(|memory| {
        let before = memory.past.setback;
        let shows_setback = memory.past.hear(member, seen, reached);
        (shows_setback, before.is_none() && memory.past.setback.is_some())
    });
    if is_news {
        tracing::warn!(
            told_by = member,
            "this node was started from an old copy of its data; it takes no part until it has caught up"
        );
        save(core).await;
    }
    shows_setback
}

/// Returns `member`'s last known progress. On the leader, this includes entries acknowledged since the last poll.
fn remembered(core: &Core, log: &RealmLog, member: u64) -> Option<Mark> {
    let matched = log.progress().get(&member).and_then(|progress| progress.matched);
    let committed = matched.unwrap_or(0).min(core.progress.applied());
    let mark = *core.cluster.history.memory.get().marks.get(&member)?;
    Some(Mark { held: mark.held.max(committed), ..mark })
}

/// Returns the highest index in the log or the state. The state can be ahead, because snapshots are installed there
/// first.
fn reached(core: &Core, log: &RealmLog) -> Result<u64> {
    Ok(log.last()?.unwrap_or(0).max(core.progress.applied()))
}

pub(super) async fn ask(core: &Core, member: u64, question: Question) -> Result<Answer> {
    let question = question.encode_to_vec().into();
    let answer = core.cluster.links.ask(member, kind::HISTORY, question, ANSWER_WAIT).await?;
    message::read("history of a member", &answer)
}

async fn compare_at(core: &Arc<Core>, member: u64, index: u64) -> Result<Comparison> {
    judge(core, ask(core, member, Question { index, ..Question::default() }).await?.point).await
}

async fn judge(core: &Arc<Core>, theirs: Option<Point>) -> Result<Comparison> {
    let Some(theirs) = theirs else { return Ok(Comparison::NotCompared) };
    with_chain(core, move |chain| chain.compare(&theirs)).await
}

pub(super) async fn with_chain<T: Send + 'static>(
    core: &Arc<Core>,
    read: impl FnOnce(&Chain<'_>) -> Result<T> + Send + 'static,
) -> Result<T> {
    blocking_with(core, |core| read(&Chain::new(core, &*core.cluster.log()?))).await
}
