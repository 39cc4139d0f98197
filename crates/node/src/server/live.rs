//! The dashboard's event stream, which tells it when to refresh.
//!
//! Without TLS, browsers allow only six connections per host, so all updates share one stream. The cluster status is
//! small and is sent in full. For the log, only the latest index is sent, at most a few times a second, and the
//! dashboard fetches the entries it displays. All readings are sent on connect, followed by changes once a second.

use super::{admitted::Admitted, refusal};
use crate::admission::Permit;
use crate::feed::stream_of;
use crate::host::{Host, stopping};
use crate::house;
use althing_operations::{Authority, Caller};
use althing_protocol::{Error, Result};
use althing_readings::Feed;
use axum::http::HeaderMap;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures::StreamExt;
use serde_json::json;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep_until};

/// How often to poll the status and readings, and to recheck the client's authorisation.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum interval between log events.
const LOG_PAUSE: Duration = Duration::from_millis(250);
/// After this long without an event, a comment is sent as a keep-alive.
const KEEP_ALIVE: Duration = Duration::from_secs(15);

/// `GET /v1/live`. An event's id is the last index sent to the reader.
pub(super) async fn live(
    Admitted { host, caller }: Admitted,
    headers: HeaderMap,
) -> Result<Response, refusal::Refusal> {
    let live = Live::open(&host, caller, last_index(&headers)?)?;
    let events = stream_of(live, |live| Box::pin(live.next()));
    let events =
        events.map(|event| Ok::<_, Infallible>(event.unwrap_or_else(|error| refused(&error))));
    let keep_alive = KeepAlive::new().interval(KEEP_ALIVE);
    Ok(Sse::new(events).keep_alive(keep_alive).into_response())
}

fn last_index(headers: &HeaderMap) -> Result<Option<u64>> {
    let Some(id) = headers.get(super::http::LAST_EVENT_ID) else { return Ok(None) };
    let id = id.to_str().unwrap_or_default();
    id.parse().map(Some).map_err(|_| {
        Error::invalid(format!(
            "{} {id:?}: is not an id of /v1/live; use the index of an entry, or leave it out to start over",
            super::http::LAST_EVENT_ID
        ))
    })
}

/// Builds the final error event. It is not named `error`, which browsers use for broken connections.
fn refused(error: &Error) -> Event {
    Event::default().event("refused").data(error.to_json().to_string())
}

struct Live {
    host: Arc<Host>,
    caller: Caller,
    applied: watch::Receiver<u64>,
    looks: Interval,
    readings: Feed,
    /// The last status revision sent, or 0 for none.
    house: u64,
    /// The last index that was sent.
    told: u64,
    /// Whether the client has yet to receive the current log index.
    is_new: bool,
    /// The earliest time for the next log event.
    log_from: Instant,
    ready: VecDeque<Event>,
    _permit: Permit,
}

impl Live {
    fn open(host: &Arc<Host>, caller: Caller, last: Option<u64>) -> Result<Self> {
        host.allow(&caller, &house::required_grant())?;
        let applied = host.realm.applied();
        let now = *applied.borrow();
        // An index past the end belongs to an old log: the realm was restored.
        let last = last.filter(|last| *last <= now);
        let mut looks = interval(POLL_INTERVAL);
        looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Ok(Self {
            caller,
            looks,
            readings: Feed::new(Arc::clone(&host.realm)),
            house: 0,
            told: last.unwrap_or(now),
            is_new: last.is_none(),
            log_from: Instant::now(),
            ready: VecDeque::new(),
            _permit: host.admission.streams.take()?,
            applied,
            host: Arc::clone(host),
        })
    }

    /// Returns the next event. An error ends the stream.
    async fn next(&mut self) -> Result<Option<Event>> {
        loop {
            if let Some(event) = self.ready.pop_front() {
                return Ok(Some(event));
            }
            let told = self.told;
            let log_from = self.log_from;
            let applied = &mut self.applied;
            let news = async {
                sleep_until(log_from).await;
                applied.wait_for(|applied| *applied > told).await.map(|index| *index)
            };
            tokio::select! {
                biased;
                () = self.host.stopping.cancelled() => return Err(stopping()),
                _ = self.looks.tick() => self.poll().await?,
                index = news => self.notify_log(index.map_err(|_| stopping())?),
            }
        }
    }

    async fn poll(&mut self) -> Result<()> {
        self.host.allow(&self.caller, &house::required_grant())?;
        let seen = self.host.house.cached().await?;
        if seen.revision != self.house {
            self.house = seen.revision;
            let data = serde_json::to_string(&*seen.house)
                .map_err(|error| Error::internal(format!("showing the house: {error}")))?;
            self.ready.push_back(self.event("house").data(data));
        }
        if std::mem::take(&mut self.is_new) {
            self.notify_log(self.told);
        }
        self.poll_readings().await
    }

    /// Sends the new readings that the reader's grants allow.
    async fn poll_readings(&mut self) -> Result<()> {
        let news = self.readings.next().await?;
        let news = news.visible(&self.host.read_check(&self.caller, althing_readings::need(""))?);
        if !news.readings.is_empty() {
            let data = serde_json::to_string(&news)
                .map_err(|error| Error::internal(format!("showing readings: {error}")))?;
            self.ready.push_back(self.event("readings").data(data));
        }
        Ok(())
    }

    fn notify_log(&mut self, index: u64) {
        self.told = index;
        self.log_from = Instant::now() + LOG_PAUSE;
        self.ready.push_back(self.event("log").data(json!({ "index": index }).to_string()));
    }

    fn event(&self, name: &str) -> Event {
        Event::default().event(name).id(self.told.to_string())
    }
}
