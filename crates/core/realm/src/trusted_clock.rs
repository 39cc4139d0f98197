//! The part of this machine's clock on which data may be destroyed.
//!
//! A clock that leaps ahead looks like a machine that was off for long. So a leap counts only once another member
//! shows the same time, a person accepts the clock, or the node has run with it for [`PROBATION`]. Until then, the
//! trusted time goes on from before the leap, as fast as time passes.

use crate::{CLOCK_US_MIN, blocking_with, halt::internal, intake::now_us, realm::Core};
use althing_protocol::Result;
use althing_state::Store;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The name of [`Trusted`] among the node's own values, as JSON.
const SAVED: &str = "trusted clock";
/// Seldom, to spare memory cards.
const SAVE_EVERY: Duration = Duration::from_hours(1);
/// A smaller difference is no leap. After a restart, the saved time alone may be an hour old.
const DRIFT_US_MAX: u64 = 2 * 3_600_000_000;
/// The usual time in the trash. So whatever lay there before a leap gets all of its time.
const PROBATION: Duration = Duration::from_hours(30 * 24);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Trusted {
    us: u64,
    leap: Option<Leap>,
}

/// A leap that nobody has confirmed.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Leap {
    us: u64,
    /// For how long the node has run since.
    lasted: Duration,
}

impl Trusted {
    fn at(us: u64) -> Self {
        Self { us, leap: None }
    }

    /// The time has `passed`, the machine's clock shows `own_us`, and those of other members `others_us`.
    fn after(self, passed: Duration, own_us: u64, others_us: &[u64]) -> Self {
        let us = self.us.saturating_add(u64::try_from(passed.as_micros()).unwrap_or(u64::MAX));
        let lead_us = own_us.saturating_sub(us);
        if others_us.iter().any(|other_us| other_us.abs_diff(own_us) <= DRIFT_US_MAX) {
            return Self::at(own_us);
        }
        if lead_us <= DRIFT_US_MAX {
            return Self::at(us + lead_us);
        }
        // A further leap waits for a probation of its own.
        let leap = self.leap.map_or(Leap { us: lead_us, lasted: Duration::ZERO }, |leap| Leap {
            us: leap.us.min(lead_us),
            lasted: leap.lasted + passed,
        });
        if leap.lasted >= PROBATION {
            Self::at(us + leap.us)
        } else {
            Self { us, leap: Some(leap) }
        }
    }

    fn save(self, store: &Store) -> Result<()> {
        store.meta_put(SAVED, &serde_json::to_vec(&self).map_err(internal)?).map_err(internal)
    }
}

#[derive(Debug)]
pub(crate) struct TrustedClock(Mutex<(Trusted, Instant)>);

impl TrustedClock {
    /// Goes on from the saved time. Without one, trusts `last_entry_us`, or in a new realm the machine. Blocks.
    pub(crate) fn open(store: &Store, last_entry_us: u64) -> Result<Self> {
        let saved = store.meta_get(SAVED).map_err(internal)?;
        let trusted = saved.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let trusted = trusted.unwrap_or_else(|| {
            let first =
                Trusted::at(if last_entry_us < CLOCK_US_MIN { now_us() } else { last_entry_us });
            // A node must start on a full disk too.
            first.save(store).unwrap_or_else(warn_unsaved);
            first
        });
        Ok(Self(Mutex::new((trusted, Instant::now()))))
    }

    /// The trusted time, if the clocks of other members show `others_us`. Never later than the machine's clock.
    pub(crate) fn now_us(&self, others_us: &[u64]) -> u64 {
        let own_us = now_us();
        self.advance(own_us, others_us).us.min(own_us)
    }

    /// A person has said that the machine's clock is right.
    pub(crate) fn accept(&self) {
        *self.0.lock() = (Trusted::at(now_us()), Instant::now());
    }

    fn advance(&self, own_us: u64, others_us: &[u64]) -> Trusted {
        let (trusted, at) = &mut *self.0.lock();
        let now = Instant::now();
        *trusted = trusted.after(now - std::mem::replace(at, now), own_us, others_us);
        *trusted
    }
}

/// As [`TrustedClock::accept`], for the next start. Blocks.
pub(crate) fn accept_at_rest(store: &Store) -> Result<()> {
    Trusted::at(now_us()).save(store)
}

/// Saves the trusted time now and then. Runs until it is aborted.
pub(crate) async fn keep(core: Arc<Core>) {
    loop {
        tokio::time::sleep(SAVE_EVERY).await;
        let trusted = core.trusted_clock.advance(now_us(), &core.cluster.other_clocks_us());
        let saved = blocking_with(&core, move |core| trusted.save(&core.store));
        saved.await.unwrap_or_else(warn_unsaved);
    }
}

fn warn_unsaved(error: althing_protocol::Error) {
    tracing::warn!(%error, "saving the time failed, so old data may be kept longer after the next start");
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_US: u64 = 86_400_000_000;

    /// The trusted day after each step: the days that pass, the day on the clock, and that of another member.
    fn days(steps: &[(u64, u64, Option<u64>)]) -> Vec<u64> {
        let mut trusted = Trusted::at(100 * DAY_US);
        let step = |&(passed, own, other): &(u64, u64, Option<u64>)| {
            let others = Vec::from_iter(other.map(|day| day * DAY_US));
            trusted = trusted.after(Duration::from_hours(24 * passed), own * DAY_US, &others);
            trusted.us / DAY_US
        };
        steps.iter().map(step).collect()
    }

    #[test]
    fn a_leap_counts_once_another_clock_shows_it() {
        assert_eq!(days(&[(1, 101, None), (0, 141, None), (1, 142, Some(102))]), [101, 101, 102]);
        assert_eq!(days(&[(0, 140, None), (1, 141, Some(141))]), [100, 141]);
    }

    #[test]
    fn a_leap_that_lasts_counts_after_thirty_days_and_a_later_one_after_thirty_more() {
        let steps = [(0, 140, None), (29, 169, None), (0, 500, None), (1, 501, None)];
        assert_eq!(days(&steps), [100, 129, 129, 170]);
    }

    #[test]
    fn a_leap_that_was_corrected_leaves_nothing_behind() {
        let steps = [(0, 140, None), (29, 129, None), (0, 169, None), (2, 171, None)];
        assert_eq!(days(&steps), [100, 129, 129, 131]);
    }

    #[test]
    fn a_board_that_starts_in_the_past_makes_no_leap_when_it_learns_the_time() {
        assert_eq!(days(&[(0, 0, None), (1, 101, None)]), [100, 101]);
    }
}
