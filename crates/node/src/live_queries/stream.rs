//! Sends a client the answers of its queries as server-sent events, for as long as it has the grants.

use super::{Answer, Query};
use crate::admission::Permit;
use crate::host::{Host, stopping};
use crate::server::{Hangup, refused_event};
use althing_operations::{Caller, Freshness, task::spawn};
use althing_protocol::{Error, RequiredGrant, Result};
use althing_realm::Consulted;
use axum::body::{Body, Bytes};
use axum::http::header;
use axum::response::{IntoResponse, Response};
use futures::{FutureExt, StreamExt, stream};
use std::{collections::BTreeMap, convert::Infallible, sync::Arc, time::Duration};
use tokio::sync::mpsc;
use tokio::time::{Instant, interval_at, timeout};
use tokio_stream::wrappers::ReceiverStream;

const QUERIES_MAX: usize = 32;
/// How often a silent stream confirms that this node is in touch with the others, and shows the client that it is.
const BEAT_INTERVAL: Duration = Duration::from_secs(5);
/// A client that takes no event for this long is dropped. It misses nothing, since it resumes with the current answers.
const STALL_MAX: Duration = Duration::from_secs(30);
/// An app's visitor is checked for each piece of a response, which costs more than copying this much.
const COPIED_BYTES_MAX: usize = 4 << 10;

/// Checks a caller's grant for one query, and words its refusal.
pub(crate) type Check = fn(&Host, &Caller, &RequiredGrant) -> Result<()>;

/// Starts the stream, which holds `permit`. A refused query gets that as its answer, unless all are refused.
pub(crate) async fn open(
    host: &Arc<Host>,
    caller: Caller,
    queries: Vec<Query>,
    check: Check,
    permit: Permit,
    hangup: Hangup,
) -> Result<Response> {
    if !(1..=QUERIES_MAX).contains(&queries.len()) {
        return Err(Error::invalid(format!("live queries: follow 1 to {QUERIES_MAX} at once")));
    }
    host.rate(&caller, &caller.key, queries.len())?;
    let (events, sent) = mpsc::channel(1);
    let queries = queries.into_iter().map(Arc::new).collect();
    let feed =
        Feed { host: Arc::clone(host), caller, queries, check, events, hangup, _permit: permit };
    host.realm.view(Freshness::Linearizable).await?;
    let refusals = feed.refusals()?;
    spawn(feed.run(refusals));
    let pieces = ReceiverStream::new(sent).flat_map(stream::iter).map(Ok::<_, Infallible>);
    let headers =
        [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-cache")];
    Ok((headers, Body::from_stream(pieces)).into_response())
}

/// By the number of the query.
type Refusals = BTreeMap<usize, Error>;

struct Feed {
    host: Arc<Host>,
    caller: Caller,
    queries: Vec<Arc<Query>>,
    check: Check,
    /// A large event comes in pieces, so that the followers of a run share the bytes of its answer.
    events: mpsc::Sender<Vec<Bytes>>,
    hangup: Hangup,
    _permit: Permit,
}

impl Feed {
    async fn run(self, refusals: Refusals) {
        let ended = tokio::select! {
            ended = self.send_answers(&refusals) => ended,
            () = self.events.closed() => return,
            () = self.host.stopping.cancelled() => Err(stopping()),
        };
        if let Err(error) = ended {
            self.send(vec![refused_event("refused", &error).into()]).await;
        }
    }

    /// Returns `Ok` when the client is gone or too slow.
    async fn send_answers(&self, refusals: &Refusals) -> Result<()> {
        let follow = |(number, query): (usize, &Arc<Query>)| {
            let answers = match refusals.get(&number) {
                None => self.host.live_queries.follow(Arc::clone(query), self.caller.key).boxed(),
                Some(error) => {
                    let answer = Answer::new(0, Err(error.clone()), Consulted::of(&query.program));
                    stream::iter([Ok(Arc::new(answer))]).boxed()
                }
            };
            answers.map(move |answer| (number, answer))
        };
        let mut answers =
            stream::select_all(Vec::from_iter(self.queries.iter().enumerate().map(follow)));
        let mut beats = interval_at(Instant::now() + BEAT_INTERVAL, BEAT_INTERVAL);
        loop {
            let event = tokio::select! {
                Some((number, answer)) = answers.next() => {
                    // After the run, so that the grants are at least as new as the answer.
                    self.confirm(refusals)?;
                    event(number, &*answer?)
                }
                _ = beats.tick() => {
                    self.host.realm.view(Freshness::Linearizable).boxed().await?;
                    self.confirm(refusals)?;
                    vec![Bytes::from_static(b":\n\n")]
                }
            };
            if !self.send(event).await {
                return Ok(());
            }
        }
    }

    /// Fails if no query is allowed.
    fn refusals(&self) -> Result<Refusals> {
        let check = |query: &Arc<Query>| (self.check)(&self.host, &self.caller, &query.need());
        let checked = self.queries.iter().map(check).enumerate();
        let refusals =
            Refusals::from_iter(checked.filter_map(|(number, it)| Some((number, it.err()?))));
        match refusals.first_key_value() {
            Some((_, error)) if refusals.len() == self.queries.len() => Err(error.clone()),
            _ => Ok(refusals),
        }
    }

    /// Ends the stream if other queries are allowed now than at its start.
    fn confirm(&self, refusals: &Refusals) -> Result<()> {
        if self.refusals()?.keys().eq(refusals.keys()) {
            return Ok(());
        }
        Err(Error::unavailable("live queries: their grants have changed; follow them again"))
    }

    async fn send(&self, event: Vec<Bytes>) -> bool {
        let sent = timeout(STALL_MAX, self.events.send(event)).await;
        if sent.is_err() {
            self.hangup.0.cancel();
        }
        matches!(sent, Ok(Ok(())))
    }
}

/// Adds the number of its query to `answer`.
fn event(number: usize, answer: &Answer) -> Vec<Bytes> {
    let head = format!("event: answer\nid: {}\ndata: {{\"query\":{number},", answer.index);
    let pieces = vec![head.into(), answer.json.slice(1..), Bytes::from_static(b"\n\n")];
    if answer.json.len() <= COPIED_BYTES_MAX { vec![pieces.concat().into()] } else { pieces }
}
