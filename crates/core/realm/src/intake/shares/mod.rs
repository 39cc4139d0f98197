//! Fair shares of the apply thread, so that no busy caller of a program stalls the house.
//!
//! Apply runs the entries in the order of the log, so a write waits for all work that was proposed before it. The leader
//! therefore proposes only a few milliseconds of guests' work at a time. The rest waits here, where a later envelope can
//! still pass it. Envelopes that run no guest, and those of nodes, wait only behind their own author.
//!
//! ```text
//!   costs   how long each author's calls have taken
//!   turns   the order of the envelopes that wait
//!   line    the work between the proposal and the end of its apply
//! ```
//!
//! None of this decides an outcome: it only chooses the order of the log.

mod costs;
mod line;
mod turns;

use super::Arrival;
use althing_protocol::{Batch, PublicKey, v1};
use costs::Costs;
use line::{EnvelopeId, Line};
use parking_lot::Mutex;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::Notify;
use turns::Turns;

/// One is flushed, one applied, and one answered.
const ENVELOPES_IN_LINE: u32 = 3;
/// Answers go out after about this much work, and do not wait for all that is committed.
const WORK_PER_ANSWER: Duration = Duration::from_millis(1);
/// Longer calls gain little by running ahead, and would lose much if they had to run again.
const SHORT_CALLS_MAX: Duration = Duration::from_millis(10);

#[derive(Default)]
pub(crate) struct Shares {
    state: Mutex<State>,
    /// Wakes the intake when work has left the line, and envelopes wait.
    has_room: Notify,
}

#[derive(Default)]
struct State {
    costs: Costs,
    turns: Turns<Arrival>,
    line: Line,
    is_closed: bool,
}

/// An envelope that may be proposed now.
pub(super) struct Admitted {
    pub(super) arrival: Arrival,
    pub(super) place: Option<Place>,
}

/// Counts an envelope's work as in the line, until it is applied or this is dropped.
pub(crate) struct Place {
    shares: Arc<Shares>,
    id: EnvelopeId,
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut state = self.shares.state.lock();
        state.line.leave(self.id);
        self.shares.wake(&state);
    }
}

impl Shares {
    /// Takes envelopes that have passed the checks. Returns those, and any earlier ones, whose turn it is.
    pub(super) fn admit(
        self: &Arc<Self>,
        arrivals: Vec<Arrival>,
        is_node: impl Fn(&PublicKey) -> bool,
    ) -> Vec<Admitted> {
        let mut state = self.state.lock();
        let State { costs, turns, line, is_closed: false } = &mut *state else { return Vec::new() };
        let mut admitted = Vec::with_capacity(arrivals.len());
        for arrival in arrivals {
            let author = arrival.batch.author;
            let cost = costs.of_batch(&arrival.batch);
            if !turns.has(&author) && (cost.is_zero() || is_node(&author)) {
                line.make_way();
                admitted.push(self.enter(line, arrival, cost));
            } else {
                turns.push(author, cost, arrival);
            }
        }
        while line.has_room()
            && let Some((cost, arrival)) = turns.pop()
        {
            admitted.push(self.enter(line, arrival, cost));
        }
        admitted
    }

    fn enter(self: &Arc<Self>, line: &mut Line, arrival: Arrival, cost: Duration) -> Admitted {
        let id = EnvelopeId::of(&arrival.batch);
        let has_place = !cost.is_zero() && line.enter(id, cost, Instant::now());
        Admitted { arrival, place: has_place.then(|| Place { shares: Arc::clone(self), id }) }
    }

    /// Drops the envelopes that wait, and all later ones. Their callers learn that the realm has stopped.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        state.is_closed = true;
        state.turns = Turns::default();
    }

    /// The number of envelopes that wait for their turn.
    pub(super) fn waiting(&self) -> usize {
        self.state.lock().turns.len()
    }

    /// Returns when a waiting envelope may have room.
    pub(super) async fn room(&self) {
        self.has_room.notified().await;
    }

    fn wake(&self, state: &State) {
        if state.turns.len() > 0 && state.line.has_room() {
            self.has_room.notify_one();
        }
    }

    /// The part of an envelope that each instruction would fill. Calls of one author share an envelope up to 1, so
    /// that one envelope is applied while others are flushed and answered.
    pub(crate) fn weigh<'a>(
        &self,
        author: &PublicKey,
        instructions: impl Iterator<Item = &'a v1::Instruction>,
    ) -> Vec<f64> {
        let state = self.state.lock();
        let envelope = state.line.length() / ENVELOPES_IN_LINE;
        let weight = |it| state.costs.of(author, it).div_duration_f64(envelope);
        instructions.map(weight).collect()
    }

    /// How many entries apply should take at once.
    pub(crate) fn entries_per_answer(&self) -> usize {
        let cost = self.state.lock().line.mean_cost();
        cost.map_or(usize::MAX, |cost| WORK_PER_ANSWER.div_duration_f64(cost) as usize)
    }

    /// Whether this node has proposed calls that are not applied yet, and take little time.
    pub(crate) fn has_short_calls(&self) -> bool {
        self.state.lock().line.mean_cost().is_some_and(|cost| cost <= SHORT_CALLS_MAX)
    }

    /// Notes that apply `took` this long for an entry. Every node does, so a new leader knows the costs.
    pub(crate) fn applied(&self, entry: &v1::Entry, outcomes: &[v1::Outcome], took: Duration) {
        let mut state = self.state.lock();
        state.line.note_work(took);
        // Most entries run no guest, and are not worth decoding again.
        if state.line.is_empty() && outcomes.iter().all(|outcome| outcome.fuel == 0) {
            return;
        }
        let Some(v1::entry::Kind::Signed(v1::Signed { envelope: Some(envelope), .. })) =
            &entry.kind
        else {
            return;
        };
        if let Ok(batch) = Batch::decode(envelope) {
            state.costs.learn(&batch, outcomes, took);
            state.line.finish(EnvelopeId::of(&batch), Instant::now());
            self.wake(&state);
        }
    }
}
