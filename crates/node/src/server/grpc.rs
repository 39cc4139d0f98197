//! Implements the `althing-rpc` gRPC service on the `Host` shared with HTTP.

use super::bodies::AnswerShare;
use crate::feed::{LogFeed, stream_of};
use crate::host::{Host, KeyHeaders, head, memory_for_envelope};
use crate::watch::{News, Start, Watched, Watcher, What};
use althing_operations::{
    Caller, Freshness,
    memory::{Meter, Share},
    task::spawn,
};
use althing_protocol::{Error, Result, v1};
use althing_rpc::v1::{
    CallReply, CallRequest, EventAt, EventsRequest, KeyChange, LogEntry, LogRequest, SubmitReply,
    WatchRequest,
};
use althing_rpc::{FROM, INDEX, Node, NodeServer, to_status};
use axum::Router;
use futures::stream::{self, BoxStream, FuturesOrdered, Stream, StreamExt, TryStreamExt};
use serde_json::Value;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::server::NamedService;
use tonic::{Request, Response, Status, Streaming};

pub(super) type Answer<T> = Result<Response<T>, Status>;
type Outgoing<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

pub(super) fn routes<N: Node>(node: N) -> Router {
    let path = format!("/{}/{{*method}}", NodeServer::<N>::NAME);
    Router::new().route_service(&path, althing_rpc::server(node))
}

pub(super) struct Grpc {
    pub(super) host: Arc<Host>,
}

#[tonic::async_trait]
impl Node for Grpc {
    async fn call(&self, request: Request<CallRequest>) -> Answer<CallReply> {
        let keys = KeyHeaders::of(request.metadata().as_ref());
        let (caller, request) = admitted(request)?;
        let run = async {
            let CallRequest { operation, input_json, read_json } = request;
            let _share = self.host.memory_for(&operation, input_json.as_bytes()).await?;
            let input: Value = from_json("input_json", &input_json)?;
            drop(input_json);
            let _share_of_read = self.host.memory_for(&operation, read_json.as_bytes()).await?;
            let read: Option<Freshness> = from_json("read_json", &read_json)?;
            let output = self
                .host
                .call_with(keys?, caller, &operation, input, read.unwrap_or_default())
                .await?;
            let output_json = output.to_string();
            let share = AnswerShare::of(&operation, output_json.len())?;
            let mut response = Response::new(CallReply { output_json });
            if let Some(share) = share {
                response.extensions_mut().insert(share);
            }
            Ok(response)
        };
        run.await.map_err(|error| to_status(&error))
    }

    async fn submit(&self, request: Request<v1::Envelope>) -> Answer<SubmitReply> {
        let (caller, envelope) = admitted(request)?;
        let share = memory_for_envelope(envelope.body.len()).await;
        let reply = answer(&self.host, &caller, envelope, share).await;
        match reply.failure {
            Some(failure) => Err(to_status(&Error::from(&failure))),
            None => Ok(Response::new(reply)),
        }
    }

    type SubmitStreamStream = Outgoing<SubmitReply>;

    async fn submit_stream(
        &self,
        request: Request<Streaming<v1::Envelope>>,
    ) -> Answer<Self::SubmitStreamStream> {
        let meter = request.extensions().get::<Meter>().cloned().unwrap_or_default();
        let (caller, incoming) = admitted(request)?;
        let incoming = incoming.inspect(move |_| meter.reset()).boxed();
        let permit = self.host.admission.streams.take().map_err(|error| to_status(&error))?;
        let window = self.host.settings.limits.stream_window;
        let (replies, outgoing) = mpsc::channel(window);
        let host = Arc::clone(&self.host);
        spawn(async move {
            submit_all(host, caller, incoming, replies).await;
            drop(permit);
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(outgoing))))
    }

    type LogStream = Outgoing<LogEntry>;

    async fn log(&self, request: Request<LogRequest>) -> Answer<Self::LogStream> {
        let (caller, query) = admitted(request)?;
        let feed = LogFeed::open(&self.host, caller, query).await;
        let feed = feed.map_err(|error| to_status(&error))?;
        let entries = stream_of(feed, |feed| Box::pin(feed.next()));
        Ok(outgoing(entries.map_ok(log_entry)))
    }

    type EventsStream = Outgoing<EventAt>;

    async fn events(&self, request: Request<EventsRequest>) -> Answer<Self::EventsStream> {
        let (caller, EventsRequest { from, program, topic, after }) = admitted(request)?;
        let given = |text: String| (!text.is_empty()).then_some(text);
        let topics = given(topic).into_iter().collect();
        let watched = Watched::Events { program: given(program), topics };
        self.follow(caller, watched, start(from, after), event_at).await
    }

    type WatchStream = Outgoing<KeyChange>;

    async fn watch(&self, request: Request<WatchRequest>) -> Answer<Self::WatchStream> {
        let (caller, WatchRequest { key, is_prefix, from, after }) = admitted(request)?;
        let watched = if is_prefix { Watched::Prefix(key) } else { Watched::Key(key) };
        self.follow(caller, watched, start(from, after), key_change).await
    }
}

impl Grpc {
    /// Streams the updates for `watched`, converting each to a message with `show`.
    async fn follow<T: Send + 'static>(
        &self,
        caller: Caller,
        watched: Watched,
        start: Start,
        show: fn(&News) -> Option<T>,
    ) -> Answer<Outgoing<T>> {
        let index = *self.host.realm.applied().borrow();
        let watcher = Watcher::open(&self.host, caller, watched, start).await;
        let watcher = watcher.map_err(|error| to_status(&error))?;
        let later_start = watcher.later_start;
        let told = stream_of(watcher, |watcher| Box::pin(watcher.next()));
        let messages = told.map_ok(move |told| {
            let messages: Vec<_> = told.news().iter().filter_map(|news| show(news)).collect();
            stream::iter(messages.into_iter().map(Ok::<_, Error>))
        });
        let mut response = outgoing(messages.try_flatten());
        response.metadata_mut().insert(INDEX, index.into());
        if let Some(first) = later_start {
            response.metadata_mut().insert(FROM, first.into());
        }
        Ok(response)
    }
}

/// Starts at index `from`, where 0 means now. Within that entry, skips updates up to position `after`.
fn start(from: u64, after: Option<u32>) -> Start {
    match (from, after) {
        (0, _) => Start::Now,
        (from, None) => Start::Entry(from),
        (from, Some(position)) => Start::After(from, position),
    }
}

fn log_entry(kept: althing_realm::LogEntry) -> LogEntry {
    let althing_realm::LogEntry { index, term, entry, result } = kept;
    LogEntry { index, term, entry: entry.unwrap_or_default(), result: result.map(Into::into) }
}

fn key_change(news: &News) -> Option<KeyChange> {
    let What::Change(change) = &news.what else { return None };
    let key = change.key.clone();
    let value = change.value.clone();
    Some(KeyChange { index: news.index, position: news.position, key, value })
}

fn event_at(news: &News) -> Option<EventAt> {
    let What::Event(event) = &news.what else { return None };
    Some(EventAt { index: news.index, position: news.position, event: Some(event.clone()) })
}

/// Extracts the authenticated caller and the request message.
fn admitted<T>(request: Request<T>) -> Result<(Caller, T), Status> {
    let missing = || Error::internal("caller: the request did not come through the guard");
    let caller = request.extensions().get::<Caller>().ok_or_else(|| to_status(&missing()))?.clone();
    Ok((caller, request.into_inner()))
}

/// Parses JSON, treating an empty string as `null`.
fn from_json<T: serde::de::DeserializeOwned>(field: &str, text: &str) -> Result<T> {
    let text = if text.is_empty() { "null" } else { text };
    super::http::from_json(field, text.as_bytes())
}

/// Submits one envelope. A rejection is returned in the reply.
async fn answer(
    host: &Host,
    caller: &Caller,
    envelope: v1::Envelope,
    share: Result<Share>,
) -> SubmitReply {
    let head = head(&envelope);
    let (session, sequence) = head.as_ref().map_or((0, 0), |head| (head.session, head.sequence));
    let accepted = async {
        let _share = share?;
        host.accept_envelope(caller, envelope, head.as_ref()).await
    };
    let reply = match accepted.await {
        Ok(outcomes) => SubmitReply { outcomes, ..Default::default() },
        Err(error) => refused(&error),
    };
    SubmitReply { session, sequence, ..reply }
}

/// Submits incoming envelopes with a bounded number in flight, and replies in arrival order.
///
/// Each submission reserves a slot in the reply channel before it is read. So a client that does not read its replies
/// gets backpressure, while submissions in flight always finish. All run in this task, so they reach the realm in
/// order.
async fn submit_all(
    host: Arc<Host>,
    caller: Caller,
    incoming: BoxStream<'static, Result<v1::Envelope, Status>>,
    replies: mpsc::Sender<Result<SubmitReply, Status>>,
) {
    let arrivals = stream::unfold(incoming, |mut incoming| {
        let replies = replies.clone();
        async move {
            let place = replies.reserve_owned().await.ok()?;
            // Waiting here keeps a small envelope from overtaking a large one.
            let arrived = match incoming.next().await? {
                Ok(envelope) => Ok((memory_for_envelope(envelope.body.len()).await, envelope)),
                Err(status) => Err(status),
            };
            Some(((place, arrived), incoming))
        }
    });
    let stopping = host.stopping.clone();
    let mut arrivals = std::pin::pin!(arrivals.take_until(stopping.cancelled()).fuse());
    let mut under_way = FuturesOrdered::new();
    loop {
        tokio::select! {
            Some((place, reply)) = under_way.next(), if !under_way.is_empty() => {
                let _: mpsc::Sender<_> = mpsc::OwnedPermit::send(place, Ok(reply));
            }
            arrived = arrivals.next(), if !arrivals.is_done() => match arrived {
                Some((place, Ok((share, envelope)))) => {
                    let host = Arc::clone(&host);
                    let caller = caller.clone();
                    under_way.push_back(async move {
                        let reply = match host.knows(&caller) {
                            true => answer(&host, &caller, envelope, share).await,
                            false => refused(&crate::callers::revoked(&caller.name)),
                        };
                        (place, reply)
                    });
                }
                Some((place, Err(status))) => {
                    let _: mpsc::Sender<_> = place.send(Err(status));
                    return;
                }
                None => {}
            },
            else => return,
        }
    }
}

fn refused(error: &Error) -> SubmitReply {
    SubmitReply { failure: Some(error.into()), ..Default::default() }
}

fn outgoing<T: Send + 'static>(
    items: impl Stream<Item = Result<T>> + Send + 'static,
) -> Response<Outgoing<T>> {
    Response::new(Box::pin(items.map_err(|error| to_status(&error))))
}
