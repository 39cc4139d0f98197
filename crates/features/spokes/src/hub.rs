//! The hub: receives pushes, and responds with the cursor and the commands.
//!
//! Pushes carry no token, so the hub first validates the small header: signature, realm, time, size, name, grant and
//! order. Only then does it read the payload, one at a time per spoke.

mod body;
mod refusals;

use crate::commands::{ClaimedCommand, CommandStore, Report};
use crate::letter::{self, Answer, Greeting, Mark, ORDERS_MAX, Opened, Order, Push};
use crate::{Refused, grant_command};
use althing_context::{Wake, Worker};
use althing_operations::Freshness;
use althing_protocol::{Error, Kind, PublicKey, Result};
use althing_readings::transfer::{
    self, Inbox, PARCEL_BYTES_MAX, ReadingBatch, is_name, spoke_need,
};
use althing_realm::{blocking, now_us};
use body::Body;
use futures::{Stream, StreamExt};
use parking_lot::Mutex;
use refusals::Refusals;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::Instant;

/// Maximum number of distinct spoke names served since the hub started.
pub(crate) const SPOKES_MAX: usize = 256;
/// Maximum number of push headers being read or checked concurrently.
pub(crate) const HEADS_MAX: usize = 128;
/// Timeout for receiving a push header.
const HEAD_WAIT: Duration = Duration::from_secs(5);
/// Maximum clock skew between spoke and hub.
const SKEW_US_MAX: u64 = 60_000_000;
/// How often the hub checks whether an hour has ended.
const TIDY_EVERY: Duration = Duration::from_secs(60);

/// Receives pushes from spokes.
pub struct Hub {
    store: CommandStore,
    heads: Semaphore,
    spoke_states: Mutex<BTreeMap<String, SpokeState>>,
    refusals: Mutex<Refusals>,
}

/// The in-memory state for one spoke.
struct SpokeState {
    /// The author and the time of the last push.
    last: Option<(PublicKey, u64)>,
    heard_us: Option<u64>,
    session: SharedSession,
}

type SharedSession = Arc<tokio::sync::Mutex<HubSession>>;

struct HubSession {
    inbox: Inbox,
    /// Id of the spoke process that received `handed`.
    run: u64,
    /// Commands sent but not yet reported. Resent to the same spoke process, in case a response was lost.
    handed: Vec<ClaimedCommand>,
}

/// The record of a spoke in the hub's realm, as JSON.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Note {
    mark: Option<Mark>,
    /// Send time of the last push that was stored. Prevents replays after a hub restart.
    sent_us: u64,
    pub(crate) heard_us: u64,
}

impl Note {
    /// Parses a stored note. A corrupt one yields the default, which makes the spoke resend everything.
    pub(crate) fn read(bytes: &[u8]) -> Self {
        serde_json::from_slice(bytes).unwrap_or_default()
    }

    fn of(push: &Push, mark: Option<Mark>) -> Vec<u8> {
        let note = Self { mark, sent_us: push.sent_us, heard_us: now_us() };
        serde_json::to_vec(&note).unwrap_or_default()
    }
}

/// Compacts and expires the history of all spokes, including offline ones.
pub(crate) struct Histories {
    hub: Arc<Hub>,
    /// Inboxes for spokes that have not pushed since startup, and so have no session.
    absent: BTreeMap<String, Inbox>,
}

impl Histories {
    pub(crate) fn new(hub: Arc<Hub>) -> Self {
        Self { hub, absent: BTreeMap::new() }
    }
}

impl Worker for Histories {
    async fn round(&mut self) -> Result<Wake> {
        // Do not expire history early just because this machine's clock is ahead.
        let now_us = self.hub.store.realm.earliest_now_us();
        self.hub.tidy(&mut self.absent, now_us).await?;
        Ok(Wake::After(TIDY_EVERY))
    }
}

impl Hub {
    pub(crate) fn new(store: CommandStore) -> Self {
        let heads = Semaphore::new(HEADS_MAX);
        Self { store, heads, spoke_states: Mutex::default(), refusals: Mutex::default() }
    }

    /// Returns the response to `GET /push`.
    pub fn greeting(&self) -> Greeting {
        let CommandStore { realm, secret } = &self.store;
        Greeting { realm: realm.id().to_string(), node: secret.public().to_string() }
    }

    /// Handles the body of `POST /push`, and returns the signed response. `patience` is the payload read timeout.
    ///
    /// # Errors
    /// Returns an error that explains the cause and remedy to the spoke's owner.
    pub async fn receive<B: AsRef<[u8]>>(
        &self,
        body: impl Stream<Item = Result<B>> + Unpin,
        patience: Duration,
    ) -> Result<Vec<u8>> {
        let mut body = Body::new(body.fuse());
        let permit = self.heads.try_acquire().map_err(|_| {
            Error::unavailable(format!("hub: is already reading {HEADS_MAX} pushes"))
                .retry_after_ms(1_000)
        })?;
        let sealed = body.head(HEAD_WAIT).await?;
        let Opened { realm, author, content: push } = letter::open::<Push>(&sealed)?;
        if realm != self.store.realm.id() {
            return Err(Error::unavailable(
                "push: is signed for another realm; ask GET /push again",
            ));
        }
        check(&push, now_us())?;
        self.admit(&author, &push.name).await?;
        let session = self.spoke_state(&author, &push)?;
        drop(permit);
        let mut session = session.lock().await;
        let mark = self.store(&mut session.inbox, &author, &push, body, patience).await?;
        let orders = self.orders(&mut session, &push).await?;
        let answer = Answer { push: letter::hash(&sealed), mark, orders };
        letter::seal(&self.store.secret, realm, &answer)
    }

    /// Authorises a spoke. Checks the name first, so that errors never suggest a grant for another machine's readings.
    async fn admit(&self, spoke: &PublicKey, name: &str) -> Result<()> {
        let realm = &self.store.realm;
        if realm.observes() {
            return Err(Error::conflict(
                "hub: is an observer, and cannot write; set cluster.hub_url to a member with role = \"hub\"",
            ));
        }
        let command = grant_command(spoke, name);
        let admitted = self.note(spoke, name, Freshness::Local).await.and_then(|_| {
            realm.allow(spoke, &spoke_need(name)).map_err(|error| match error.kind {
                Kind::Denied => Error::denied(format!(
                    "spoke {name}: the hub has not admitted its key yet; run on the hub: {command}"
                )),
                _ => error,
            })
        });
        self.refusals.lock().note(spoke, name, &admitted, now_us());
        admitted
    }

    async fn note(&self, spoke: &PublicKey, name: &str, read: Freshness) -> Result<Option<Note>> {
        let realm = Arc::clone(&self.store.realm);
        let spoke = *spoke;
        let name = name.to_owned();
        let view = realm.view(read).await?;
        let note = blocking(move || Inbox::note(&realm, &view, &name, &spoke)).await?;
        Ok(note.map(|note| Note::read(&note)))
    }

    /// Records the time of `push`, so that it cannot be replayed.
    fn spoke_state(&self, spoke: &PublicKey, push: &Push) -> Result<SharedSession> {
        let mut spoke_states = self.spoke_states.lock();
        if spoke_states.len() >= SPOKES_MAX && !spoke_states.contains_key(&push.name) {
            return Err(Error::exhausted(format!(
                "hub: is already serving {SPOKES_MAX} spokes; if some are gone, restart the hub"
            )));
        }
        let spoke_state = spoke_states.entry(push.name.clone()).or_insert_with(|| {
            let session = HubSession { inbox: self.inbox(&push.name), run: 0, handed: Vec::new() };
            SpokeState { last: None, heard_us: None, session: Arc::new(session.into()) }
        });
        if spoke_state.last.is_some_and(|(key, last_us)| key == *spoke && push.sent_us <= last_us) {
            return Err(replayed());
        }
        (spoke_state.last, spoke_state.heard_us) = (Some((*spoke, push.sent_us)), Some(now_us()));
        Ok(Arc::clone(&spoke_state.session))
    }

    fn inbox(&self, name: &str) -> Inbox {
        Inbox::new(Arc::clone(&self.store.realm), self.store.secret.clone(), name.to_owned())
    }

    /// Reads and merges the push's payload, if any. Returns the hub's new cursor.
    async fn store<B: AsRef<[u8]>>(
        &self,
        inbox: &mut Inbox,
        spoke: &PublicKey,
        push: &Push,
        body: Body<impl Stream<Item = Result<B>> + Unpin>,
        patience: Duration,
    ) -> Result<Option<Mark>> {
        let bytes = body.rest(push.delivery.as_ref().map_or(0, |it| it.bytes), patience).await?;
        if push.delivery.as_ref().is_some_and(|delivery| delivery.hash != letter::hash(&bytes)) {
            return Err(Error::denied(
                "push: its readings were changed after the spoke signed them",
            ));
        }
        let Some(note) = self.note(spoke, &push.name, Freshness::Linearizable).await? else {
            inbox.open(*spoke, Note::of(push, None)).await?;
            tracing::info!(spoke = push.name, "admitted a new spoke");
            return Ok(None);
        };
        if push.sent_us <= note.sent_us {
            return Err(replayed());
        }
        let Some(delivery) = push.delivery.as_ref().filter(|it| it.from == note.mark) else {
            return Ok(note.mark);
        };
        let parcel = blocking(move || ReadingBatch::decode(&bytes, now_us())).await?;
        inbox.take(parcel, Note::of(push, Some(delivery.to.clone()))).await?;
        Ok(Some(delivery.to.clone()))
    }

    /// Records the command results in `push`, then claims the spoke's pending commands.
    async fn orders(&self, session: &mut HubSession, push: &Push) -> Result<Vec<Order>> {
        // Do not resend to a restarted spoke, which has no record of the commands it already ran.
        if std::mem::replace(&mut session.run, push.run) != push.run {
            session.handed.clear();
        }
        for report in &push.reports {
            session.handed.retain(|taken| taken.id != report.id);
            self.store.finish(&push.name, report).await?;
        }
        for waiting in self.store.waiting(&push.name).await? {
            if session.handed.len() < ORDERS_MAX {
                // A command that cannot be taken must not block readings.
                match self.store.take(waiting).await {
                    Ok(taken) => session.handed.extend(taken),
                    Err(error) => tracing::debug!(%error, "a command for a spoke is waiting"),
                }
            }
        }
        let order = |ClaimedCommand { id, command, until }: &ClaimedCommand| {
            let within_ms = until.saturating_duration_since(Instant::now()).as_millis() as u64;
            Order { id: *id, command: command.clone(), within_ms }
        };
        Ok(session.handed.iter().map(order).collect())
    }

    pub(crate) async fn tidy(
        &self,
        absent: &mut BTreeMap<String, Inbox>,
        now_us: u64,
    ) -> Result<()> {
        let view = self.store.realm.view(Freshness::Local).await?;
        let mut all = Ok(());
        for name in blocking(move || transfer::spoke_names(&view)).await? {
            let session = self.spoke_states.lock().get(&name).map(|it| Arc::clone(&it.session));
            let tidied = match session {
                Some(session) => session.lock().await.inbox.tidy(now_us).await,
                None => {
                    let inbox = absent.entry(name).or_insert_with_key(|name| self.inbox(name));
                    inbox.tidy(now_us).await
                }
            };
            all = all.and(tidied);
        }
        all
    }

    pub(crate) fn refused(&self) -> Vec<Refused> {
        self.refusals.lock().recent(now_us())
    }

    pub(crate) fn heard_us(&self, name: &str) -> Option<u64> {
        self.spoke_states.lock().get(name)?.heard_us
    }
}

/// Runs the checks that do not need the realm.
fn check(push: &Push, now_us: u64) -> Result<()> {
    let is_long = |mark: &Mark| mark.realm.len() > 64;
    let has_long_mark = push.delivery.as_ref().is_some_and(|delivery| is_long(&delivery.to));
    let has_results = push.reports.iter().all(Report::is_result);
    if !is_name(&push.name) || push.reports.len() > ORDERS_MAX || has_long_mark || !has_results {
        return Err(letter::no_letter());
    }
    if push.sent_us.abs_diff(now_us) > SKEW_US_MAX {
        let is =
            if push.sent_us > now_us { "comes from the future" } else { "is old, or replayed" };
        return Err(Error::invalid(format!(
            "push: {is}; its time differs from the hub's clock by more than {} s; let both machines take \
             their time from the network",
            SKEW_US_MAX / 1_000_000
        )));
    }
    match push.delivery.as_ref().filter(|delivery| delivery.bytes > PARCEL_BYTES_MAX) {
        Some(delivery) => Err(Error::invalid(format!(
            "push: has {} bytes of readings, the limit is {PARCEL_BYTES_MAX}; send them in parts",
            delivery.bytes
        ))),
        None => Ok(()),
    }
}

/// Returns the replay error. It is retryable, since a spoke whose clock was set back catches up within the allowed
/// skew.
fn replayed() -> Error {
    Error::unavailable("push: is replayed; the hub has already received this push or a later one")
}
