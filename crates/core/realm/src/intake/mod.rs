//! The intake: the checks that an envelope passes before it is proposed.
//!
//! The intake drains the queued envelopes, batch-verifies their signatures and runs the machine's admission check.
//! An envelope that this node has signed passes that check before it is queued, so that its author can send the next
//! at once. Accepted envelopes go to the proposer as scheduled by [`shares`]. Batches grow naturally under load.

mod queue;
mod shares;

pub(crate) use queue::Intake;
pub(crate) use shares::Place;

use crate::{halt::internal, prepare::prepare, proposer::Proposal, realm::Core};
use althing_machine::IntakeDecision;
use althing_operations::task::spawn_blocking;
use althing_protocol::{Batch, Error, NODE_ROLE, PublicKey, Result, v1, verify, verify_all};
use futures::{FutureExt, Stream, stream};
use prost::Message;
use rand::Rng;
use shares::Admitted;
use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};
use tokio::sync::{Notify, OwnedSemaphorePermit, mpsc, oneshot};
use tokio::time::{Instant, timeout_at};

/// Maximum signatures per verification batch. Larger batches are no faster.
pub(crate) const GROUP_MAX: usize = 64;
/// Target number of batches in flight between intake and apply, and the maximum wait to fill one.
const GROUPS_IN_FLIGHT: usize = 3;
const GATHER_WAIT: Duration = Duration::from_millis(1);
/// Batches within both limits are verified inline, which is faster than a round trip to another thread.
const IN_PLACE_SIGNATURES_MAX: usize = 2;
const IN_PLACE_BYTES_MAX: usize = 16 << 10;

/// Sends the outcomes to the waiting submitter.
pub(crate) type Answer = oneshot::Sender<Result<Vec<v1::Outcome>>>;

/// The signer of an envelope.
#[derive(Clone)]
pub(crate) enum Origin {
    /// This node has just signed it, so the signature needs no check. The intake notifies `passed` when it has admitted
    /// and queued the envelope.
    ThisNode {
        passed: Option<Arc<Notify>>,
    },
    Elsewhere,
}

impl Origin {
    fn needs_check(&self) -> bool {
        matches!(self, Self::Elsewhere)
    }
}

/// An envelope queued at the intake. Its permits count against the queue's length and size limits until the outcome is
/// known.
pub(crate) struct Arrival {
    pub(crate) envelope: v1::Envelope,
    pub(crate) batch: Batch,
    /// Whether the signature and the admission are still to be checked.
    pub(crate) needs_check: bool,
    /// The capsules and key that the batch needs, already available on a quorum.
    pub(crate) prepared: Option<v1::Prepared>,
    pub(crate) answer: Answer,
    pub(crate) permits: [OwnedSemaphorePermit; 2],
}

/// Returns a stream of admitted batches. Ends once all senders are dropped and no envelope is queued.
pub(crate) fn passed(
    core: Arc<Core>,
    arrivals: mpsc::Receiver<Arrival>,
) -> impl Stream<Item = Vec<Proposal>> {
    stream::unfold(Entrance { core, arrivals }, |mut entrance| async move {
        Some((entrance.next().await?, entrance))
    })
}

struct Entrance {
    core: Arc<Core>,
    arrivals: mpsc::Receiver<Arrival>,
}

impl Entrance {
    async fn next(&mut self) -> Option<Vec<Proposal>> {
        let Self { core, arrivals } = self;
        let shares = &core.intake.shares;
        let first = tokio::select! {
            first = arrivals.recv() => first,
            () = shares.room() => return Some(take_turns(core, Vec::new())),
        };
        let group = match first {
            Some(first) => gather(core, first, arrivals).await,
            None if shares.waiting() == 0 => return None,
            None => shares.room().map(|()| Vec::new()).await,
        };
        core.checking(is_small(&group), move |core| check(core, group)).await
    }
}

impl Drop for Entrance {
    fn drop(&mut self) {
        self.core.intake.shares.close();
    }
}

/// Collects the next batch. Each batch costs a signature check and a flush, so when many envelopes are in flight this
/// waits briefly for more to arrive.
async fn gather(
    core: &Core,
    first: Arrival,
    arrivals: &mut mpsc::Receiver<Arrival>,
) -> Vec<Arrival> {
    let mut group = vec![first];
    if core.intake.waiting() > 1 {
        // The tasks of other writers may have envelopes ready.
        tokio::task::yield_now().await;
    }
    // Waiting for a larger batch gains nothing while guest execution is the bottleneck.
    let is_busy = core.intake.shares.waiting() > 0;
    let wanted =
        if is_busy { 1 } else { (core.intake.waiting() / GROUPS_IN_FLIGHT).min(GROUP_MAX) };
    let until = Instant::now() + GATHER_WAIT;
    while group.len() < wanted
        && let Ok(Some(next)) = timeout_at(until, arrivals.recv()).await
    {
        group.push(next);
    }
    let room = GROUP_MAX - group.len();
    group.extend(std::iter::from_fn(|| arrivals.try_recv().ok()).take(room));
    group
}

fn is_small(group: &[Arrival]) -> bool {
    let unchecked = group.iter().filter(|arrival| arrival.needs_check);
    let bytes: usize = unchecked.clone().map(|arrival| arrival.envelope.body.len()).sum();
    unchecked.count() <= IN_PLACE_SIGNATURES_MAX && bytes <= IN_PLACE_BYTES_MAX
}

/// Answers the envelopes that need no proposal, and returns those that may be proposed now.
fn check(core: &Core, group: Vec<Arrival>) -> Vec<Proposal> {
    let mut passed = Vec::with_capacity(group.len());
    let unchecked = group.iter().filter(|arrival| arrival.needs_check);
    let unchecked: Vec<_> = unchecked.map(|it| (&it.envelope, it.batch.author)).collect();
    let mut verdicts = verify_all(&unchecked, rand::rng()).into_iter();
    for arrival in group {
        if !arrival.needs_check {
            passed.push(arrival);
            continue;
        }
        let verdict =
            verdicts.next().unwrap_or_else(|| Err(internal("a signature was not checked")));
        match verdict.and_then(|()| admit(core, &arrival.batch)) {
            Ok(IntakeDecision::Propose) => passed.push(arrival),
            Ok(IntakeDecision::Decided(outcomes)) => reply(arrival.answer, Ok(outcomes)),
            Err(error) => reply(arrival.answer, Err(error)),
        }
    }
    take_turns(core, passed)
}

fn take_turns(core: &Core, passed: Vec<Arrival>) -> Vec<Proposal> {
    let is_node = |author: &PublicKey| {
        let grants = core.machine.grants(&core.store.view());
        grants.is_ok_and(|grants| grants.roles(author).any(|role| role == NODE_ROLE))
    };
    let admitted = core.intake.shares.admit(passed, is_node);
    admitted.into_iter().map(|admitted| let_in(core, admitted)).collect()
}

fn admit(core: &Core, batch: &Batch) -> Result<IntakeDecision> {
    core.stop.check()?;
    // Batches that only free space are accepted until the disk is full.
    let frees = |instruction| core.machine.handling(instruction).frees_space;
    if core.disk.is_full() || !batch.instructions.iter().all(frees) {
        core.disk.check(&core.cluster)?;
    }
    let view = core.store.view();
    let now_us = core.cluster.leading_time_us(&core.clock).max(view.applied().timestamp_us);
    core.machine.admit(&view, batch, now_us).map_err(internal)?
}

fn let_in(core: &Core, Admitted { arrival, place }: Admitted) -> Proposal {
    core.verified.add(&arrival.envelope);
    let semantics = core.machine.semantics_field(&arrival.batch);
    let signed =
        v1::Signed { envelope: Some(arrival.envelope), semantics, prepared: arrival.prepared };
    let entry = core.entry(v1::entry::Kind::Signed(signed));
    Proposal { entry, answer: Some(arrival.answer), _permits: Some(arrival.permits), _place: place }
}

/// Returns the system time in microseconds since the Unix epoch.
pub fn now_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

/// Sends the result to the submitter, if it is still waiting.
pub(crate) fn reply(answer: Answer, result: Result<Vec<v1::Outcome>>) {
    let _ = answer.send(result);
}

impl Core {
    /// Encodes an entry with the current time and a fresh seed.
    pub(crate) fn entry(&self, kind: v1::entry::Kind) -> Vec<u8> {
        let mut seed = [0; 16];
        rand::rng().fill_bytes(&mut seed);
        let timestamp_us = self.cluster.entry_time_us(&self.clock);
        v1::Entry { timestamp_us, seed: seed.to_vec(), kind: Some(kind) }.encode_to_vec()
    }

    /// Queues an envelope at the intake, and waits for its outcomes.
    pub(crate) async fn queue_at_intake(
        self: &Arc<Self>,
        envelope: v1::Envelope,
        origin: &Origin,
    ) -> Result<Vec<v1::Outcome>> {
        self.stop.check()?;
        let bytes = envelope.encoded_len();
        if bytes > althing_protocol::limits::ENVELOPE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "envelope: {bytes} bytes, the limit is {}; send less at once",
                althing_protocol::limits::ENVELOPE_BYTES_MAX
            )));
        }
        let permits = self.intake.enter(bytes)?;
        let mut batch = Batch::decode(&envelope)?;
        let mut prepared = None;
        if batch.instructions.iter().any(|one| self.machine.handling(one).is_prepared) {
            // Preparation is slow and asks other nodes, so check the signature and the grants first.
            if origin.needs_check() {
                verify(&envelope, &batch.author)?;
            }
            if let IntakeDecision::Decided(outcomes) = admit(self, &batch)? {
                return Ok(outcomes);
            }
            // Boxed: few envelopes need preparation, and the future of the others should stay small.
            prepared = prepare(self, &batch).boxed().await?;
        }
        let needs_check = origin.needs_check();
        if !needs_check {
            let checked =
                self.checking(bytes <= IN_PLACE_BYTES_MAX, |core| (admit(core, &batch), batch));
            let decision;
            (decision, batch) = checked.await.ok_or_else(|| self.gone())?;
            if let IntakeDecision::Decided(outcomes) = decision? {
                return Ok(outcomes);
            }
        }
        let (answer, outcomes) = oneshot::channel();
        let arrival = Arrival { envelope, batch, needs_check, prepared, answer, permits };
        let arrivals = self.intake.arrivals.load_full().ok_or_else(|| self.gone())?;
        arrivals.send(arrival).await.map_err(|_| self.gone())?;
        drop(arrivals);
        if let Origin::ThisNode { passed: Some(passed) } = origin {
            passed.notify_one();
        }
        outcomes.await.map_err(|_| self.gone())?
    }

    /// Runs `check`, on another thread unless it `is_small`. A panic stops the realm.
    async fn checking<T: Send + 'static>(
        self: &Arc<Self>,
        is_small: bool,
        check: impl FnOnce(&Self) -> T + Send + 'static,
    ) -> Option<T> {
        let checked = if is_small {
            catch_unwind(AssertUnwindSafe(|| check(self))).ok()
        } else {
            let core = Arc::clone(self);
            spawn_blocking(move || check(&core)).await.ok()
        };
        if checked.is_none() {
            self.stop.set("the intake panicked, which is a bug; see the node's log".to_owned());
        }
        checked
    }

    fn gone(&self) -> Error {
        let reason = self.stop.reason().unwrap_or("it is shutting down");
        crate::halt::stopped(reason)
    }
}
