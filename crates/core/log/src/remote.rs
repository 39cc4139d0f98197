//! Sends the engine's requests to another node.

use crate::SnapshotFile;
use crate::flight::{Flight, FlightGuard};
use crate::replica::Replica;
use crate::transport::Transport;
use crate::types::{RaftVote, Snapshot, Types};
use crate::wire::{self, Ask, Offer, Sent};
use althing_protocol::Error;
use bytes::Bytes;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, Stream, StreamExt};
use openraft::async_runtime::Select2;
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::impls::BasicNode;
use openraft::network::v2::RaftNetworkV2;
use openraft::network::{RPCOption, RaftNetworkFactory};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteRequest, VoteResponse,
};
use openraft::{AsyncRuntime, Instant, OptionalSend};
use std::fmt::Display;
use std::future::Future;
use std::io;
use std::sync::Arc;
use std::time::Duration;

/// Timeout for an append response and for opening an exchange. A follower flushes before responding, which takes
/// seconds on a busy SD card.
const ANSWER_WAIT: Duration = Duration::from_secs(3);
/// A large append gets the time that it needs at this rate, too.
const BYTES_PER_SECOND_MIN: f64 = 32_768.0;

type Config<R, T> = Types<<R as Replica>::Response, T>;
type Append<R, T> = AppendEntriesRequest<Config<R, T>>;
type RpcResult<V, R, T> = Result<V, RPCError<Config<R, T>>>;
type Appended<R, T> = RpcResult<AppendResult<Config<R, T>>, R, T>;
type Appends<R, T> = BoxStream<'static, Append<R, T>>;

/// Creates a client for each peer.
pub(crate) struct Remotes<R, X> {
    pub(crate) replica: Arc<R>,
    pub(crate) transport: X,
}

/// The client for one peer.
pub(crate) struct Remote<R, X> {
    replica: Arc<R>,
    transport: X,
    node: u64,
}

impl<R: Replica, X: Transport, T: AsyncRuntime> RaftNetworkFactory<Config<R, T>> for Remotes<R, X> {
    type Network = Remote<R, X>;

    async fn new_client(&mut self, node: u64, _: &BasicNode) -> Remote<R, X> {
        let replica = self.replica.clone();
        let transport = self.transport.clone();
        Remote { replica, transport, node }
    }
}

/// The phase of a stream of appends.
enum Phase<R: Replica, T: AsyncRuntime> {
    /// All requests are answered, and no exchange is open.
    Idle(Appends<R, T>),
    /// An exchange is open, and stays so until the stream ends.
    Open(Exchange<R, T>),
    Over,
}

/// Pipelined appends: each is sent without waiting for earlier responses.
struct Exchange<R: Replica, T: AsyncRuntime> {
    sent: FlightGuard<Appends<R, T>, PendingAppend<T>>,
    answers: BoxStream<'static, io::Result<Bytes>>,
    /// When the last response arrived. Until then, the next append may have been waiting for the link.
    answered: T::Instant,
}

/// An append in flight.
struct PendingAppend<T: AsyncRuntime> {
    sent: Sent,
    at: T::Instant,
    patience: Duration,
}

impl<R: Replica, X: Transport> Remote<R, X> {
    fn unreachable<T: AsyncRuntime>(&self, why: impl Display) -> Unreachable<Config<R, T>> {
        Unreachable::from_string(format!("node {}: {why}", self.node))
    }

    /// Sends an RPC and decodes the response with `read`.
    async fn ask<V, T: AsyncRuntime>(
        &self,
        ask: Ask<R::Response, T>,
        deadline: Duration,
        read: impl FnOnce(Bytes) -> Result<V, Error> + Send,
    ) -> RpcResult<V, R, T> {
        let call = self.transport.call(self.node, ask.encode(), deadline);
        let answer = T::timeout(deadline, call).await;
        let answer = answer.map_err(|_| self.unreachable("no answer in time"))?;
        let answer = answer.map_err(|error| self.unreachable(error))?;
        Ok(read(answer).map_err(|error| self.unreachable(error))?)
    }

    async fn append<T: AsyncRuntime>(&self, request: Append<R, T>) -> Appended<R, T> {
        let sent = Sent::of(&request);
        let read = |bytes| wire::decode_append_answer(bytes, &sent);
        self.ask(Ask::Append(request), ANSWER_WAIT, read).await
    }

    /// Yields the next response in an append stream. Requests without entries, such as heartbeats, are single RPCs
    /// until the first entries open an exchange. Nothing is sent or dialled until the engine yields a request, because
    /// that stream is where it backs off from an unreachable node.
    async fn step<T: AsyncRuntime>(
        &self,
        mut phase: Phase<R, T>,
    ) -> Option<(Appended<R, T>, Phase<R, T>)> {
        loop {
            let (answer, next) = match phase {
                Phase::Idle(mut requests) => {
                    let request = requests.next().await?;
                    if request.entries.is_empty() {
                        (self.append(request).await, Phase::Idle(requests))
                    } else {
                        let requests = stream::iter([request]).chain(requests).boxed();
                        match self.open(requests).await {
                            Ok(exchange) => {
                                phase = Phase::Open(exchange);
                                continue;
                            }
                            Err(error) => (Err(error), Phase::Over),
                        }
                    }
                }
                Phase::Open(mut exchange) => {
                    (self.next_answer(&mut exchange).await?, Phase::Open(exchange))
                }
                Phase::Over => return None,
            };
            // A failure ends the stream, and the engine handles recovery.
            let next = if matches!(answer, Ok(Ok(_))) { next } else { Phase::Over };
            return Some((answer, next));
        }
    }

    async fn open<T: AsyncRuntime>(
        &self,
        requests: Appends<R, T>,
    ) -> RpcResult<Exchange<R, T>, R, T> {
        let flight = Flight::new(requests);
        let sent = FlightGuard(flight.clone());
        let frames = stream::poll_fn(move |cx| {
            flight.poll_next(cx, |request| {
                let sent = Sent::of(&request);
                let frame = wire::encode_append(request);
                let travel = Duration::from_secs_f64(frame.len() as f64 / BYTES_PER_SECOND_MIN);
                let flying =
                    PendingAppend { sent, at: T::Instant::now(), patience: ANSWER_WAIT + travel };
                Some((frame.clone(), frame.len(), flying))
            })
        });
        let opening = self.transport.exchange(self.node, frames.boxed());
        let answers = T::timeout(ANSWER_WAIT, opening).await;
        let answers = answers.map_err(|_| self.unreachable("timed out opening a stream"))?;
        let answers = answers.map_err(|error| self.unreachable(error))?;
        Ok(Exchange { sent, answers, answered: T::Instant::now() })
    }

    /// Returns the next response. The engine timestamps each request when it yields it, and credits a response to every
    /// request with the same last entry, even a later one that only carries the commit index. A stale response could
    /// thus confirm a read that started between the two. To prevent this, only the last such response is forwarded, and
    /// new requests are paused until the engine has processed it.
    async fn next_answer<T: AsyncRuntime>(
        &self,
        exchange: &mut Exchange<R, T>,
    ) -> Option<Appended<R, T>> {
        let Exchange { sent, answers, answered } = exchange;
        loop {
            sent.release();
            if sent.is_over() {
                return None;
            }
            let since = *answered;
            let left = |flying: &PendingAppend<T>| {
                flying.patience.saturating_sub(flying.at.max(since).elapsed())
            };
            // With no request in flight, the timeout only restarts the loop.
            let wait = sent.oldest(left).unwrap_or(ANSWER_WAIT);
            let answer = T::timeout(wait, answers.next()).await;
            if answer.is_ok() {
                *answered = T::Instant::now();
            }
            let why = match answer {
                Ok(Some(Ok(bytes))) => match sent.land_and_hold() {
                    Some(done) => match wire::decode_append_answer(bytes, &done.sent) {
                        Ok(Ok(_))
                            if sent.oldest(|next| next.sent.last == done.sent.last)
                                == Some(true) =>
                        {
                            continue;
                        }
                        Ok(answer) => return Some(Ok(answer)),
                        Err(error) => error.to_string(),
                    },
                    None => "an unexpected response".into(),
                },
                Ok(Some(Err(error))) => error.to_string(),
                Ok(None) if sent.is_over() => return None,
                Ok(None) => "it closed the stream".into(),
                Err(_) if sent.oldest(left).is_some_and(|left| left.is_zero()) => {
                    "no answer to an append in time".into()
                }
                Err(_) => continue,
            };
            return Some(Err(self.unreachable(why).into()));
        }
    }

    async fn send_snapshot(&self, vote: RaftVote, needed: Snapshot) -> Result<RaftVote, Error> {
        let file = self.replica.snapshot_file().await?;
        let needed = needed.meta.last_log_id.map_or(0, |id| id.index);
        if file.position.is_start() || file.position.index < needed {
            return Err(Error::internal(format!(
                "the snapshot file holds entry {}, but entry {needed} or later is needed",
                file.position.index
            )));
        }
        let offer = Offer { vote, position: file.position.clone() }.encode();
        let answer = self.transport.snapshot(self.node, offer, file).await;
        wire::decode_snapshot_answer(answer.map_err(|error| Error::unavailable(error.to_string()))?)
    }
}

impl<R: Replica, X: Transport, T: AsyncRuntime> RaftNetworkV2<Config<R, T>> for Remote<R, X> {
    type SnapshotData = SnapshotFile;

    async fn append_entries(&mut self, request: Append<R, T>, _: RPCOption) -> Appended<R, T> {
        self.append(request).await
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        _: RPCOption,
    ) -> BoxFuture<'s, RpcResult<BoxStream<'s, Appended<R, T>>, R, T>>
    where
        S: Stream<Item = Append<R, T>> + OptionalSend + Unpin + 'static,
    {
        let this: &'s Self = self;
        let answers = stream::unfold(Phase::Idle(input.boxed()), |phase| this.step(phase));
        futures::future::ready(Ok(answers.boxed())).boxed()
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Config<R, T>>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<Config<R, T>>, R, T> {
        self.ask(Ask::Vote(request), option.soft_ttl(), wire::decode_vote_answer).await
    }

    async fn pre_vote(
        &mut self,
        request: VoteRequest<Config<R, T>>,
        option: RPCOption,
    ) -> RpcResult<VoteResponse<Config<R, T>>, R, T> {
        self.ask(Ask::PreVote(request), option.soft_ttl(), wire::decode_vote_answer).await
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Config<R, T>>, StreamingError<Config<R, T>>> {
        match T::select2(cancel, self.send_snapshot(vote, snapshot)).await {
            Select2::First(closed) => Err(closed.into()),
            Select2::Second(Ok(vote)) => Ok(SnapshotResponse::new(vote)),
            Select2::Second(Err(error)) => Err(self.unreachable(error).into()),
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<Config<R, T>>,
        option: RPCOption,
    ) -> RpcResult<TransferLeaderResponse<Config<R, T>>, R, T> {
        self.ask(Ask::Transfer(request), option.soft_ttl(), |_| Ok(Ok(()))).await
    }
}
