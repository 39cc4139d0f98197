//! The monotonic clock used for entry timestamps.
//!
//! The system clock can move backwards: a board without a battery boots in the past, and fast clocks get corrected. The
//! log clock then keeps advancing in real time from the last entry. If it paused instead, timers would not fire and
//! grants would not expire until the system clock caught up.

use crate::{AgeClock, Realm, halt::internal, intake::now_us, realm::Core, trusted_clock};
use althing_protocol::{Error, Result};
use althing_state::Store;
use parking_lot::Mutex;
use std::time::Instant;

/// Offsets up to this many microseconds are ignored, because entries are applied slightly after their timestamp.
const LAG_US_MAX: u64 = 5_000_000;
/// The earliest plausible time: 1 January 2026. A board without a clock battery starts in 1970.
pub const CLOCK_US_MIN: u64 = 1_767_225_600_000_000;
/// If the log clock is further ahead of the system clock than this, one of them is or was wrong.
const LEAD_US_MAX: u64 = 60_000_000;
/// Local metadata key for [`Lead::accepted_us`].
const ACCEPTED: &str = "clock lead";

/// How far the log's clock is ahead of this machine's clock.
///
/// Only the operator can tell whether the local clock is slow or a past leader's clock was fast.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lead {
    /// Current offset in microseconds.
    pub us: u64,
    /// The offset when the operator last confirmed that the system clock is correct.
    pub accepted_us: u64,
}

impl Lead {
    /// Whether this machine's clock may be behind.
    pub fn is_unexplained(self) -> bool {
        self.us.saturating_sub(self.accepted_us) > LEAD_US_MAX
    }
}

impl Realm {
    /// The later of the machine's clock and the log's, in microseconds since the Unix epoch.
    pub fn log_now_us(&self) -> u64 {
        self.core.clock.now_us()
    }

    /// Returns how far the log clock is ahead of the system clock. Reads from disk.
    pub fn clock_lead(&self) -> Result<Lead> {
        Ok(Lead { us: self.core.clock.ahead_us(), accepted_us: accepted_us(&self.core.store)? })
    }

    /// Returns a lower bound on the current time: the earlier of the log clock and the trusted system time. Used for
    /// age-based deletion, because a system clock may jump ahead. After a restart, it lags until the next entry.
    pub fn earliest_now_us(&self) -> u64 {
        self.core.earliest_now_us()
    }

    /// Like [`earliest_now_us`](Self::earliest_now_us), but for data whose age is measured from a known entry.
    pub fn age_clock(&self) -> AgeClock {
        let log_us = self.core.clock.0.lock().now_us();
        self.core.trusted_clock.age_clock(&self.core.cluster.other_clocks_us(), log_us)
    }

    /// Records that this machine's clock is correct, whatever the log's clock shows. Returns the lead. Blocks.
    ///
    /// # Errors
    /// `conflict` when the machine's clock is not set.
    pub fn accept_clock(&self) -> Result<u64> {
        let lead_us = accept(&self.core.store, self.clock_lead()?)?;
        self.core.trusted_clock.accept();
        Ok(lead_us)
    }
}

impl Core {
    pub(crate) fn earliest_now_us(&self) -> u64 {
        let trusted_us = self.trusted_clock.now_us(&self.cluster.other_clocks_us());
        self.clock.0.lock().now_us().min(trusted_us)
    }
}

/// Returns the clock offset for a stopped node, whose log clock is frozen at the last entry.
pub(crate) fn lead_at_rest(store: &Store) -> Result<Lead> {
    let us = LogClock::new(store.view().applied().timestamp_us).ahead_us();
    Ok(Lead { us, accepted_us: accepted_us(store)? })
}

pub(crate) fn accept(store: &Store, lead: Lead) -> Result<u64> {
    if now_us() < CLOCK_US_MIN {
        return Err(Error::conflict(
            "clock of this machine: shows a year before 2026, which cannot be right; set the clock",
        ));
    }
    trusted_clock::accept_at_rest(store)?;
    store.meta_put(ACCEPTED, &lead.us.to_le_bytes()).map_err(internal)?;
    Ok(lead.us)
}

fn accepted_us(store: &Store) -> Result<u64> {
    let stored = store.meta_get(ACCEPTED).map_err(internal)?;
    Ok(stored.and_then(|bytes| bytes.try_into().ok()).map_or(0, u64::from_le_bytes))
}

#[derive(Debug)]
pub(crate) struct LogClock(Mutex<Reading>);

/// A reading of a clock, and the instant at which it was taken.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Reading {
    pub(crate) us: u64,
    pub(crate) at: Instant,
}

impl Reading {
    /// The reading plus the time elapsed since.
    pub(crate) fn now_us(&self) -> u64 {
        let passed = u64::try_from(self.at.elapsed().as_micros()).unwrap_or(u64::MAX);
        self.us.saturating_add(passed)
    }
}

impl LogClock {
    /// Starts the clock at `last_us`, the time of the log's last entry.
    pub(crate) fn new(last_us: u64) -> Self {
        Self(Mutex::new(Reading { us: last_us, at: Instant::now() }))
    }

    /// The time now: the later of the machine's clock and the log's.
    pub(crate) fn now_us(&self) -> u64 {
        self.at_least(now_us())
    }

    /// The later of `us` and the log's clock.
    pub(crate) fn at_least(&self, us: u64) -> u64 {
        self.0.lock().now_us().max(us)
    }

    /// Advances the clock to an applied entry's timestamp, if that is later.
    pub(crate) fn saw(&self, entry_us: u64) {
        let mut last = self.0.lock();
        if entry_us > last.now_us() {
            *last = Reading { us: entry_us, at: Instant::now() };
        }
    }

    /// Returns the microseconds by which this clock is ahead of the system clock, or 0 if within `LAG_US_MAX`.
    pub(crate) fn ahead_us(&self) -> u64 {
        let ahead = self.0.lock().now_us().saturating_sub(now_us());
        if ahead > LAG_US_MAX { ahead } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Realm, testing};
    use std::time::Duration;

    const YEAR_US: u64 = 365 * 24 * 3_600_000_000;

    #[test]
    fn the_log_clock_keeps_advancing_after_a_clock_was_ahead() {
        let ahead = now_us() + YEAR_US;
        let clock = LogClock::new(ahead);
        std::thread::sleep(Duration::from_millis(2));
        let later = clock.now_us();
        assert!(later >= ahead + 2_000, "it stands still");
        clock.saw(ahead);
        assert!(clock.now_us() >= later, "an entry from before sets nothing back");
        assert!(clock.ahead_us() > YEAR_US - LAG_US_MAX);
    }

    #[test]
    fn the_machine_clock_is_used_when_it_is_later() {
        let clock = LogClock::new(7);
        let before = now_us();
        let time = clock.now_us();
        assert!(before <= time && time <= now_us());
        assert_eq!(clock.ahead_us(), 0);
        clock.saw(before);
        assert_eq!(clock.ahead_us(), 0, "what was just applied is not ahead");
    }

    /// Simulates a past leader with a fast clock, after which all clocks were corrected.
    #[tokio::test(flavor = "multi_thread")]
    async fn entry_times_keep_advancing_after_a_clock_was_ahead() {
        let dir = tempfile::tempdir().unwrap();
        let time = |realm: &Realm| realm.core.store.view().applied().timestamp_us;
        let first = testing::realm(dir.path()).await;
        let ahead = now_us() + YEAR_US;
        first.core.clock.saw(ahead);
        testing::put(&first, "before", 1).await;
        assert!(time(&first) >= ahead);
        first.shutdown().await.unwrap();
        drop(first);

        let realm = Realm::open(testing::options(dir.path())).await.unwrap();
        let begun = (Instant::now(), time(&realm));
        assert!(realm.status().unwrap().clock_ahead_us > YEAR_US - LAG_US_MAX);
        tokio::time::sleep(Duration::from_millis(30)).await;
        testing::put(&realm, "after", 1).await;
        let passed = Duration::from_micros(time(&realm) - begun.1);
        assert!(passed >= Duration::from_millis(30), "it stands still: {passed:?}");
        assert!(passed <= begun.0.elapsed() + Duration::from_secs(1), "{passed:?}");
        assert!(realm.clock_lead().unwrap().is_unexplained());
        realm.accept_clock().unwrap();
        assert!(!realm.clock_lead().unwrap().is_unexplained());
        realm.core.clock.saw(ahead + YEAR_US);
        assert!(realm.clock_lead().unwrap().is_unexplained(), "a second leap is news");
        realm.shutdown().await.unwrap();
    }
}
