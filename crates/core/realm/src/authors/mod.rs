//! Signs and submits calls on behalf of callers whose keys are stored on this node.
//!
//! Each key has a queue. The first call is sent immediately. Calls that arrive meanwhile wait, and are then sent
//! together: `merged_calls.rs` packs them into as few envelopes as it can, and `session.rs` numbers and signs each
//! envelope.

mod merged_calls;
mod session;

use crate::{halt::internal, intake::reply, realm::Core};
use althing_operations::task::spawn;
use althing_protocol::{Error, Kind, PublicKey, Result, SecretKey, limits, v1};
use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use merged_calls::{Call, MergedCalls};
use parking_lot::Mutex;
use session::Signer;
use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
    time::Instant,
};
use tokio::{
    sync::{Notify, Semaphore, oneshot},
    task::unconstrained,
};

/// Maximum in-flight instructions per caller. Half the session window, so that sequence numbers wasted on intake
/// rejections never push the rest out of the window.
const IN_FLIGHT_MAX: usize = (limits::SESSION_WINDOW / 2) as usize;

/// With this many envelopes of a key in flight, new calls wait and share the next. With only one, the CPUs would idle
/// during its flush.
const ADMITTED_USUAL: usize = 2;
/// Maximum envelopes in flight per key. On a follower, each takes one of the streams to the leader.
const ADMITTED_MAX: usize = 64;

/// Per-key submission state, created on first use.
#[derive(Default)]
pub(crate) struct Authors(Mutex<HashMap<PublicKey, Arc<Author>>>);

struct Author {
    signer: Signer,
    in_flight: Arc<Semaphore>,
    queue: Mutex<Queue>,
}

#[derive(Default)]
struct Queue {
    calls: Vec<Call>,
    /// Whether a task is draining the queue. It exits when the queue is empty.
    is_served: bool,
    /// Send time and error of the last envelope that failed with `unavailable`.
    unavailable: Option<(Instant, Error)>,
}

impl Core {
    /// Queues `instructions` for signing with a locally stored key, and waits for the outcomes.
    pub(crate) async fn submit_as(
        self: &Arc<Self>,
        key: &SecretKey,
        instructions: Vec<v1::Instruction>,
    ) -> Result<Vec<v1::Outcome>> {
        let count = instructions.len();
        if count == 0 || count > limits::BATCH_PAYLOADS_MAX {
            return Err(Error::invalid(format!(
                "instructions: expected 1 to {}, got {count}",
                limits::BATCH_PAYLOADS_MAX
            )));
        }
        let author = self.intake.authors.author(key);
        let permits = Arc::clone(&author.in_flight).acquire_many_owned(count as u32);
        let _permits = permits.await.map_err(internal)?;
        let (answer, outcomes) = oneshot::channel();
        let call = Call { instructions, answer, came: Instant::now(), _permits };
        if !author.push(call) {
            // Spawn a task so that the session's sequence numbers are updated even if the caller is cancelled.
            spawn(author.serve(Arc::clone(self), key.clone()));
        }
        outcomes.await.map_err(internal)?
    }
}

impl Authors {
    fn author(&self, key: &SecretKey) -> Arc<Author> {
        let mut authors = self.0.lock();
        Arc::clone(authors.entry(key.public()).or_insert_with(|| {
            let in_flight = Arc::new(Semaphore::new(IN_FLIGHT_MAX));
            Arc::new(Author { signer: Signer::default(), in_flight, queue: Mutex::default() })
        }))
    }
}

impl Author {
    /// Enqueues `call` and returns whether a task is already draining the queue.
    fn push(&self, call: Call) -> bool {
        let mut queue = self.queue.lock();
        queue.calls.push(call);
        std::mem::replace(&mut queue.is_served, true)
    }

    /// Takes the queued calls. If there are none and `is_idle` is set, the calling task must exit.
    fn take_waiting(&self, is_idle: bool) -> Vec<Call> {
        let mut queue = self.queue.lock();
        queue.is_served = !(is_idle && queue.calls.is_empty());
        std::mem::take(&mut queue.calls)
    }

    /// Sends merged batches in order. Calls whose entry was full are retried at the end.
    ///
    /// The next batch is sent only when the intake can no longer refuse this one, so retried calls keep their order.
    /// The local intake signals that early, a remote one only with its response. A batch of one call is never retried,
    /// so a follower does not wait for it.
    async fn serve(self: Arc<Self>, core: Arc<Core>, key: SecretKey) {
        let mut admitted = FuturesUnordered::<BoxFuture<'_, Vec<MergedCalls>>>::new();
        let mut batches = VecDeque::new();
        loop {
            if batches.is_empty() && admitted.len() < ADMITTED_USUAL {
                let calls = self.take_waiting(admitted.is_empty());
                batches = merged_calls::pack(&core, &key.public(), calls);
            }
            let Some(merged_calls) = batches.pop_front_if(|_| admitted.len() < ADMITTED_MAX) else {
                let Some(again) = admitted.next().await else { return };
                batches.extend(again);
                continue;
            };
            if merged_calls.is_apart {
                self.send_apart(&core, &key, merged_calls);
                continue;
            }
            let passed = Arc::new(Notify::new());
            // A single writer has no further call queued, so its envelope need not join the others.
            let is_awaited = !batches.is_empty() || merged_calls.calls.len() > 1;
            let told = is_awaited.then(|| Arc::clone(&passed));
            let mut sending = self.send(&core, &key, merged_calls, told).boxed();
            loop {
                tokio::select! {
                    biased;
                    // These futures may hold the lock of the session, so they must be polled.
                    Some(again) = admitted.next() => batches.extend(again),
                    again = &mut sending => break again.into_iter().rev().for_each(|half| batches.push_front(half)),
                    () = passed.notified() => break admitted.push(sending),
                }
            }
        }
    }

    /// Sends a batch without blocking later calls, because the leader may first have to compile an image for it.
    fn send_apart(self: &Arc<Self>, core: &Arc<Core>, key: &SecretKey, merged_calls: MergedCalls) {
        let author = Arc::clone(self);
        let core = Arc::clone(core);
        let key = key.clone();
        let mut sending = async move { author.send(&core, &key, merged_calls, None).await }.boxed();
        // Poll once now so that this batch reaches the intake before later calls.
        if unconstrained(&mut sending).now_or_never().is_none() {
            spawn(sending);
        }
    }

    /// Sends one envelope, and answers its calls. Returns the calls that must be retried.
    async fn send(
        &self,
        core: &Arc<Core>,
        key: &SecretKey,
        mut merged_calls: MergedCalls,
        passed: Option<Arc<Notify>>,
    ) -> Vec<MergedCalls> {
        self.drop_hopeless(&mut merged_calls.calls);
        if merged_calls.calls.is_empty() {
            return Vec::new();
        }
        let sent = Instant::now();
        let result = self.signer.sign_and_route(core, key, &merged_calls, passed).await;
        if let Err(error @ Error { kind: Kind::Unavailable, .. }) = &result
            && !merged_calls.is_apart
        {
            self.queue.lock().unavailable = Some((sent, error.clone()));
        }
        merged_calls.answer(result)
    }

    /// Drops cancelled calls, and fails those queued before the last `unavailable` envelope was sent. Otherwise,
    /// without a quorum, the timeouts of a long queue would add up.
    fn drop_hopeless(&self, calls: &mut Vec<Call>) {
        calls.retain(|call| !call.answer.is_closed());
        if let Some((sent, error)) = &self.queue.lock().unavailable {
            for call in calls.extract_if(.., |call| call.came < *sent) {
                reply(call.answer, Err(error.clone()));
            }
        }
    }
}
