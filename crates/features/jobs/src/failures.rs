//! Tracks this worker's failures by job type. A broken worker fails fast and claims again first, so it would exhaust
//! the attempts of jobs that other workers could run.
//!
//! To prevent that, it releases jobs whose last attempt failed here, and backs off from a job type after repeated
//! failures. Neither applies if no other worker can run the job, since the job itself is then the likely cause.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};
use tokio::time::Instant;

/// Consecutive failures after which a worker counts as failing.
const STREAK_MIN: u32 = 3;
const REST_FIRST: Duration = Duration::from_secs(1);
const REST_MAX: Duration = Duration::from_secs(60);
/// Failures expire after this time, since the worker may have been fixed while idle.
const FORGOTTEN_AFTER: Duration = Duration::from_hours(1);
/// How many failed attempts and job types are remembered. Each type uses one of a claim's limits.
const ATTEMPTS_MAX: usize = 1_024;
const TYPES_MAX: usize = 8;

#[derive(Default)]
pub(crate) struct Failures {
    attempts: VecDeque<Failed>,
    types: BTreeMap<String, Streak>,
}

#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Failed {
    pub(crate) job: u64,
    pub(crate) attempt: u32,
}

struct Streak {
    failures: u32,
    rests: u32,
    rests_until: Instant,
}

impl Streak {
    fn is_failing(&self) -> bool {
        self.failures >= STREAK_MIN && self.rests_until.elapsed() < FORGOTTEN_AFTER
    }

    fn rest(&mut self) {
        let now = Instant::now();
        // Concurrent attempts share one backoff.
        if self.rests_until <= now {
            self.rests_until = now + REST_MAX.min(REST_FIRST * (1 << self.rests.min(8)));
            self.rests += 1;
        }
    }
}

impl Failures {
    pub(crate) fn succeeded(&mut self, job_type: &str) {
        self.types.remove(job_type);
    }

    /// Records an attempt that failed here while another worker could run the job.
    pub(crate) fn failed(&mut self, job_type: &str, attempt: Failed) {
        if self.attempts.len() == ATTEMPTS_MAX {
            self.attempts.pop_front();
        }
        self.attempts.push_back(attempt);
        self.types.retain(|_, streak| streak.rests_until.elapsed() < FORGOTTEN_AFTER);
        if self.types.len() < TYPES_MAX || self.types.contains_key(job_type) {
            let new = Streak { failures: 0, rests: 0, rests_until: Instant::now() };
            let streak = self.types.entry(job_type.to_owned()).or_insert(new);
            streak.failures += 1;
            if streak.is_failing() {
                streak.rest();
            }
        }
    }

    pub(crate) fn has_failed(&self, attempt: Failed) -> bool {
        self.attempts.contains(&attempt)
    }

    /// Records that a job was released, and backs off so another worker can claim it. Only a failing worker releases it
    /// repeatedly, since the other worker may be down but not yet marked offline.
    pub(crate) fn handed_back(&mut self, job_type: &str, attempt: Failed) {
        let streak = self.types.get_mut(job_type);
        if !streak.as_ref().is_some_and(|streak| streak.is_failing()) {
            self.attempts.retain(|failed| *failed != attempt);
        }
        streak.into_iter().for_each(Streak::rest);
    }

    /// The job types that are currently throttled, with their limits.
    pub(crate) fn limits(&self) -> impl Iterator<Item = (&str, u32)> {
        let now = Instant::now();
        self.types.iter().filter_map(move |(name, streak)| match streak.rests_until > now {
            true => Some((name.as_str(), 0)),
            false => streak.is_failing().then_some((name.as_str(), 1)),
        })
    }

    /// When the next backoff ends.
    pub(crate) fn next_change(&self) -> Option<Instant> {
        let ends = self.types.values().map(|streak| streak.rests_until);
        ends.filter(|end| *end > Instant::now()).min()
    }

    /// A job type that always fails on this worker.
    pub(crate) fn failing_type(&self) -> Option<String> {
        self.types.iter().find(|(_, streak)| streak.is_failing()).map(|(name, _)| name.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_consecutive_failures_throttle_a_job_type_until_success() {
        let mut failures = Failures::default();
        let first = |job| Failed { job, attempt: 1 };
        (1..STREAK_MIN).for_each(|job| failures.failed("scan", first(job.into())));
        assert_eq!((failures.limits().count(), failures.failing_type()), (0, None));
        failures.failed("scan", first(9));
        assert_eq!(Vec::from_iter(failures.limits()), [("scan", 0)]);
        assert_eq!(failures.failing_type().as_deref(), Some("scan"));
        failures.handed_back("scan", first(9));
        assert!(failures.has_failed(first(9)), "it hands the job back each time");

        failures.succeeded("scan");
        assert_eq!((failures.limits().count(), failures.failing_type()), (0, None));
        failures.handed_back("scan", first(9));
        assert!(!failures.has_failed(first(9)), "a sound worker hands it back once");
    }
}
