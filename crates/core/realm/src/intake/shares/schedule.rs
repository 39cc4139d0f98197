//! Decides which envelopes are proposed, and when. Reads no clock, so that tests can simulate one.

#[cfg(test)]
mod tests;

use super::{
    costs::Cost,
    line::{EnvelopeId, Line},
    turns::Turns,
};
use althing_protocol::PublicKey;
use std::time::Instant;

pub(super) struct Schedule<T> {
    pub(super) turns: Turns<Pending<T>>,
    pub(super) line: Line,
}

pub(super) struct Pending<T> {
    pub(super) id: EnvelopeId,
    pub(super) cost: Cost,
    pub(super) item: T,
}

/// An envelope that may be proposed now.
pub(super) struct Released<T> {
    pub(super) item: T,
    /// Set if the envelope has entered the window, and so must leave it again.
    pub(super) in_line: Option<EnvelopeId>,
}

impl<T> Default for Schedule<T> {
    fn default() -> Self {
        Self { turns: Turns::default(), line: Line::default() }
    }
}

impl<T> Schedule<T> {
    /// Enqueues `arrivals`, and returns all envelopes that may be proposed at `now`.
    pub(super) fn admit(
        &mut self,
        arrivals: impl ExactSizeIterator<Item = Pending<T>>,
        is_node: impl Fn(&PublicKey) -> bool,
        now: Instant,
    ) -> Vec<Released<T>> {
        let mut released = Vec::with_capacity(arrivals.len());
        for mut arrival in arrivals {
            let author = arrival.id.author;
            let is_write = arrival.cost.time.is_zero();
            if self.turns.has(&author) || !(is_write || is_node(&author)) {
                self.turns.push(author, arrival.cost.time, arrival);
                continue;
            }
            self.line.shrink_for_write();
            if is_write {
                self.line.pause.note_write();
            }
            // A node's calls are never held back, so a pause that waited for them might never begin.
            arrival.cost.is_slow = false;
            released.push(self.release(arrival, now));
        }
        let takes_slow = self.line.pause.try_resume(now);
        while self.line.has_room()
            && let Some(next) = self.turns.pop(|it| takes_slow || !it.cost.is_slow)
        {
            released.push(self.release(next, now));
        }
        released
    }

    /// Returns when [`Self::admit`] must be called even if nothing arrives or finishes.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.line.pause.end().filter(|_| self.turns.len() > 0)
    }

    fn release(&mut self, Pending { id, cost, item }: Pending<T>, now: Instant) -> Released<T> {
        let has_entered = !cost.time.is_zero() && self.line.enter(id, cost, now);
        Released { item, in_line: has_entered.then_some(id) }
    }
}
