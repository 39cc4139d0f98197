//! A signer's session. Tracks the used sequence numbers and limits how many are in flight.

use althing_protocol::{Batch, PublicKey, RealmId, Result, SecretKey, limits, sign, v1};
use parking_lot::Mutex;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use tokio::sync::Notify;

/// An open session used exclusively by this client.
pub(crate) struct Session {
    pub(crate) realm: RealmId,
    pub(crate) author: PublicKey,
    pub(crate) number: u64,
    /// Whether the session was resumed from an earlier process.
    pub(crate) is_resumed: bool,
    window: Mutex<Window>,
    freed: Notify,
}

/// Tracks which sequence numbers are in use.
///
/// The in-flight range never exceeds the number of outcomes that the realm retains, so a resent batch always finds its
/// outcome. It also stays within the realm's limit on distance from the last decided number. Definitely rejected
/// numbers are reused; otherwise enough rejections would put the client permanently past that limit.
struct Window {
    next: u64,
    /// The highest number known to be decided.
    decided: u64,
    in_flight: BTreeSet<u64>,
    /// Rejected ranges above `decided`, mapping start to exclusive end.
    refused: BTreeMap<u64, u64>,
    /// Whether some number has an unknown outcome, and may still be decided.
    has_gap: bool,
}

impl Window {
    fn take(&mut self, count: u64) -> Option<u64> {
        let end = self.next + count;
        let lowest = self.in_flight.first().copied().unwrap_or(self.next);
        if end - lowest > limits::SESSION_WINDOW || end - self.decided > limits::SESSION_WINDOW + 1
        {
            return None;
        }
        let sequence = self.next;
        self.next = end;
        self.in_flight.insert(sequence);
        Some(sequence)
    }

    fn settle(&mut self, sequence: u64, end: u64, fate: Fate) {
        self.in_flight.remove(&sequence);
        if fate == Fate::Refused {
            self.refused.insert(sequence, end);
        } else {
            self.has_gap |= fate == Fate::Unknown;
            self.decided = self.decided.max(end - 1);
            self.refused = self.refused.split_off(&(self.decided + 1));
        }
        while let Some(last) = self.refused.last_entry().filter(|last| *last.get() == self.next) {
            self.next = last.remove_entry().0;
        }
    }
}

/// The result of sending a range of sequence numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fate {
    /// The realm recorded outcomes for the batch.
    Decided,
    /// The node rejected every attempt, so no outcomes were recorded.
    Refused,
    /// No definite response arrived.
    Unknown,
}

impl Fate {
    /// Classifies a response. `is_refused` is true if every attempt was rejected.
    pub(crate) fn of<T>(answer: &Result<T>, is_refused: bool) -> Self {
        match answer {
            Ok(_) => Self::Decided,
            Err(_) if is_refused => Self::Refused,
            Err(_) => Self::Unknown,
        }
    }
}

/// A reserved range of sequence numbers. Dropping it unsettled marks its outcome as unknown.
pub(crate) struct Numbers {
    session: Arc<Session>,
    pub(crate) sequence: u64,
    end: u64,
    fate: Fate,
}

impl Numbers {
    pub(crate) fn settle(mut self, fate: Fate) {
        self.fate = fate;
    }
}

impl Drop for Numbers {
    fn drop(&mut self) {
        self.session.window.lock().settle(self.sequence, self.end, self.fate);
        self.session.freed.notify_waiters();
    }
}

impl Session {
    pub(crate) fn new(realm: RealmId, author: PublicKey, number: u64) -> Arc<Self> {
        Self::resumed(realm, author, number, 1)
    }

    /// Resumes an earlier process's session at sequence number `next`.
    pub(crate) fn resumed(realm: RealmId, author: PublicKey, number: u64, next: u64) -> Arc<Self> {
        let next = next.max(1);
        let window = Window {
            next,
            decided: next - 1,
            in_flight: BTreeSet::new(),
            refused: BTreeMap::new(),
            has_gap: false,
        };
        let window = Mutex::new(window);
        let is_resumed = next > 1;
        Arc::new(Self { realm, author, number, is_resumed, window, freed: Notify::new() })
    }

    /// Whether some number has an unknown outcome. If so, new batches need a new session.
    pub(crate) fn has_gap(&self) -> bool {
        self.window.lock().has_gap
    }

    /// Returns the next sequence number to be reserved.
    pub(crate) fn next(&self) -> u64 {
        self.window.lock().next
    }

    /// Reserves `count` sequence numbers, or returns `None` if the window is full.
    pub(crate) fn try_take(self: &Arc<Self>, count: usize) -> Option<Numbers> {
        let sequence = self.window.lock().take(count as u64)?;
        let end = sequence + count as u64;
        Some(Numbers { session: Arc::clone(self), sequence, end, fate: Fate::Unknown })
    }

    /// Reserves `count` sequence numbers, waiting while the window is full.
    pub(crate) async fn take(self: &Arc<Self>, count: usize) -> Numbers {
        loop {
            // Register before checking, so that no wakeup is missed.
            let mut freed = std::pin::pin!(self.freed.notified());
            freed.as_mut().enable();
            if let Some(numbers) = self.try_take(count) {
                return numbers;
            }
            freed.await;
        }
    }

    pub(crate) fn sign(
        &self,
        key: &SecretKey,
        sequence: u64,
        instructions: Vec<v1::Instruction>,
    ) -> v1::Envelope {
        let Self { realm, author, number: session, .. } = *self;
        sign(key, Batch { realm, author, session, sequence, instructions })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn session() -> Arc<Session> {
        Session::new(RealmId::default(), PublicKey::default(), 1)
    }

    proptest! {
        /// Checks against a model of the realm that every reserved number is accepted, in any order of requests and
        /// responses, and that the window is never full when nothing is in flight.
        #[test]
        fn realm_accepts_every_reserved_sequence_number(
            steps in prop::collection::vec(
                (1..=256usize, any::<prop::sample::Index>(), 0..4u8), 1..300,
            ),
        ) {
            let session = session();
            let mut held: Vec<Numbers> = Vec::new();
            let mut decided: BTreeSet<u64> = BTreeSet::new();
            for (count, index, step) in steps {
                if step < 2 && !held.is_empty() {
                    let numbers = held.remove(index.index(held.len()));
                    if step == 0 {
                        numbers.settle(Fate::Refused);
                        continue;
                    }
                    let highest = decided.last().copied().unwrap_or(0);
                    for sequence in numbers.sequence..numbers.end {
                        prop_assert!(sequence <= highest + limits::SESSION_WINDOW);
                        prop_assert!(sequence + limits::SESSION_WINDOW > highest);
                        prop_assert!(decided.insert(sequence), "{sequence} was used twice");
                    }
                    numbers.settle(Fate::Decided);
                    continue;
                }
                match session.try_take(count) {
                    Some(numbers) => held.push(numbers),
                    None => prop_assert!(!held.is_empty()),
                }
            }
            prop_assert!(!session.has_gap());
        }
    }

    #[test]
    fn rejections_do_not_leave_sequence_gaps() {
        let session = session();
        for _ in 0..2 * limits::SESSION_WINDOW {
            let numbers = session.try_take(1).unwrap();
            assert_eq!(numbers.sequence, 1);
            numbers.settle(Fate::Refused);
        }
        let [first, second] = [1, 2].map(|_| session.try_take(1).unwrap());
        first.settle(Fate::Refused);
        second.settle(Fate::Decided);
        assert_eq!(session.try_take(1).unwrap().sequence, 3);
        assert!(session.has_gap(), "that one was dropped");
    }

    #[tokio::test]
    async fn take_waits_while_the_window_is_full() {
        let session = session();
        let mut held: Vec<Numbers> = (0..4).map(|_| session.try_take(256).unwrap()).collect();
        let mut waiting = std::pin::pin!(session.take(1));
        assert!(futures::poll!(waiting.as_mut()).is_pending());
        held.remove(3).settle(Fate::Decided);
        assert!(futures::poll!(waiting.as_mut()).is_pending(), "the lowest is still in flight");
        held.remove(0).settle(Fate::Decided);
        assert_eq!(waiting.await.sequence, 1025);
    }
}
