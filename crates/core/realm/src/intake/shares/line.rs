//! An adaptive window that limits the guest work proposed but not yet applied.
//!
//! A large window delays other writers. A small one leaves the apply thread idle while the next entry is flushed and
//! replicated. The size adapts to that idle time: a few milliseconds on a fast disk, more on an SD card or over Wi-Fi.
//! Each write queued behind guest work shrinks the window, balancing writers against callers.

use super::{costs::Cost, pause::Pause};
use althing_protocol::{Batch, PublicKey};
use std::{
    collections::{HashMap, hash_map::Entry},
    time::{Duration, Instant},
};

const LENGTH_MIN: Duration = Duration::from_millis(1);
const LENGTH_MAX: Duration = Duration::from_millis(200);
/// Target idle fraction of the apply thread when the window is full.
const IDLE_SHARE: f64 = 0.1;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct EnvelopeId {
    pub(super) author: PublicKey,
    pub(super) session: u64,
    pub(super) sequence: u64,
}

impl EnvelopeId {
    pub(super) fn of(batch: &Batch) -> Self {
        Self { author: batch.author, session: batch.session, sequence: batch.sequence }
    }
}

#[derive(Default)]
pub(super) struct Line {
    flights: HashMap<EnvelopeId, Flight>,
    /// Total estimated cost of the in-flight envelopes.
    work: Duration,
    /// Total busy time of the apply thread since startup.
    worked: Duration,
    /// Window size in excess of [`LENGTH_MIN`].
    extension: Duration,
    pub(super) pause: Pause,
}

struct Flight {
    cost: Cost,
    began: Instant,
    worked_before: Duration,
}

impl Line {
    pub(super) fn length(&self) -> Duration {
        LENGTH_MIN + self.extension
    }

    pub(super) fn has_room(&self) -> bool {
        self.work < self.length()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.flights.is_empty()
    }

    /// Returns the mean cost of the in-flight envelopes, if any.
    pub(super) fn mean_cost(&self) -> Option<Duration> {
        self.work.checked_div(u32::try_from(self.flights.len()).ok()?)
    }

    /// Shrinks the window when a write queues behind guest work, so that the next write waits less.
    pub(super) fn shrink_for_write(&mut self) {
        if !self.is_empty() {
            self.extension /= 2;
        }
    }

    /// Marks an envelope as in flight. Returns false for a duplicate, which will not run a guest.
    pub(super) fn enter(&mut self, id: EnvelopeId, cost: Cost, now: Instant) -> bool {
        let Entry::Vacant(place) = self.flights.entry(id) else { return false };
        place.insert(Flight { cost, began: now, worked_before: self.worked });
        self.work += cost.time;
        if cost.is_slow {
            self.pause.enter(cost.time);
        }
        true
    }

    pub(super) fn note_work(&mut self, took: Duration) {
        self.worked += took;
    }

    /// Removes an applied envelope and adjusts the window size.
    pub(super) fn finish(&mut self, id: EnvelopeId, now: Instant) {
        if let Some(flight) = self.flights.get(&id) {
            let busy = (self.worked - flight.worked_before).div_duration_f64(now - flight.began);
            self.adapt(flight.cost.time, 1.0 - busy.min(1.0));
        }
        self.leave(id, now);
    }

    /// Adjusts the window by a fraction of the envelope's cost. Larger steps would oscillate.
    fn adapt(&mut self, cost: Duration, idle_share: f64) {
        let step = cost.min(self.length()).mul_f64((idle_share - IDLE_SHARE).abs());
        if idle_share < IDLE_SHARE {
            self.extension = self.extension.saturating_sub(step);
        } else if !self.has_room() {
            // Only grow a full window. Otherwise the idle time was caused by low load.
            self.extension = (self.extension + step).min(LENGTH_MAX - LENGTH_MIN);
        }
    }

    /// Removes an envelope that was applied or abandoned.
    pub(super) fn leave(&mut self, id: EnvelopeId, now: Instant) {
        let Some(Flight { cost, .. }) = self.flights.remove(&id) else { return };
        self.work -= cost.time;
        if cost.is_slow {
            self.pause.leave(cost.time, now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::VecDeque;

    const CALL: Duration = Duration::from_micros(500);

    /// Simulates a saturated window with commit latency `commit`. Returns the apply thread's utilisation and the
    /// longest queueing delay for a write.
    fn under_load(commit: Duration) -> (f64, Duration) {
        const CALLS: u32 = 20_000;
        let mut line = Line::default();
        let start = Instant::now();
        let mut now = start;
        let mut sequence = 0;
        let mut proposed = VecDeque::new();
        let mut longest_wait = Duration::ZERO;
        for call in 0..CALLS {
            while line.has_room() {
                sequence += 1;
                let id = EnvelopeId { author: PublicKey([1; 32]), session: 1, sequence };
                assert!(line.enter(id, Cost::of_call(CALL), now));
                proposed.push_back((id, now + commit));
            }
            let (id, committed) = proposed.pop_front().unwrap();
            if call > CALLS / 2 {
                longest_wait = longest_wait.max(now.saturating_duration_since(committed));
            }
            now = now.max(committed) + CALL;
            line.note_work(CALL);
            line.finish(id, now);
        }
        ((CALL * CALLS).div_duration_f64(now - start), longest_wait)
    }

    #[test]
    fn write_shrinks_the_window_only_if_calls_are_in_flight() {
        let mut line = Line { extension: Duration::from_millis(16), ..Line::default() };
        line.shrink_for_write();
        assert_eq!(line.length(), LENGTH_MIN + Duration::from_millis(16));
        let id = EnvelopeId { author: PublicKey([1; 32]), session: 1, sequence: 1 };
        assert!(line.enter(id, Cost::of_call(CALL), Instant::now()));
        line.shrink_for_write();
        assert_eq!(line.length(), LENGTH_MIN + Duration::from_millis(8));
    }

    #[test]
    fn window_keeps_utilisation_high_and_write_latency_low() {
        for commit in [300, 1_000, 5_000, 20_000].map(Duration::from_micros) {
            let (busy, wait) = under_load(commit);
            assert!(busy > 0.8, "{commit:?}: busy for {busy}");
            assert!(wait <= LENGTH_MIN.max(commit), "{commit:?}: waits for {wait:?}");
        }
    }
}
