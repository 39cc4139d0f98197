//! Checks that a leader must pass before proposing in a term: it has applied all committed entries, and the majority
//! does not contradict its clock.
//!
//! With a stale state, the intake would reject authorised requests. Log time is monotonic, so a single entry from a
//! fast clock would expire grants and invitations early.

use super::{Cluster, clock::DIFFERENCE_US_MAX, forward::no_leader};
use crate::{intake::now_us, log_clock::LogClock, progress::ApplyProgress};
use althing_log::Leadership;
use althing_protocol::{Error, Result};
use futures::FutureExt;
use parking_lot::Mutex;
use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::Instant,
};
use tokio::sync::Mutex as AsyncMutex;

/// Caches the results of the leader's pre-proposal checks.
#[derive(Debug, Default)]
pub(super) struct LeaderReadiness {
    /// The last term in which this node, as leader, applied all previously committed entries.
    level_in: AtomicU64,
    taken: Mutex<Option<PassedCheck>>,
    /// Time and error of the last failed attempt. Attempts are serialised, and waiting callers share the result.
    failed: AsyncMutex<Option<(Instant, Error)>>,
}

/// The term and time at which the checks passed.
#[derive(Clone, Copy, Debug)]
struct PassedCheck {
    term: u64,
    at: Instant,
    wall_us: u64,
}

impl PassedCheck {
    fn now(term: u64) -> Self {
        Self { term, at: Instant::now(), wall_us: now_us() }
    }

    /// Whether the checks still hold at `now`: the term is the same, and the clock has not jumped.
    fn holds(&self, now: &Self) -> bool {
        let elapsed_us = i128::try_from(now.at.saturating_duration_since(self.at).as_micros());
        let moved_us = i128::from(now.wall_us) - i128::from(self.wall_us);
        let jumped_us = moved_us.saturating_sub(elapsed_us.unwrap_or(i128::MAX));
        self.term == now.term && jumped_us.unsigned_abs() <= DIFFERENCE_US_MAX.unsigned_abs().into()
    }
}

impl LeaderReadiness {
    fn is_taken(&self, now: &PassedCheck) -> bool {
        let taken = self.taken.lock();
        taken.as_ref().is_some_and(|taken| taken.holds(now))
    }

    /// If the clock has jumped since the last check, returns the time it would show without the jump.
    fn time_before_jump_us(&self) -> Option<u64> {
        let taken = (*self.taken.lock())?;
        let elapsed_us = || u64::try_from(taken.at.elapsed().as_micros()).unwrap_or(u64::MAX);
        (!taken.holds(&PassedCheck::now(taken.term)))
            .then(|| taken.wall_us.saturating_add(elapsed_us()))
    }

    fn take(&self, now: PassedCheck) {
        *self.taken.lock() = Some(now);
    }
}

impl Cluster {
    /// Returns the timestamp for a new entry. The clock may jump while an envelope is queued after
    /// [`Self::prepare_to_lead`], so jumps are ignored until checked against the voters.
    pub(crate) fn entry_time_us(&self, clock: &LogClock) -> u64 {
        // Read the clock before checking for a jump, so that none can be missed in between.
        let now_us = self.leading_time_us(clock);
        self.readiness.time_before_jump_us().map_or(now_us, |before_us| before_us.min(now_us))
    }

    /// Ensures that this node may propose. Usually returns a cached result.
    ///
    /// # Errors
    /// `unavailable` when this node does not lead, cannot catch up, or has a wrong clock.
    pub(super) async fn prepare_to_lead(&self, progress: &ApplyProgress) -> Result<()> {
        let Leadership { leads, term, members, .. } = self.standing()?;
        if !leads {
            return Err(no_leader());
        }
        self.history.check_current()?;
        self.check_clock_verdict()?;
        let readiness = &self.readiness;
        let asked = PassedCheck::now(term);
        if readiness.is_taken(&asked) {
            return Ok(());
        }
        let mut failed = readiness.failed.lock().await;
        if readiness.is_taken(&asked) {
            return Ok(());
        }
        if let Some((at, error)) = &*failed
            && *at >= asked.at
        {
            return Err(error.clone());
        }
        // Read before the voters are asked, so that any later jump of the clock is detected.
        let now = PassedCheck::now(term);
        // Boxed: this runs once in a term, and should not enlarge the future of every call.
        let level = self.apply_backlog(progress, term).boxed();
        let clock = self.check_clock(&members.voters).boxed();
        let seen_to = tokio::try_join!(level, clock).map(drop);
        match &seen_to {
            Ok(()) => readiness.take(now),
            Err(error) => *failed = Some((Instant::now(), error.clone())),
        }
        seen_to
    }

    /// Waits until all entries committed before `term` are applied.
    async fn apply_backlog(&self, progress: &ApplyProgress, term: u64) -> Result<()> {
        let level_in = &self.readiness.level_in;
        if level_in.load(Ordering::Relaxed) != term {
            let index = self.log()?.read_index().await?;
            progress.reach(index).await?;
            level_in.store(term, Ordering::Relaxed);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing;
    use althing_protocol::v1;
    use prost::Message;
    use std::time::Duration;

    #[tokio::test(flavor = "multi_thread")]
    #[allow(clippy::unwrap_used)]
    async fn an_entry_queued_during_a_clock_jump_gets_the_earlier_time() {
        const DAY_US: u64 = 86_400_000_000;
        let dir = tempfile::tempdir().unwrap();
        let realm = testing::realm(dir.path()).await;
        testing::put(&realm, "before", 1).await;
        // After shutdown, no task repeats the leader's checks.
        realm.shutdown().await.unwrap();
        let time_us = || {
            let entry = realm.core.entry(v1::entry::Kind::Signed(v1::Signed::default()));
            v1::Entry::decode(&entry[..]).unwrap().timestamp_us
        };
        let right_us = now_us();
        assert!(time_us() >= right_us);
        // Simulate a one-day clock jump since the last check.
        realm
            .core
            .cluster
            .readiness
            .take(PassedCheck { wall_us: right_us - DAY_US, ..PassedCheck::now(1) });
        assert!((right_us - DAY_US..right_us - DAY_US / 2).contains(&time_us()));
    }

    #[test]
    fn a_new_term_or_a_clock_jump_invalidates_the_checks() {
        let taken = PassedCheck::now(7);
        let later = |term, elapsed_s: u64, moved_s: i64| PassedCheck {
            term,
            at: taken.at + Duration::from_secs(elapsed_s),
            wall_us: taken.wall_us.saturating_add_signed(moved_s * 1_000_000),
        };
        for (now, holds) in [
            (later(7, 0, 0), true),
            (later(7, 3_600, 3_600), true),
            (later(7, 3_600, 3_604), true),
            (later(8, 1, 1), false),
            // The clock jumps forwards, then backwards.
            (later(7, 1, 60), false),
            (later(7, 60, 1), false),
            (later(7, 1, -3_600), false),
        ] {
            assert_eq!(taken.holds(&now), holds, "{now:?} after {taken:?}");
        }
    }
}
