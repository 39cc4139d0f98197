//! A conservative system clock that is safe to use for age-based deletion.
//!
//! A forward clock jump (a leap) is indistinguishable from a long downtime. It is only trusted once another member
//! reports the same time, the operator confirms the clock, or a probation period has passed. Until then, trusted time
//! advances in real time from before the jump.
//!
//! Trusted jumps are still remembered, because data timestamped before one may be younger than it appears.

use crate::{CLOCK_US_MIN, blocking_with, halt::internal, intake::now_us, realm::Core};
use althing_protocol::Result;
use althing_state::Store;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// The key of [`Trusted`] in the store's local table. Stored as JSON.
const SAVED: &str = "trusted clock";
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// Save interval, kept long to limit SD card wear. New and newly trusted jumps are saved immediately.
const SAVE_EVERY: Duration = Duration::from_hours(1);
/// Smaller differences are not treated as jumps. After a restart, the saved time may itself be an hour old.
const DRIFT_US_MAX: u64 = 2 * 3_600_000_000;
/// Maximum size of a short jump, such as being powered off for a night or a weekend.
const SHORT_US_MAX: u64 = 3 * 86_400_000_000;
/// Probation for short jumps. Network time would have corrected a wrong clock by then.
const SHORT_PROBATION: Duration = Duration::from_mins(10);
const LONG_PROBATION: Duration = Duration::from_hours(30 * 24);
const LEAPS_MAX: usize = 128;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Trusted {
    us: u64,
    /// Recorded clock jumps, oldest first.
    #[serde(default)]
    leaps: Vec<Leap>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
struct Leap {
    us: u64,
    /// The clock's value after the jump.
    to_us: u64,
    /// Entries after this index with a timestamp before `to_us` may have been stamped by a slow clock.
    after_entry: Option<u64>,
    /// Uptime since the jump, or `None` once the jump is trusted.
    on_probation: Option<Duration>,
}

impl Leap {
    fn is_long(&self) -> bool {
        self.us > SHORT_US_MAX
    }

    fn probation(&self) -> Duration {
        if self.is_long() { LONG_PROBATION } else { SHORT_PROBATION }
    }
}

impl Trusted {
    fn at(us: u64) -> Self {
        Self { us, leaps: Vec::new() }
    }

    /// Advances by `passed`, given this machine's clock `own_us` and the other members' clocks `others_us`. A new leap
    /// consumes `after_entry`.
    fn advance(
        &mut self,
        passed: Duration,
        own_us: u64,
        others_us: &[u64],
        after_entry: &mut Option<u64>,
    ) {
        self.us = self.us.saturating_add(u64::try_from(passed.as_micros()).unwrap_or(u64::MAX));
        let mut lead_us = own_us.saturating_sub(self.us);
        for leap in &mut self.leaps {
            if let Some(lasted) = &mut leap.on_probation {
                *lasted += passed;
                // The clock may have been set back since.
                let corrected_us = leap.us.saturating_sub(lead_us);
                (leap.us, leap.to_us) =
                    (leap.us - corrected_us, leap.to_us.saturating_sub(corrected_us));
                lead_us -= leap.us;
            }
        }
        self.leaps.retain(|leap| leap.us > DRIFT_US_MAX);
        if lead_us <= DRIFT_US_MAX {
            self.us += lead_us;
        } else {
            let on_probation = Some(Duration::ZERO);
            self.remember(Leap {
                us: lead_us,
                to_us: own_us,
                after_entry: after_entry.take(),
                on_probation,
            });
        }

        let is_confirmed =
            others_us.iter().any(|other_us| other_us.abs_diff(own_us) <= DRIFT_US_MAX);
        for leap in &mut self.leaps {
            let probation = leap.probation();
            if leap.on_probation.take_if(|lasted| is_confirmed || *lasted >= probation).is_some() {
                self.us += leap.us;
            }
        }
        if is_confirmed {
            self.us = own_us;
        }
    }

    fn remember(&mut self, leap: Leap) {
        if self.leaps.len() >= LEAPS_MAX {
            self.leaps.remove(self.leaps.iter().position(|it| !it.is_long()).unwrap_or(0));
        }
        self.leaps.push(leap);
    }

    /// Returns a summary that changes whenever a jump is detected or becomes trusted.
    fn outline(&self) -> Vec<(u64, bool)> {
        self.leaps.iter().map(|it| (it.to_us / DRIFT_US_MAX, it.on_probation.is_some())).collect()
    }

    fn save(&self, store: &Store) -> Result<()> {
        store.meta_put(SAVED, &serde_json::to_vec(self).map_err(internal)?).map_err(internal)
    }
}

/// Computes a lower bound on the age of logged data. A clock jump only affects data that predates it.
#[derive(Debug)]
pub struct AgeClock {
    /// The earlier of the log's clock and this machine's.
    pub now_us: u64,
    leaps: Vec<Leap>,
}

impl AgeClock {
    /// Returns how much of entry `index`'s apparent age, measured from `dated_us`, may be due to clock jumps.
    pub fn delay_us(&self, index: u64, dated_us: u64) -> u64 {
        let earlier =
            self.leaps.iter().filter(|it| it.after_entry.is_some_and(|after| index > after));
        let start_us = earlier.map(|leap| leap.to_us).fold(dated_us, u64::max);
        // The first later jump, however short, may have corrected the clock that produced the timestamp.
        let later = self.leaps.iter().filter(|leap| leap.to_us > start_us).enumerate();
        let doubtful =
            later.filter(|(at, it)| *at == 0 || it.is_long() || it.on_probation.is_some());
        let skipped = doubtful.map(|(_, leap)| leap.us.min(leap.to_us - start_us));
        skipped.fold(start_us - dated_us, u64::saturating_add)
    }
}

#[derive(Debug)]
pub(crate) struct TrustedClock(Mutex<Running>);

#[derive(Debug)]
struct Running {
    trusted: Trusted,
    read: Instant,
    /// Last log index at startup, consumed by the first jump, since a board syncs its clock some time after boot. Later
    /// jumps are attributed to suspension.
    started_after: Option<u64>,
}

impl TrustedClock {
    /// Resumes from the saved time. Without one, trusts the last entry's time, or in a new realm the machine's clock.
    /// Blocks.
    pub(crate) fn open(store: &Store, last_entry: u64, last_entry_us: u64) -> Result<Self> {
        let saved = store.meta_get(SAVED).map_err(internal)?;
        let saved: Option<Trusted> = saved.and_then(|bytes| serde_json::from_slice(&bytes).ok());
        let outline = saved.as_ref().map(Trusted::outline);
        let first_us = if last_entry_us < CLOCK_US_MIN { now_us() } else { last_entry_us };
        let mut trusted = saved.unwrap_or(Trusted::at(first_us));
        trusted.advance(Duration::ZERO, now_us(), &[], &mut Some(last_entry));
        if outline != Some(trusted.outline()) {
            // Startup must succeed even on a full disk.
            trusted.save(store).unwrap_or_else(warn_unsaved);
        }
        Ok(Self(Mutex::new(Running {
            trusted,
            read: Instant::now(),
            started_after: Some(last_entry),
        })))
    }

    /// Returns the trusted time, given the other members' clocks. Never later than the system clock.
    pub(crate) fn now_us(&self, others_us: &[u64]) -> u64 {
        self.advance(others_us).us.min(now_us())
    }

    pub(crate) fn age_clock(&self, others_us: &[u64], log_us: u64) -> AgeClock {
        // Read the clock first, so that a concurrent jump is included in `leaps`.
        let own_us = now_us();
        let mut leaps = self.advance(others_us).leaps;
        leaps.retain(|leap| leap.to_us <= own_us.saturating_add(DRIFT_US_MAX));
        AgeClock { now_us: own_us.min(log_us).min(now_us()), leaps }
    }

    /// Trusts the current system time, after the operator has confirmed it.
    pub(crate) fn accept(&self) {
        let running = &mut *self.0.lock();
        (running.trusted, running.read) = (Trusted::at(now_us()), Instant::now());
    }

    fn advance(&self, others_us: &[u64]) -> Trusted {
        let Running { trusted, read, started_after } = &mut *self.0.lock();
        let now = Instant::now();
        trusted.advance(now - std::mem::replace(read, now), now_us(), others_us, started_after);
        trusted.clone()
    }
}

/// Like [`TrustedClock::accept`], but for a stopped node. Blocks.
pub(crate) fn accept_at_rest(store: &Store) -> Result<()> {
    Trusted::at(now_us()).save(store)
}

/// Detects clock jumps and periodically saves the trusted time, until aborted.
pub(crate) async fn keep(core: Arc<Core>) {
    let (mut outline, mut saved_at) =
        (core.trusted_clock.0.lock().trusted.outline(), Instant::now());
    loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let trusted = core.trusted_clock.advance(&core.cluster.other_clocks_us());
        if trusted.outline() != outline || saved_at.elapsed() >= SAVE_EVERY {
            (outline, saved_at) = (trusted.outline(), Instant::now());
            let saved = blocking_with(&core, move |core| trusted.save(&core.store));
            saved.await.unwrap_or_else(warn_unsaved);
        }
    }
}

fn warn_unsaved(error: althing_protocol::Error) {
    tracing::warn!(%error, "saving the time failed, so old data may be kept longer after the next start");
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_US: u64 = 86_400_000_000;

    /// Returns the trusted day after each step. A step is (days elapsed, local clock, another member's clock).
    fn days(steps: &[(u64, u64, Option<u64>)]) -> Vec<u64> {
        let mut trusted = Trusted::at(100 * DAY_US);
        let step = |&(passed, own, other): &(u64, u64, Option<u64>)| {
            let others = Vec::from_iter(other.map(|day| day * DAY_US));
            trusted.advance(Duration::from_hours(24 * passed), own * DAY_US, &others, &mut None);
            trusted.us / DAY_US
        };
        steps.iter().map(step).collect()
    }

    #[test]
    fn clock_jump_is_trusted_once_a_peer_confirms_it() {
        assert_eq!(days(&[(1, 101, None), (0, 141, None), (1, 142, Some(102))]), [101, 101, 102]);
        assert_eq!(days(&[(0, 140, None), (1, 141, Some(141))]), [100, 141]);
    }

    #[test]
    fn each_long_clock_jump_is_trusted_after_thirty_days() {
        let steps = [(0, 140, None), (29, 169, None), (0, 500, None), (1, 501, None)];
        assert_eq!(days(&steps), [100, 129, 129, 170]);
    }

    #[test]
    fn corrected_clock_jump_has_no_lasting_effect() {
        let steps = [(0, 140, None), (29, 129, None), (0, 169, None), (2, 171, None)];
        assert_eq!(days(&steps), [100, 129, 129, 131]);
    }

    #[test]
    fn trusted_time_keeps_up_despite_nightly_shutdowns() {
        let mut trusted = Trusted::at(DAY_US / 3);
        for day in 1..=365 {
            let evening_us = day * DAY_US + DAY_US / 3;
            trusted.advance(Duration::ZERO, day * DAY_US, &[], &mut Some(day * 10));
            trusted.advance(Duration::from_hours(8), evening_us, &[], &mut None);
            assert_eq!(trusted.us, evening_us);
        }
        let clock = AgeClock { now_us: trusted.us, leaps: trusted.leaps };
        assert_eq!(clock.delay_us(3_355, 335 * DAY_US + 1), 2 * DAY_US / 3, "one night of thirty");
    }

    #[test]
    fn clock_jump_only_delays_expiry_of_data_stamped_before_it() {
        for days in [2, 40] {
            let mut trusted = Trusted::at(100 * DAY_US);
            let now_us = (100 + days) * DAY_US;
            trusted.advance(Duration::ZERO, now_us, &[now_us], &mut Some(7));
            let clock = AgeClock { now_us, leaps: trusted.leaps };
            assert_eq!(clock.delay_us(7, 99 * DAY_US), days * DAY_US);
            assert_eq!(clock.delay_us(8, 99 * DAY_US), (days + 1) * DAY_US);
            assert_eq!(clock.delay_us(9, now_us), 0);
        }
    }

    #[test]
    fn time_sync_after_booting_in_the_past_is_not_a_jump() {
        assert_eq!(days(&[(0, 0, None), (1, 101, None)]), [100, 101]);
    }
}
