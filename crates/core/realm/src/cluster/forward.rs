//! Forwards leader-only work to the leader, so that any node can accept any request.
//!
//! Resending an envelope is idempotent thanks to its author, session and sequence number, so a node retries across
//! leader changes. Once any attempt may have taken effect, a later rejection is reported as `unavailable`.

use super::{
    Cluster, Comparison, history, kind,
    live::{InLog, LiveMember},
    message::Outcomes,
};
use crate::{halt::internal, intake::Origin, realm::Core};
use althing_log::Leadership;
use althing_protocol::{Error, Kind, Result, decode, v1};
use bytes::Bytes;
use futures::FutureExt;
use prost::Message;
use std::{sync::Arc, time::Duration};
use tokio::time::{Instant, sleep, timeout_at};

/// How long to retry a caller's envelope: long enough for several elections.
const SUBMIT_WAIT: Duration = Duration::from_secs(10);
/// Timeout for the leader's answer. The leader may have to compile an image. The connection reports a lost leader
/// sooner.
const ANSWER_WAIT: Duration = Duration::from_secs(120);
/// How long to retry a read request to the leader.
const READ_WAIT: Duration = Duration::from_secs(5);
/// The delay between attempts.
const PAUSE: Duration = Duration::from_millis(20);

/// While there is no leader, how often to check whether the voters respond.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Upper bound on the time to detect that a voter is back online.
const AWAY_WAIT: Duration = Duration::from_millis(2_500);
/// Retry delay suggested to callers while there is no quorum, in milliseconds. Long, because an operator must
/// intervene.
const AWAY_RETRY_MS: u64 = 30_000;

pub(super) enum Leader {
    Here,
    At(u64),
    Nowhere,
}

/// Why a submission attempt failed.
#[derive(Debug)]
enum Failed {
    /// The envelope was not proposed, so it can be retried here or on another node.
    NotBegun(Error),
    /// An intake or connection error. If it is `unavailable`, the envelope may have taken effect.
    Said(Error),
}

impl From<Failed> for Error {
    fn from(failed: Failed) -> Self {
        match failed {
            Failed::NotBegun(error) | Failed::Said(error) => error,
        }
    }
}

/// What to do after a failed attempt.
#[derive(Debug, PartialEq, Eq)]
enum Next {
    /// Retry, or return this error if the deadline has passed.
    Again(Error),
    /// Return this error.
    Give(Error),
}

#[derive(Debug, Default)]
struct Tries {
    /// Whether an earlier attempt may have appended the envelope to the log.
    may_be_done: bool,
}

impl Tries {
    fn after(&mut self, failed: Failed) -> Next {
        let is_said = matches!(failed, Failed::Said(_));
        let error = Error::from(failed);
        match error.kind {
            Kind::Unavailable => {
                self.may_be_done |= is_said;
                Next::Again(error)
            }
            // Keep retrying: a full queue only delays learning the earlier attempt's outcome.
            Kind::Exhausted if self.may_be_done => Next::Again(unknown(error)),
            _ if self.may_be_done => Next::Give(unknown(error)),
            _ => Next::Give(error),
        }
    }
}

fn unknown(error: Error) -> Error {
    let message = format!(
        "{}; an earlier attempt was interrupted and may have taken effect: check before you try again, or send \
         the same envelope, which takes effect only once",
        error.message
    );
    Error { kind: Kind::Unavailable, message, ..error }
}

impl Core {
    /// Submits an envelope through the current leader, and waits for its outcomes.
    ///
    /// # Errors
    /// Any rejection from the leader's intake, or `unavailable` if the outcome is unknown.
    pub(crate) async fn route(
        self: &Arc<Self>,
        envelope: v1::Envelope,
        origin: &Origin,
    ) -> Result<Vec<v1::Outcome>> {
        self.cluster.check_decides()?;
        let begun = Instant::now();
        let until = begun + SUBMIT_WAIT;
        let mut tries = Tries::default();
        loop {
            self.stop.check()?;
            let tried = match self.cluster.leader()? {
                Leader::Here => {
                    let entered = self.enter_as_leader(envelope.clone(), origin);
                    let entered = self.cluster.while_quorum_answers(entered).await;
                    entered.unwrap_or_else(|e| Err(Failed::Said(e)))
                }
                Leader::At(id) => {
                    let sent = self.cluster.send_to_leader(id, &envelope);
                    let asked = self.cluster.while_it_leads(id, sent).boxed().await;
                    asked.map_err(Failed::Said).and_then(read)
                }
                Leader::Nowhere => {
                    let why = self.cluster.history.check_current().err();
                    Err(Failed::NotBegun(why.unwrap_or_else(no_leader)))
                }
            };
            let error = match tried.map_err(|failed| tries.after(failed)) {
                Ok(outcomes) => return Ok(outcomes),
                Err(Next::Give(error)) => return Err(error),
                Err(Next::Again(error)) => error,
            };
            // A single-node realm has no other leader to retry with.
            if self.cluster.is_alone() || Instant::now() + PAUSE >= until {
                return Err(error);
            }
            if let Some(away) = self.cluster.quorum_is_away(begun) {
                return Err(if tries.may_be_done { unknown(away) } else { away });
            }
            self.cluster.wait_for_leader(until).await;
        }
    }

    /// Submits an envelope to the local intake. A rejection is only final if this node is still the leader, because a
    /// newer state might accept the envelope.
    async fn enter_as_leader(
        self: &Arc<Self>,
        envelope: v1::Envelope,
        origin: &Origin,
    ) -> Result<Vec<v1::Outcome>, Failed> {
        self.cluster.prepare_to_lead(&self.progress).await.map_err(Failed::NotBegun)?;
        let entered = self.queue_at_intake(envelope, origin).await;
        if entered.as_ref().is_err_and(depends_on_state) {
            // Confirm leadership with a majority.
            let leads = async { Ok(self.cluster.log()?.read_index().await?) };
            leads.boxed().await.map_err(Failed::NotBegun)?;
        }
        entered.map_err(Failed::Said)
    }

    /// Handles an envelope forwarded by another member.
    pub(super) async fn answer_forwarded(self: &Arc<Self>, body: &[u8]) -> Result<Bytes> {
        let envelope: v1::Envelope = decode("envelope", body)?;
        let answer = match self.enter_as_leader(envelope, &Origin::Elsewhere).await {
            Ok(outcomes) => Outcomes { outcomes, not_begun: None },
            Err(Failed::NotBegun(error)) => {
                Outcomes { outcomes: Vec::new(), not_begun: Some((&error).into()) }
            }
            Err(Failed::Said(error)) => return Err(error),
        };
        Ok(answer.encode_to_vec().into())
    }
}

impl Cluster {
    pub(super) fn leader(&self) -> Result<Leader> {
        let Leadership { leads, leader, .. } = self.standing()?;
        Ok(match leader {
            _ if leads => Leader::Here,
            Some(id) if id != self.me && self.history.fork(id).is_none() => Leader::At(id),
            _ => Leader::Nowhere,
        })
    }

    async fn send_to_leader(&self, id: u64, envelope: &v1::Envelope) -> Result<Outcomes> {
        let body = Bytes::from(envelope.encode_to_vec());
        let answer = self.links.ask(id, kind::SUBMIT, body, ANSWER_WAIT).await?;
        // A malformed response is not a rejection: the envelope may have taken effect.
        decode("outcomes of the leader", &answer).map_err(internal)
    }

    /// Returns an index that covers every write acknowledged before this call.
    ///
    /// # Errors
    /// `unavailable` if there is no leader or it is unreachable.
    pub(crate) async fn read_index(&self) -> Result<u64> {
        if self.observes() {
            let guide = self.guide.get().ok_or_else(|| internal("an observer without a guide"))?;
            return guide().await;
        }
        let begun = Instant::now();
        let until = begun + READ_WAIT;
        loop {
            // A read waiting on the only other voter fails if that voter leaves. A retry then succeeds locally.
            let was_alone = self.is_alone();
            let tried = match self.history.check_current().and(Ok(self.leader()?)) {
                Err(error) => Err(error),
                Ok(Leader::Here) => {
                    let log = self.log()?;
                    let asked = self.while_quorum_answers(log.read_index()).await;
                    asked.and_then(|index| index.map_err(Error::from))
                }
                Ok(Leader::At(id)) => self.while_it_leads(id, self.read_index_of(id)).await,
                Ok(Leader::Nowhere) => Err(no_leader()),
            };
            match tried {
                Err(error) if error.kind == Kind::Unavailable && !was_alone => {
                    if Instant::now() + PAUSE >= until {
                        return Err(error);
                    }
                    if let Some(away) = self.quorum_is_away(begun) {
                        return Err(away);
                    }
                    self.wait_for_leader(until).await;
                }
                tried => return tried,
            }
        }
    }

    async fn read_index_of(&self, id: u64) -> Result<u64> {
        // A read index from a forked history could make stale local state look current.
        if !self.is_compared(id) {
            return Err(no_leader());
        }
        let ask = self.links.ask(id, kind::READ_INDEX, Bytes::new(), READ_WAIT);
        let index = <[u8; 8]>::try_from(&ask.await?[..]);
        index.map(u64::from_le_bytes).map_err(|_| Error::internal("read index: not 8 bytes"))
    }

    /// Runs `asking`, but aborts if `id` is replaced as leader so that the caller can retry. A frozen leader's
    /// connection looks alive for a while, and the request would hang.
    async fn while_it_leads<T>(
        &self,
        id: u64,
        asking: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let mut watch = self.log()?.watch();
        let deposed = watch.wait_for(|now| now.leader.is_some_and(|leader| leader != id));
        tokio::select! {
            answer = asking => answer,
            _ = deposed => Err(Error::unavailable(format!(
                "member {id}: is no longer the leader and has not responded; try again"
            ))),
        }
    }

    pub(crate) fn is_alone(&self) -> bool {
        self.standing().is_ok_and(|standing| {
            standing.leads && standing.members.voters.len() + standing.members.learners.len() <= 1
        })
    }

    /// Returns a no-quorum error if at least half of the voters are unresponsive, or a voter waits for a member that is.
    /// Returns `None` within `AWAY_WAIT` of `asked`, because they may have just reconnected.
    fn quorum_is_away(&self, asked: Instant) -> Option<Error> {
        if asked.elapsed() < AWAY_WAIT {
            return None;
        }
        let live = self.live_report(None).ok()?;
        let members = || live.members.values();
        if members().any(|it| it.history() == Comparison::Waiting)
            && members().any(|it| it.silence().is_some())
        {
            return Some(history::waiting().retry_after_ms(AWAY_RETRY_MS));
        }
        let directory = self.links.directory();
        let votes = |member: &&LiveMember| member.in_log() == InLog::Voter;
        let voters = live.members.values().filter(votes).count();
        let name = |id: u64| match directory.peer(id) {
            Ok(peer) if !peer.address.is_empty() => format!("{id} ({})", peer.address),
            _ => id.to_string(),
        };
        let silent = live.members.iter().filter(|(_, it)| votes(it) && it.silence().is_some());
        let forked = silent.clone().find_map(|(id, _)| self.history.check_same_side(*id).err());
        let silent: Vec<String> = silent.map(|(id, _)| name(*id)).collect();
        (silent.len() * 2 >= voters && !silent.is_empty()).then(|| {
            if let Some(mut forked) = forked {
                forked.message += "; what this node has can be read with the freshness `local`";
                return forked.retry_after_ms(AWAY_RETRY_MS);
            }
            // Do not suggest recovery: the other members are running, so it would split the realm.
            if let Some(refusal) = self.pulse.refusal_as_copy().or_else(|| self.pulse.refusal()) {
                return Error::unavailable(format!("the other members refuse this node: {refusal}"))
                    .retry_after_ms(AWAY_RETRY_MS);
            }
            Error::unavailable(format!(
                "{} of {voters} voters are not responding: {}; start their nodes, or give their new addresses \
                 with `althing up --meet`; what this node has applied can be read with the freshness `local`; if \
                 they are permanently lost, see `althing recover --help`",
                silent.len(),
                silent.join(", ")
            ))
            .retry_after_ms(AWAY_RETRY_MS)
        })
    }

    /// Runs `doing`, but aborts if the quorum is lost. A leader without a majority would otherwise wait for ever.
    ///
    /// # Errors
    /// `unavailable` once at least half of the voters are offline.
    async fn while_quorum_answers<T>(&self, doing: impl Future<Output = T>) -> Result<T> {
        let begun = Instant::now();
        let away = async {
            loop {
                sleep(POLL_INTERVAL).await;
                if let Some(away) = self.quorum_is_away(begun) {
                    return away;
                }
            }
        };
        tokio::select! {
            done = doing => Ok(done),
            away = away => Err(away),
        }
    }

    /// Pauses, then waits for a leader, at most for `POLL_INTERVAL` or until `until`.
    async fn wait_for_leader(&self, until: Instant) {
        sleep(PAUSE).await;
        let Ok(log) = self.log() else { return };
        let mut watch = log.watch();
        let led = watch.wait_for(|now| now.leader.is_some());
        // Ignore the timeout. The caller reports the last attempt's error.
        let _ = timeout_at(until.min(Instant::now() + POLL_INTERVAL), led).await;
    }
}

fn read(answer: Outcomes) -> Result<Vec<v1::Outcome>, Failed> {
    match answer.not_begun {
        Some(failure) => Err(Failed::NotBegun((&failure).into())),
        None => Ok(answer.outcomes),
    }
}

/// Whether the refusal may depend on the state.
fn depends_on_state(error: &Error) -> bool {
    matches!(error.kind, Kind::Denied | Kind::NotFound | Kind::Conflict | Kind::Invalid)
}

pub(super) fn no_leader() -> Error {
    Error::unavailable(
        "there is no leader at the moment: too few voters can reach each other; see `althing members`, try \
         again, or read with the freshness `local`",
    )
    .retry_after_ms(500)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{
        key, run,
        three::{Three, end},
    };
    use althing_protocol::{Batch, sign, sys};

    #[derive(Clone, Copy, Debug)]
    enum Then {
        Again(Kind),
        Give(Kind),
    }
    use Then::{Again, Give};

    /// Each case lists a sequence of failures and the expected action after each.
    #[test]
    fn a_refusal_after_an_uncertain_attempt_is_an_unknown_outcome() {
        let said = |kind| Failed::Said(Error::new(kind, "x"));
        let not_begun = || Failed::NotBegun(no_leader());
        let full = || Failed::Said(Error::exhausted("x").retry_after_ms(50));
        let cases: [(Vec<Failed>, Vec<Then>); 6] = [
            (vec![said(Kind::Denied)], vec![Give(Kind::Denied)]),
            // Nothing was proposed, so the caller may retry, even with a new sequence number.
            (vec![full()], vec![Give(Kind::Exhausted)]),
            (
                vec![not_begun(), not_begun(), full()],
                vec![Again(Kind::Unavailable), Again(Kind::Unavailable), Give(Kind::Exhausted)],
            ),
            (
                vec![not_begun(), said(Kind::NotFound)],
                vec![Again(Kind::Unavailable), Give(Kind::NotFound)],
            ),
            // The first leader may have proposed the envelope before failing.
            (
                vec![said(Kind::Unavailable), full(), not_begun(), said(Kind::Denied)],
                vec![
                    Again(Kind::Unavailable),
                    Again(Kind::Unavailable),
                    Again(Kind::Unavailable),
                    Give(Kind::Unavailable),
                ],
            ),
            (
                vec![said(Kind::Unavailable), said(Kind::Internal)],
                vec![Again(Kind::Unavailable), Give(Kind::Unavailable)],
            ),
        ];
        for (failures, expected) in cases {
            let mut tries = Tries::default();
            for (failed, then) in failures.into_iter().zip(expected) {
                let what = format!("{failed:?} after {tries:?}");
                match (tries.after(failed), then) {
                    (Next::Again(error), Again(kind)) | (Next::Give(error), Give(kind)) => {
                        assert_eq!(error.kind, kind, "{what}");
                    }
                    (next, _) => panic!("{next:?}, wants {then:?}: {what}"),
                }
            }
        }
        let waits = unknown(Error::exhausted("queue: full").retry_after_ms(50));
        assert_eq!(waits.retry_after_ms, Some(50));
        assert!(waits.message.contains("queue: full; an earlier attempt"), "{waits}");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn an_unconfirmed_leader_does_not_refuse_envelopes() {
        let Three { dir: _dir, first, second, third } = Three::new().await;
        run(&first, sys::put("/a", "1")).await;
        let leader = first.standing().unwrap().leader.unwrap();
        let nodes = [first, second, third].into_iter();
        let (mut leads, others): (Vec<_>, Vec<_>) =
            nodes.partition(|node| node.core.cluster.me == leader);
        let leads = leads.remove(0);
        let batch = Batch {
            realm: leads.id(),
            author: key(1).public(),
            session: 99,
            sequence: 1,
            instructions: vec![sys::put("/a", "2")],
        };
        let enter = || leads.core.enter_as_leader(sign(&key(1), batch.clone()), &Origin::Elsewhere);
        match enter().await {
            Err(Failed::Said(error)) => assert_eq!(error.kind, Kind::NotFound, "{error}"),
            other => panic!("{other:?}"),
        }
        for node in others {
            end(node).await;
        }
        assert!(leads.standing().unwrap().leads, "it has not heard of another");
        match enter().await {
            // A majority may have opened the session since.
            Err(Failed::NotBegun(error)) => assert_eq!(error.kind, Kind::Unavailable, "{error}"),
            other => panic!("{other:?}"),
        }
        end(leads).await;
    }
}
