//! Records a node's measurements in the realm.

use crate::close;
use crate::cycle;
use crate::flight::Flight;
use crate::gaps::{self, Gap};
use crate::intake;
use crate::measurement::Measurement;
use crate::sensors::Sensors;
use crate::series::{HOUR_US, Series};
use crate::store;
use crate::waiting::Waiting;
use althing_operations::{Freshness, task::spawn};
use althing_protocol::{Error, Kind, Result, SecretKey, v1};
use althing_realm::{CLOCK_US_MIN, Lead, Realm};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};
use tokio_util::task::AbortOnDropHandle;

/// Write timeout per cycle. On expiry, measurements stay buffered in memory so that the next cycle can start.
const ANSWER_WAIT: Duration = Duration::from_secs(3);

/// Size of uncompacted cycles that triggers compaction before the hour ends.
pub(crate) const OPEN_BYTES_MAX: usize = 4 << 20;

/// Records a node's measurements, and compacts them into the history every hour.
pub struct Recorder {
    pub(crate) realm: Arc<Realm>,
    pub(crate) secret: SecretKey,
    pub(crate) wish: String,
    /// Condition that must hold for readings to be written.
    pub(crate) fence: Option<v1::Condition>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The name under which the node records, once the realm has confirmed it.
    node: Option<String>,
    sensors: Sensors,
    /// Number of the last cycle.
    last: u64,
    waiting: Waiting,
    flight: Option<Flight>,
    /// The running compaction task. It holds a reference to the realm, so it is aborted when the recorder is dropped.
    closing: Option<AbortOnDropHandle<Result<()>>>,
    /// Cycles numbered below this are compacted or being compacted.
    closed: u64,
    /// Bytes of cycle data written since the last compaction.
    open_bytes: usize,
}

impl Recorder {
    /// Creates a recorder that signs with `secret`. Its series prefix is derived from `node` on first use, and is kept
    /// even if the machine is renamed.
    pub fn open(realm: Arc<Realm>, secret: SecretKey, node: String) -> Self {
        Self { realm, secret, wish: node, fence: None, state: Mutex::default() }
    }

    /// Creates a recorder for a series prefix that is not tied to a machine. The caller must ensure that only one node
    /// at a time records under `name`.
    pub fn under(realm: Arc<Realm>, secret: SecretKey, name: String) -> Self {
        let state = Mutex::new(State { node: Some(name.clone()), ..State::default() });
        Self { realm, secret, wish: name, fence: None, state }
    }

    /// Makes writes conditional on `fence`, so that a replaced node cannot overwrite newer readings.
    pub fn fenced(self, fence: v1::Condition) -> Self {
        Self { fence: Some(fence), ..self }
    }

    /// Queues a write to another key, in the same log entry as the last queued measurement.
    pub async fn attach(&self, key: &str, value: Vec<u8>) {
        self.state.lock().await.waiting.attached.insert(key.to_owned(), value);
    }

    /// Queues a note that each of `series` may lack values during `gap`.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped.
    pub async fn note_gap(&self, series: Vec<Series>, gap: Gap) -> Result<()> {
        let view = self.realm.view(Freshness::Local).await?;
        let noted = move || series.iter().map(|one| gaps::with(&view, one, gap)).collect();
        let values: Vec<_> = store::blocking(noted).await?;
        self.state.lock().await.waiting.attached.extend(values);
        Ok(())
    }

    /// Records the measurements of one cycle. On success they are durable. Call it every cycle, even if nothing was
    /// measured, because it also detects silent sensors.
    ///
    /// # Errors
    /// Returns `invalid` or `exhausted` for a rejected measurement; the others are still recorded. On any other error,
    /// the measurements stay buffered and the next call retries them.
    pub async fn record(&self, cycle: Vec<Measurement>) -> Result<()> {
        self.record_at(cycle, store::now_us()).await
    }

    /// Like [`record`](Self::record), but only queues the measurements in memory until its next call.
    ///
    /// # Errors
    /// Same as [`record`](Self::record).
    pub async fn add(&self, cycle: Vec<Measurement>) -> Result<()> {
        self.add_at(cycle, store::now_us()).await?
    }

    /// Queues measurements. The inner error reports a rejected measurement.
    async fn add_at(&self, cycle: Vec<Measurement>, now_us: u64) -> Result<Result<()>> {
        let view = self.realm.view(Freshness::Local).await?;
        let us = view.applied().timestamp_us.saturating_sub(now_us);
        check_clock(now_us, Lead { us, ..self.realm.clock_lead()? })?;
        let state = &mut *self.state.lock().await;
        // The clock was set back. Reset the numbering, or future-dated cycles would not be compacted until that time.
        if state.last > now_us.saturating_add(HOUR_US) {
            state.last = 0;
            state.closed = 0;
        }
        let node = state.node.as_deref();
        let exists = |it: Series| store::get(&view, &it.newest_key()).is_ok_and(|it| it.is_some());
        let taken = intake::take(&mut state.sensors, cycle, now_us, |name| {
            // If the node has no name yet, nothing has been written, so nothing can have been deleted.
            node.is_none_or(|node| format!("{node}/{name}").parse().is_ok_and(exists))
        });
        let cycle = (!taken.points.is_empty()).then(|| {
            state.last = now_us.max(state.last + 1);
            (state.last, cycle::encode(&taken.points))
        });
        report_lost(state.waiting.push(cycle, taken.newest));
        Ok(taken.refused)
    }

    async fn record_at(&self, cycle: Vec<Measurement>, now_us: u64) -> Result<()> {
        let refused = self.add_at(cycle, now_us).await?;
        let mut state = self.state.lock().await;
        self.write(&mut state, now_us).await?;
        for (sensor, last_us) in state.sensors.fallen_silent(now_us) {
            let silent_s = now_us.saturating_sub(last_us) / 1_000_000;
            tracing::warn!(sensor, silent_s, "no reading for three intervals");
        }
        self.close(&mut state, now_us).await;
        refused
    }

    /// Writes everything that is pending.
    async fn write(&self, state: &mut State, now_us: u64) -> Result<()> {
        let until = Instant::now() + ANSWER_WAIT;
        while state.flight.is_some() || !state.waiting.is_empty() {
            let start = || Flight::start(self, state.node.clone(), state.waiting.take(), now_us);
            let flight = state.flight.get_or_insert_with(start);
            // Leave the in-flight write in `state` while awaiting it, for cancel safety.
            let landed = match timeout_at(until, &mut flight.task).await {
                Ok(Ok(landed)) => landed,
                Ok(Err(error)) => Err(Error::internal(format!("recording: {error}"))),
                Err(_) => Err(Error::unavailable("the realm has not answered yet")),
            };
            let (node, known) = landed.map_err(|error| state.wait(error))?;
            state.open_bytes += state.flight.take().map_or(0, |flight| flight.load.bytes);
            state.node = Some(node);
            state.sensors.remember(known);
        }
        Ok(())
    }

    /// Compacts the cycles of completed hours.
    async fn close(&self, state: &mut State, now_us: u64) {
        if let Some(closing) = state.closing.take_if(|closing| closing.is_finished()) {
            let ended = closing.await.map_err(|e| Error::internal(e.to_string()));
            if let Err(error) = ended.and_then(|ended| ended) {
                tracing::warn!(%error, "could not move readings to the history; retrying in the next cycle");
                state.closed = 0;
            }
        }
        let is_full = state.open_bytes > OPEN_BYTES_MAX;
        let until = if is_full { state.last } else { now_us / HOUR_US * HOUR_US };
        let Some(node) = state.node.clone() else { return };
        if until > state.closed && state.closing.is_none() {
            let realm = Arc::clone(&self.realm);
            let secret = self.secret.clone();
            // Do not expire history early just because this machine's clock is ahead.
            let now_us = now_us.min(realm.earliest_now_us());
            let closing = spawn(close::run(realm, secret, node, until, now_us));
            state.closing = Some(AbortOnDropHandle::new(closing));
            state.closed = until;
            state.open_bytes = 0;
        }
    }
}

impl State {
    /// Requeues a failed write, unless it is still in flight or permanently invalid.
    fn wait(&mut self, error: Error) -> Error {
        let flight = self.flight.take_if(|flight| flight.task.is_finished());
        if error.kind == Kind::Invalid {
            return error;
        }
        report_lost(flight.map_or(0, |flight| self.waiting.put_back(flight.load)));
        // The text only changes with the reason, so that the caller can log it once.
        let message = format!("{}; until then, readings wait in memory", error.message);
        Error { message, ..error }
    }
}

fn report_lost(cycles: usize) {
    if cycles > 0 {
        tracing::warn!(cycles, "readings waited too long for the realm, the oldest are lost");
    }
}

/// # Errors
/// Returns `unavailable` if this machine's clock is not set, since timestamps would be permanently wrong.
fn check_clock(now_us: u64, lead: Lead) -> Result<()> {
    if now_us >= CLOCK_US_MIN && !lead.is_unexplained() {
        return Ok(());
    }
    Err(Error::unavailable(
        "clock of this machine: is not set, or is behind the realm's; readings will be recorded once it is set; \
         run `althing doctor` for details",
    ))
}

#[cfg(test)]
pub(crate) mod tests;
#[cfg(test)]
mod wear;
