//! Fair scheduling of the apply thread, so that one busy caller cannot stall the cluster.
//!
//! Entries are applied in log order, so a write waits for all work proposed before it. The leader therefore proposes
//! only a few milliseconds of guest work at a time, and queues the rest here, where it can still be reordered.
//! Envelopes that come from nodes or do not run a guest only queue behind the same author's.
//!
//! ```text
//!   costs     how long each author's calls have taken
//!   turns     fair queue of pending envelopes
//!   line      window of proposed but unapplied work
//!   pause     the writers' turn between rounds of slow calls
//!   schedule  moves envelopes from the queue into the window
//! ```
//!
//! Scheduling only affects the order of entries, not how they execute.

mod costs;
mod line;
mod pause;
mod schedule;
mod turns;

use super::Arrival;
use althing_protocol::{Batch, PublicKey, v1};
use costs::Costs;
use line::EnvelopeId;
use parking_lot::Mutex;
use schedule::{Pending, Schedule};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{sync::Notify, time::timeout};
use turns::Turns;

/// Pipeline depth: one envelope being flushed, one being applied and one being answered.
const ENVELOPES_IN_LINE: u32 = 3;
/// Approximate apply time after which responses are sent, without waiting for the remaining committed entries.
const WORK_PER_ANSWER: Duration = Duration::from_millis(1);
/// Maximum call duration for speculative execution. Longer calls gain little and are costly to redo.
const SHORT_CALLS_MAX: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(crate) struct Shares {
    state: Mutex<State>,
    /// Wakes the intake when the window has capacity for queued envelopes.
    has_room: Notify,
}

#[derive(Default)]
struct State {
    costs: Costs,
    schedule: Schedule<Arrival>,
    is_closed: bool,
}

/// An envelope that may be proposed now.
pub(super) struct Admitted {
    pub(super) arrival: Arrival,
    pub(super) place: Option<Place>,
}

/// Guard that counts an envelope as in flight until it is applied or the guard is dropped.
pub(crate) struct Place {
    shares: Arc<Shares>,
    id: EnvelopeId,
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut state = self.shares.state.lock();
        state.schedule.line.leave(self.id, Instant::now());
        self.shares.wake(&state);
    }
}

impl Shares {
    /// Enqueues validated envelopes, and returns all envelopes that may now be proposed.
    pub(super) fn admit(
        self: &Arc<Self>,
        arrivals: Vec<Arrival>,
        is_node: impl Fn(&PublicKey) -> bool,
    ) -> Vec<Admitted> {
        let mut state = self.state.lock();
        let State { costs, schedule, is_closed: false } = &mut *state else { return Vec::new() };
        let arrivals = arrivals.into_iter().map(|arrival| Pending {
            id: EnvelopeId::of(&arrival.batch),
            cost: costs.of_batch(&arrival.batch),
            item: arrival,
        });
        let released = schedule.admit(arrivals, is_node, Instant::now());
        let place = |id| Place { shares: Arc::clone(self), id };
        released
            .into_iter()
            .map(|it| Admitted { arrival: it.item, place: it.in_line.map(place) })
            .collect()
    }

    /// Drops all queued and future envelopes. Their callers get a shutdown error.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        state.is_closed = true;
        state.schedule.turns = Turns::default();
    }

    /// Returns the number of queued envelopes.
    pub(super) fn waiting(&self) -> usize {
        self.state.lock().schedule.turns.len()
    }

    /// Waits until the window may have capacity for a queued envelope.
    pub(super) async fn room(&self) {
        let deadline = self.state.lock().schedule.deadline();
        let woken = self.has_room.notified();
        let Some(deadline) = deadline else { return woken.await };
        // A timeout means that the pause is over.
        let _ = timeout(deadline.saturating_duration_since(Instant::now()), woken).await;
    }

    fn wake(&self, state: &State) {
        if state.schedule.turns.len() > 0 && state.schedule.line.has_room() {
            self.has_room.notify_one();
        }
    }

    /// Returns each instruction's cost as a fraction of an envelope's budget. Calls are merged up to a total of 1, so
    /// that one envelope can be applied while others are flushed and answered.
    pub(crate) fn weigh<'a>(
        &self,
        author: &PublicKey,
        instructions: impl Iterator<Item = &'a v1::Instruction>,
    ) -> Vec<f64> {
        let state = self.state.lock();
        let envelope = state.schedule.line.length() / ENVELOPES_IN_LINE;
        let weight = |it| state.costs.of(author, it).div_duration_f64(envelope);
        instructions.map(weight).collect()
    }

    /// Returns the maximum number of entries per apply batch.
    pub(crate) fn entries_per_answer(&self) -> usize {
        let cost = self.state.lock().schedule.line.mean_cost();
        cost.map_or(usize::MAX, |cost| WORK_PER_ANSWER.div_duration_f64(cost) as usize)
    }

    /// Returns whether this node has calls in flight and their mean cost is low.
    pub(crate) fn has_short_calls(&self) -> bool {
        self.state.lock().schedule.line.mean_cost().is_some_and(|cost| cost <= SHORT_CALLS_MAX)
    }

    /// Records an entry's apply time. Runs on every node, so that a new leader already has cost estimates.
    pub(crate) fn applied(&self, entry: &v1::Entry, outcomes: &[v1::Outcome], took: Duration) {
        let mut state = self.state.lock();
        state.schedule.line.note_work(took);
        // Fast path: most entries do not run a guest, so skip decoding them again.
        if state.schedule.line.is_empty() && outcomes.iter().all(|outcome| outcome.fuel == 0) {
            return;
        }
        let Some(v1::entry::Kind::Signed(v1::Signed { envelope: Some(envelope), .. })) =
            &entry.kind
        else {
            return;
        };
        if let Ok(batch) = Batch::decode(envelope) {
            state.costs.learn(&batch, outcomes, took);
            state.schedule.line.finish(EnvelopeId::of(&batch), Instant::now());
            self.wake(&state);
        }
    }
}
