//! The state that the polls of one node share, so that many idle workers cost as little as one.

use super::Queue;
use althing_operations::jobs::JobCounts;
use althing_protocol::{PublicKey, Result};
use std::time::Duration;
use tokio::time::Instant;

/// The other polls wait this long for the claim of a worker that was woken.
const TURN: Duration = Duration::from_millis(100);

/// The counts of the queue. While they stay the same, no job has changed its state.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Beat {
    pub(super) queued: u64,
    entered: JobCounts,
    lost: u64,
}

impl Beat {
    /// Grows whenever an attempt may have ended without its worker.
    pub(super) fn interruptions(&self) -> u64 {
        self.entered.cancelled + self.entered.dead + self.lost
    }
}

/// The key and the name of a worker.
pub(super) type WorkerId = (PublicKey, String);

#[derive(Default)]
pub(super) struct Pulse {
    index: u64,
    beat: Beat,
    /// The first worker that was woken since the last claim, and the end of its turn.
    turn: Option<(WorkerId, Instant)>,
}

impl Pulse {
    /// The first poll that sees an entry reads the counts for all polls.
    pub(super) async fn beat(&mut self, queue: &Queue) -> Result<Beat> {
        if queue.index() != self.index {
            let totals = queue.clone().read(|queue| Ok(queue.tables().totals()?)).await?;
            let queued = JobCounts::from(totals.counts.unwrap_or_default()).queued;
            let entered = JobCounts::from(totals.entered.unwrap_or_default());
            if entered.running != self.beat.entered.running || queued == 0 {
                self.turn = None;
            }
            (self.index, self.beat) = (queue.index(), Beat { queued, entered, lost: totals.lost });
        }
        Ok(self.beat)
    }

    /// If another worker has the turn, the end of that turn.
    pub(super) fn defers(&self, worker: &WorkerId) -> Option<Instant> {
        let (woken, ends) = self.turn.as_ref()?;
        (woken != worker && *ends > Instant::now()).then_some(*ends)
    }

    /// Only a claim makes room for a new turn. So a worker that never claims starves no other worker.
    pub(super) fn woke(&mut self, worker: &WorkerId) {
        self.turn.get_or_insert_with(|| (worker.clone(), Instant::now() + TURN));
    }
}
