//! State shared by all job polls on a node, so that many idle workers cost no more than one.

use super::Queue;
use althing_operations::jobs::JobCounts;
use althing_protocol::{PublicKey, Result};
use std::time::Duration;
use tokio::time::Instant;

/// How long a woken worker has to claim a job before others are woken.
const TURN: Duration = Duration::from_millis(100);

/// Queue counters. If they are unchanged, no job has changed state.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct QueueCounters {
    pub(super) queued: u64,
    entered: JobCounts,
    lost: u64,
}

impl QueueCounters {
    /// Returns a counter that increases whenever a running attempt may have been cancelled or lost.
    pub(super) fn interruptions(&self) -> u64 {
        self.entered.cancelled + self.entered.dead + self.lost
    }
}

/// The key and the name of a worker.
pub(super) type WorkerId = (PublicKey, String);

#[derive(Default)]
pub(super) struct Pulse {
    index: u64,
    beat: QueueCounters,
    /// The first worker that was woken since the last claim, and the end of its turn.
    turn: Option<(WorkerId, Instant)>,
}

impl Pulse {
    /// Returns the queue counters, reading them once per log index for all polls.
    pub(super) async fn beat(&mut self, queue: &Queue) -> Result<QueueCounters> {
        if queue.index() != self.index {
            let totals = queue.clone().read(|queue| Ok(queue.tables().totals()?)).await?;
            let queued = JobCounts::from(totals.counts.unwrap_or_default()).queued;
            let entered = JobCounts::from(totals.entered.unwrap_or_default());
            if entered.running != self.beat.entered.running || queued == 0 {
                self.turn = None;
            }
            (self.index, self.beat) =
                (queue.index(), QueueCounters { queued, entered, lost: totals.lost });
        }
        Ok(self.beat)
    }

    /// If another worker was woken first, returns when its turn to claim a job ends.
    pub(super) fn defers(&self, worker: &WorkerId) -> Option<Instant> {
        let (woken, ends) = self.turn.as_ref()?;
        (woken != worker && *ends > Instant::now()).then_some(*ends)
    }

    /// Starts `worker`'s turn unless one has started since the last claim, so a worker that never claims cannot starve
    /// others.
    pub(super) fn woke(&mut self, worker: &WorkerId) {
        self.turn.get_or_insert_with(|| (worker.clone(), Instant::now() + TURN));
    }
}
