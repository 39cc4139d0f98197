//! The history comparison that members run on each new connection and in each poll.

use super::{
    Compared, Comparison, Fork, ForkSide,
    chain::{Chain, Point, have_one_leader, id_of},
    introduction,
    memory::KnownFork,
    past::{Mark, Past},
    save,
};
use crate::{
    blocking_with,
    cluster::{kind, message},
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
    /// The history at the entry in question, or at its own end if that comes first.
    #[prost(message, optional, tag = "2")]
    pub(super) point: Option<Point>,
    /// The responder's record of the requester's progress.
    #[prost(message, optional, tag = "3")]
    pub(super) seen: Option<Mark>,
    /// The record in the request shows that the responder was rolled back.
    #[prost(bool, tag = "4")]
    confirms_setback: bool,
    /// A fork between the two that the answering member has found.
    #[prost(message, optional, tag = "5")]
    pub(super) fork: Option<Fork>,
    /// Authenticates the requester to an older copy of the responder.
    #[prost(bytes = "vec", tag = "6")]
    pass: Vec<u8>,
    /// The responder's record of itself, if the record in the request is from another run.
    #[prost(message, optional, tag = "7")]
    past: Option<Past>,
    /// Its records of the other members, on request.
    #[prost(btree_map = "uint64, message", tag = "8")]
    pasts: BTreeMap<u64, Past>,
}

/// A member's description of itself.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Account {
    #[prost(message, required, tag = "1")]
    pub(super) mark: Mark,
    #[prost(bool, tag = "2")]
    pub(super) has_gone_back: bool,
    /// The last entry of its log.
    #[prost(message, optional, tag = "3")]
    pub(super) last: Option<Id>,
    #[prost(message, optional, tag = "4")]
    pub(super) applied: Option<Id>,
    #[prost(message, required, tag = "5")]
    pub(super) side: ForkSide,
    /// The voters in its log.
    #[prost(uint64, repeated, tag = "6")]
    pub(super) voters: Vec<u64>,
    /// If it leads, the members that have just accepted it as their leader.
    #[prost(uint64, repeated, tag = "7")]
    pub(super) followers: Vec<u64>,
    #[prost(bool, tag = "8")]
    pub(super) has_replaced_writes: bool,
}

impl Account {
    pub(super) fn own(core: &Core, log: &RealmLog) -> Result<Self> {
        let view = core.store.view();
        let applied = id_of(view.applied());
        let last = log.state()?.last;
        // An entry may be applied before it is flushed, and a flushed entry of another leader may yet be replaced.
        let held = applied.zip(log.flushed()).filter(|(one, other)| have_one_leader(*one, *other));
        let held = held.map_or(0, |(applied, flushed)| applied.index.min(flushed.index));
        let mut followers = log.progress();
        let lately = 2 * core.options.election_timeout;
        followers
            .retain(|_, it| it.heard_ms_ago.is_some_and(|ms| Duration::from_millis(ms) <= lately));
        let voters = log.membership().voters.into_iter().collect();

        let memory = core.cluster.history.memory.get();
        // A side of a fork may end with writes that were acknowledged, but are not applied. So may any log just
        // after a start.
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
        })
    }
}

/// Answers member `from`, also after the realm has stopped.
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
/// When the member does not answer. A fork is no error.
pub(crate) fn compare(core: &Arc<Core>, member: u64) -> BoxFuture<'_, Result<()>> {
    // Boxed: this must not enlarge the future of each Raft message.
    async move {
        let log = core.cluster.log()?;
        let history = &core.cluster.history;
        let matched = log.progress().get(&member).and_then(|progress| progress.matched);
        let compared = match examine(core, &log, member).await {
            // An older release does not support this request.
            Err(error) if error.kind == Kind::Invalid => {
                history.memory.update(|memory| memory.marks.remove(&member));
                let comparison = Comparison::NotCompared;
                Compared { answered: Instant::now(), upto: u64::MAX, comparison, account: None }
            }
            Err(error) if error.is(Cause::UnknownMember) => {
                return introduction::introduce(core, member).await.and(Err(error));
            }
            examined => examined?,
        };
        // A member that lost committed entries has just learnt so, and holds back its vote. One of an older release
        // cannot, but leaving it behind would only make it more dangerous.
        let last = compared.account.as_ref().and_then(|account| account.last);
        if last.map(|last| last.index) < matched {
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
    }
    Ok(Compared { answered, upto: ours.last, comparison, account: Some(answer.account) })
}

/// Whether the answering member has met another copy of some third member than this node has.
fn shows_setback_of_third(core: &Core, answer: &Answer) -> bool {
    let memory = core.cluster.history.memory.get();
    answer.pasts.iter().any(|(id, past)| {
        memory.pasts.get(id).is_some_and(|known| known.contradicts(past))
            || memory.marks.get(id).is_some_and(|seen| past.restarted_before(*seen))
    })
}

/// Whether a comparison up to the end of `ours` disproves a fork, as when the right disk was put back.
fn is_over(known: &KnownFork, comparison: Comparison, ours: ForkSide) -> bool {
    // A slow comparison may have begun before the fork was found, and so have ended before it.
    known.is_hearsay || (comparison == Comparison::Same && ours.last > known.fork.shared)
}

/// After a power cut, a node does not know that its last writes were committed. Raft would replace them, which is
/// correct unless a voter was rolled back. Returns the last of them, if the history of `member` contradicts it.
async fn contradicted_write(core: &Arc<Core>, log: &RealmLog, member: u64) -> Result<Option<u64>> {
    if core.cluster.leader_in_reach(&log.standing()).is_some() {
        return Ok(None);
    }
    let last = log.last()?.unwrap_or(0);
    let write = with_chain(core, move |chain| chain.last_unapplied_write(last)).await?;
    let Some(write) = write else { return Ok(None) };
    Ok((compare_at(core, member, write).await? == Comparison::Forked).then_some(write))
}

/// Bisects the entries before `differs`. Old ones may be unknown, so the true answer may be a later entry.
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
        // The old mark is the evidence until the member has caught up.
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

/// Processes `seen`, the record that `member` has of this node. See [`Past::hear`](super::past::Past::hear).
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

/// The last known progress of `member`. A leader also knows what the member has acknowledged since the last poll.
fn remembered(core: &Core, log: &RealmLog, member: u64) -> Option<Mark> {
    let matched = log.progress().get(&member).and_then(|progress| progress.matched);
    let committed = matched.unwrap_or(0).min(core.progress.applied());
    let mark = *core.cluster.history.memory.get().marks.get(&member)?;
    Some(Mark { held: mark.held.max(committed), ..mark })
}

/// A snapshot reaches the state before it reaches the log.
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
