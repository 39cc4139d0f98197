//! Pipelines signed batches over a single stream.

use crate::{
    Options,
    client::{check, check_envelope, counted, no_answer},
    retry::{is_refusal, is_transient, pause},
    session::{Fate, Numbers, Session},
    stub::Stub,
};
use althing_operations::task::spawn;
use althing_protocol::{Backoff, Error, Result, SecretKey, limits, v1};
use althing_rpc::{from_status, v1::SubmitReply};
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinHandle,
    time::{Instant, sleep_until, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Streaming;

/// Queue capacity for unsigned batches, and for envelopes waiting to be sent.
const QUEUE: usize = 16;
/// Maximum total size of unanswered envelopes.
const IN_FLIGHT_BYTES_MAX: usize = 4 * limits::ENVELOPE_BYTES_MAX;

/// Pipelines signed batches. Queued batches are still sent after this is dropped.
///
/// After a disconnect, the stream reconnects and resends unanswered batches unchanged, so each runs once. Batches are
/// sent in order, but a temporarily rejected one is resent after later ones, so wait for its response before sending a
/// batch that depends on it. Once a batch has timed out, the stream accepts no more.
#[derive(Debug)]
pub struct SubmitStream {
    jobs: mpsc::Sender<Job>,
    driver: JoinHandle<()>,
}

/// A future that resolves to a batch's outcomes, one per instruction, in order.
#[derive(Debug)]
pub struct Pending(oneshot::Receiver<Result<Vec<v1::Outcome>>>);

impl Future for Pending {
    type Output = Result<Vec<v1::Outcome>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        let answer = std::task::ready!(Pin::new(&mut self.0).poll(cx));
        Poll::Ready(answer.unwrap_or_else(|_| Err(stopped())))
    }
}

impl SubmitStream {
    /// Queues 1 to 256 instructions to be signed together, waiting if the queue is full. The returned future resolves
    /// to their outcomes.
    ///
    /// # Errors
    /// `invalid` if an instruction exceeds a limit.
    pub async fn send(&self, instructions: Vec<v1::Instruction>) -> Result<Pending> {
        check(&instructions)?;
        let (answer, pending) = oneshot::channel();
        self.jobs.send(Job { instructions, answer }).await.map_err(|_| stopped())?;
        Ok(Pending(pending))
    }

    /// Waits until every batch is answered.
    pub async fn finish(self) {
        drop(self.jobs);
        // The driver exits when it has no work left. A panic in it surfaces in every pending response.
        let _ = self.driver.await;
    }
}

pub(crate) fn start(
    stub: Stub,
    options: Options,
    key: SecretKey,
    session: Arc<Session>,
) -> SubmitStream {
    let (jobs, queue) = mpsc::channel(QUEUE);
    let backoff = options.retry.backoff();
    let driver = Driver {
        stub,
        options,
        key,
        session,
        queue,
        next: None,
        ended: false,
        unanswered: BTreeMap::new(),
        unanswered_bytes: 0,
        to_send: BTreeSet::new(),
        backoff,
    };
    SubmitStream { jobs, driver: spawn(driver.run()) }
}

fn stopped() -> Error {
    Error::unavailable(
        "stream: stopped before the response arrived; the batch may or may not have taken effect",
    )
}

type Answer = oneshot::Sender<Result<Vec<v1::Outcome>>>;

#[derive(Debug)]
struct Job {
    instructions: Vec<v1::Instruction>,
    answer: Answer,
}

struct InFlight {
    envelope: v1::Envelope,
    count: usize,
    answer: Answer,
    give_up: Instant,
    numbers: Numbers,
    /// Whether every attempt so far was rejected.
    is_refused: bool,
}

struct Driver {
    stub: Stub,
    options: Options,
    key: SecretKey,
    session: Arc<Session>,
    queue: mpsc::Receiver<Job>,
    /// A dequeued batch waiting for free sequence numbers.
    next: Option<Job>,
    /// Whether the caller has submitted its last batch.
    ended: bool,
    /// Signed batches awaiting a response, by sequence number.
    unanswered: BTreeMap<u64, InFlight>,
    unanswered_bytes: usize,
    /// The unanswered batches not yet sent on this connection.
    to_send: BTreeSet<u64>,
    backoff: Backoff,
}

/// The state of one connection.
struct Progress {
    /// Batches sent but not yet answered. Responses arrive in this order.
    sent: VecDeque<u64>,
    /// Sending is paused until this time.
    pause_until: Instant,
    /// The response deadline of the oldest sent batch.
    answer_by: Instant,
}

impl Driver {
    async fn run(mut self) {
        while self.has_work().await {
            if let Err(error) = self.converse().await {
                self.lost(&error).await;
            }
        }
    }

    /// Waits for a batch to send. Returns false once the stream is closed and drained.
    async fn has_work(&mut self) -> bool {
        loop {
            self.sign_next();
            if !self.unanswered.is_empty() {
                return true;
            }
            debug_assert!(self.next.is_none(), "an empty window has room for any batch");
            match self.queue.recv().await {
                Some(job) => self.next = Some(job),
                None => return false,
            }
        }
    }

    /// Signs the next queued batch if the in-flight limits allow it.
    fn sign_next(&mut self) {
        if self.unanswered_bytes >= IN_FLIGHT_BYTES_MAX {
            return;
        }
        let Some(job) = self.next.take() else { return };
        if self.session.has_gap() {
            let _ = job.answer.send(Err(Error::unavailable(
                "stream: an earlier batch got no answer, so this one was not sent; open another stream",
            )));
            return;
        }
        let count = job.instructions.len();
        let Some(numbers) = self.session.try_take(count) else {
            self.next = Some(job);
            return;
        };
        let sequence = numbers.sequence;
        let envelope = self.session.sign(&self.key, sequence, job.instructions);
        if let Err(error) = check_envelope(&envelope) {
            numbers.settle(Fate::Refused);
            let _ = job.answer.send(Err(error));
            return;
        }
        self.unanswered_bytes += envelope.encoded_len();
        self.to_send.insert(sequence);
        let give_up = Instant::now() + self.options.retry.total;
        let in_flight =
            InFlight { envelope, count, answer: job.answer, give_up, numbers, is_refused: true };
        self.unanswered.insert(sequence, in_flight);
    }

    /// Connects with the first envelopes already queued, because a node may read before it responds.
    async fn connect(
        &mut self,
    ) -> Result<(mpsc::Sender<v1::Envelope>, Streaming<SubmitReply>, Progress)> {
        let (outgoing, envelopes) = mpsc::channel(QUEUE);
        self.to_send = self.unanswered.keys().copied().collect();
        let mut sent = VecDeque::new();
        while let Ok(permit) = outgoing.try_reserve() {
            let Some((sequence, envelope)) = self.first_to_send() else { break };
            permit.send(envelope);
            sent.push_back(sequence);
        }
        let wait = self.options.answer_timeout;
        let call = self.stub.submit_stream(ReceiverStream::new(envelopes));
        let incoming = timeout(wait, call)
            .await
            .map_err(|_| no_answer(wait))?
            .map_err(|status| from_status(&status))?
            .into_inner();
        let now = Instant::now();
        Ok((outgoing, incoming, Progress { sent, pause_until: now, answer_by: now + wait }))
    }

    fn first_to_send(&mut self) -> Option<(u64, v1::Envelope)> {
        let sequence = self.to_send.pop_first()?;
        let in_flight = self.unanswered.get(&sequence)?;
        Some((sequence, in_flight.envelope.clone()))
    }

    /// Drives one connection until all batches complete or it fails.
    async fn converse(&mut self) -> Result<()> {
        let (outgoing, mut incoming, mut progress) = self.connect().await?;
        loop {
            self.sign_next();
            if self.ended && self.unanswered.is_empty() {
                return Ok(());
            }
            let paused = Instant::now() < progress.pause_until;
            let sends = !self.to_send.is_empty();
            tokio::select! {
                reply = incoming.message() => match reply {
                    Ok(Some(reply)) => self.answered(&mut progress, reply)?,
                    Ok(None) => return Err(Error::unavailable("the node closed the stream")),
                    Err(status) => return Err(from_status(&status)),
                },
                permit = outgoing.reserve(), if sends && !paused => {
                    let permit = permit.map_err(|_| Error::unavailable("the node stopped reading the stream"))?;
                    if let Some((sequence, envelope)) = self.first_to_send() {
                        permit.send(envelope);
                        if progress.sent.is_empty() {
                            progress.answer_by = Instant::now() + self.options.answer_timeout;
                        }
                        progress.sent.push_back(sequence);
                    }
                }
                job = self.queue.recv(), if self.next.is_none() && !self.ended => {
                    self.ended = job.is_none();
                    self.next = job;
                }
                () = sleep_until(progress.pause_until), if sends && paused => {}
                () = sleep_until(progress.answer_by), if !progress.sent.is_empty() => {
                    return Err(no_answer(self.options.answer_timeout));
                }
            }
        }
    }

    /// Handles the response to the oldest sent batch. A temporarily rejected batch is resent.
    fn answered(&mut self, progress: &mut Progress, reply: SubmitReply) -> Result<()> {
        let answered = progress.sent.pop_front();
        let names = (reply.session, reply.sequence);
        let unread = reply.failure.is_some() && names == (0, 0);
        let Some(sequence) =
            answered.filter(|sequence| unread || names == (self.session.number, *sequence))
        else {
            return Err(Error::internal(format!(
                "the node answered session {} sequence {} out of order",
                reply.session, reply.sequence
            )));
        };
        let now = Instant::now();
        progress.answer_by = now + self.options.answer_timeout;
        let answer = match &reply.failure {
            Some(failure) => Err(Error::from(failure)),
            None => Ok(reply.outcomes),
        };
        let Some(in_flight) = self.unanswered.get_mut(&sequence) else { return Ok(()) };
        // Only a rejection guarantees that the batch did not run.
        in_flight.is_refused &= answer.as_ref().is_err_and(is_refusal);
        match answer {
            Err(error) if is_transient(&error) && now < in_flight.give_up => {
                self.to_send.insert(sequence);
                // Batches that are rejected together share one backoff.
                if now >= progress.pause_until {
                    progress.pause_until = now + pause(&mut self.backoff, &error);
                }
            }
            answer => {
                if answer.is_ok() {
                    self.backoff.reset();
                }
                self.settle(sequence, answer);
            }
        }
        Ok(())
    }

    /// Backs off before reconnecting. Batches fail with `error` if they have timed out or reconnecting would not help.
    async fn lost(&mut self, error: &Error) {
        for (sequence, in_flight) in &mut self.unanswered {
            // A batch that was sent and has no answer may have taken effect.
            in_flight.is_refused &= self.to_send.contains(sequence);
        }
        let now = Instant::now();
        let hopeless: Vec<u64> = self
            .unanswered
            .iter()
            .filter(|(_, in_flight)| !is_transient(error) || in_flight.give_up <= now)
            .map(|(sequence, _)| *sequence)
            .collect();
        for sequence in hopeless {
            self.settle(sequence, Err(error.clone()));
        }
        if !self.unanswered.is_empty() {
            tokio::time::sleep(pause(&mut self.backoff, error)).await;
        }
    }

    /// Completes a batch and releases its sequence numbers.
    fn settle(&mut self, sequence: u64, answer: Result<Vec<v1::Outcome>>) {
        let Some(in_flight) = self.unanswered.remove(&sequence) else { return };
        self.unanswered_bytes -= in_flight.envelope.encoded_len();
        self.to_send.remove(&sequence);
        let InFlight { count, answer: to, numbers, is_refused, .. } = in_flight;
        let answer = answer.and_then(|outcomes| counted(outcomes, count));
        numbers.settle(Fate::of(&answer, is_refused));
        // The receiver may have been dropped.
        let _ = to.send(answer);
    }
}
