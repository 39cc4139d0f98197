//! Gives writers a turn between rounds of slow calls.
//!
//! A short window alone is not enough. It is refilled as soon as a call ends, so a client that sends one write at a
//! time would find it full for every write. Once a write has queued behind slow calls, no more of them are proposed
//! until those have been applied, and for a pause as long as their cost. So writers get up to half of the time.

use std::time::{Duration, Instant};

/// Limits what callers lose if no further write comes.
const PAUSE_MAX: Duration = Duration::from_millis(20);

#[derive(Default)]
pub(super) struct Pause {
    /// Total estimated cost of the slow calls in flight.
    work: Duration,
    phase: Phase,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Phase {
    #[default]
    Open,
    /// The pause begins once the slow calls in flight have left.
    Draining {
        pause: Duration,
    },
    Paused {
        until: Instant,
    },
}

impl Pause {
    pub(super) fn enter(&mut self, cost: Duration) {
        self.work += cost;
    }

    pub(super) fn leave(&mut self, cost: Duration, now: Instant) {
        self.work -= cost;
        if let Phase::Draining { pause } = self.phase
            && self.work.is_zero()
        {
            self.phase = Phase::Paused { until: now + pause };
        }
    }

    /// Further writes never extend a pause, so they cannot starve the callers.
    pub(super) fn note_write(&mut self) {
        if self.phase == Phase::Open && !self.work.is_zero() {
            let pause = self.work.min(PAUSE_MAX);
            self.phase = Phase::Draining { pause };
        }
    }

    /// Ends the pause if it is over, and returns whether slow calls may be proposed.
    pub(super) fn try_resume(&mut self, now: Instant) -> bool {
        if self.end().is_some_and(|end| end <= now) {
            self.phase = Phase::Open;
        }
        self.phase == Phase::Open
    }

    /// Returns the end of the pause, if it has begun.
    pub(super) fn end(&self) -> Option<Instant> {
        match self.phase {
            Phase::Paused { until } => Some(until),
            Phase::Open | Phase::Draining { .. } => None,
        }
    }
}
