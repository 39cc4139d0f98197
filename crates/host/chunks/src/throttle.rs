//! Throttles bulk I/O in favour of log writes. Steps run concurrently while the log is idle, otherwise one at a time
//! with pauses.
//!
//! The pause is a multiple of the last step's duration, so the rule works with any disk, link and processor.

use crate::limits::PUTS_MAX;
use parking_lot::Mutex;
use std::{sync::Arc, time::Duration};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep, sleep_until},
};

/// The log counts as idle after this long with no entry in flight.
const IDLE_AFTER: Duration = Duration::from_millis(5);
/// Pause length as a multiple of step duration. Gives bulk work a one-third duty cycle under steady load.
const REST_PER_STEP: u32 = 2;
/// Cap on the pause, since a step's duration may include waiting for an unresponsive member.
const REST_MAX: Duration = Duration::from_secs(5);

/// Limits the steps of bulk work that run at once.
pub struct Throttle {
    steps_max: u32,
    places: Arc<Semaphore>,
    /// Log entries up to this index do not count as load. The mutex also queues waiting steps.
    expected: tokio::sync::Mutex<u64>,
    rest_ends: Arc<Mutex<Instant>>,
}

/// Guard for one unit of bulk work, which finishes on drop.
pub struct Step {
    pub(crate) is_alone: bool,
    begun: Instant,
    rest_ends: Arc<Mutex<Instant>>,
    _places: [Option<OwnedSemaphorePermit>; 2],
}

impl Throttle {
    /// Allows at most `steps_max`.
    pub fn new(steps_max: usize) -> Self {
        let places = Arc::new(Semaphore::new(steps_max));
        let rest_ends = Arc::new(Mutex::new(Instant::now()));
        Self { steps_max: steps_max as u32, places, expected: 0.into(), rest_ends }
    }

    /// Waits for permission to run a step. `log` returns the last applied and last written indexes. Set `announces` if
    /// the step will append an entry, so that it does not count as load.
    pub async fn step(&self, log: impl Fn() -> (u64, u64), announces: bool) -> Step {
        let mut expected = self.expected.lock().await;
        let place = Arc::clone(&self.places).acquire_owned().await.ok();
        let lull = async {
            while let (applied, written) = log()
                && written > *expected
            {
                *expected = applied.max(*expected);
                sleep(IDLE_AFTER).await;
            }
        };
        let rest = async {
            let others = Arc::clone(&self.places).acquire_many_owned(self.steps_max - 1).await;
            let ends = *self.rest_ends.lock();
            // The first step after an idle period mistakes old entries for load, so it must not block other steps.
            let others = others.ok().filter(|_| ends > Instant::now());
            sleep_until(ends).await;
            others
        };
        let others = tokio::select! {
            biased;
            () = lull => None,
            others = rest => others,
        };
        // Cap the allowance, since failed puts and upload parts never write their announced entry.
        *expected = (*expected + u64::from(announces)).min(log().1 + PUTS_MAX as u64);
        let is_alone = others.is_some();
        let rest_ends = Arc::clone(&self.rest_ends);
        Step { is_alone, begun: Instant::now(), rest_ends, _places: [place, others] }
    }
}

impl Step {
    /// Sleeps for the pause owed for the work so far.
    pub(crate) async fn rest(&mut self) {
        sleep(self.rest_due()).await;
        self.begun = Instant::now();
    }

    fn rest_due(&self) -> Duration {
        REST_MAX.min(REST_PER_STEP * self.begun.elapsed())
    }
}

impl Drop for Step {
    fn drop(&mut self) {
        *self.rest_ends.lock() = Instant::now() + self.rest_due();
    }
}

#[cfg(test)]
mod tests;
