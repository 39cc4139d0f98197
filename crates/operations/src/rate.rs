//! Per-author rate limiting for a bounded number of authors.

use althing_protocol::{Error, PublicKey, Result};
use governor::{
    Quota, RateLimiter,
    clock::{Clock, DefaultClock},
    middleware::NoOpMiddleware,
    nanos::Nanos,
    state::StateStore,
};
use parking_lot::Mutex;
use std::{collections::HashMap, num::NonZeroU32, sync::Arc, time::Duration};

/// Maximum number of authors tracked.
const AUTHORS_MAX: usize = 4_096;

/// A per-author rate limit: `per_second` sustained, `burst` at once.
///
/// Tracks a bounded number of authors. When full, it evicts the author whose bucket is closest to full, so an eviction
/// gives away at most one burst.
pub struct RateLimit<C: Clock = DefaultClock> {
    limiter: RateLimiter<PublicKey, Authors, C, NoOpMiddleware<C::Instant>>,
    authors: Authors,
    burst: NonZeroU32,
}

impl RateLimit {
    /// Creates a rate limit that uses the system's monotonic clock.
    pub fn new(per_second: NonZeroU32, burst: NonZeroU32) -> Self {
        Self::with_clock(per_second, burst, DefaultClock::default())
    }

    /// Creates a rate limit of `count` per minute, with a burst of `count`.
    pub fn per_minute(count: NonZeroU32) -> Self {
        Self::with_quota(Quota::per_minute(count), DefaultClock::default())
    }
}

impl<C: Clock + Clone> RateLimit<C> {
    /// Creates a rate limit that uses `clock`.
    pub fn with_clock(per_second: NonZeroU32, burst: NonZeroU32, clock: C) -> Self {
        Self::with_quota(Quota::per_second(per_second).allow_burst(burst), clock)
    }

    fn with_quota(quota: Quota, clock: C) -> Self {
        let authors = Authors::default();
        let burst = quota.burst_size();
        Self { limiter: RateLimiter::new(quota, authors.clone(), clock), authors, burst }
    }

    /// Charges `cost` to `author`, all or nothing. A cost of 0 is free. The cost is capped at the burst size, or it
    /// could never pass.
    ///
    /// # Errors
    /// `exhausted`, with the delay after which a retry succeeds if the author sends nothing else.
    pub fn check(&self, author: &PublicKey, cost: u32) -> Result<()> {
        let Some(cost) = NonZeroU32::new(cost.min(self.burst.get())) else { return Ok(()) };
        let wait = match self.limiter.check_key_n(author, cost) {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(refused)) => refused.wait_time_from(self.limiter.clock().now()),
            Err(_) => Duration::from_secs(1),
        };
        let wait_ms = u64::try_from(wait.as_micros().div_ceil(1_000)).unwrap_or(u64::MAX).max(1);
        Err(Error::exhausted(format!(
            "rate limit of author {author}: exceeded; try again in {wait_ms} ms, or raise the limit in \
             the node's configuration"
        ))
        .retry_after_ms(wait_ms))
    }

    /// The number of authors currently tracked.
    pub fn authors(&self) -> usize {
        self.authors.0.lock().len()
    }
}

/// The time at which each author's bucket is full again.
#[derive(Clone, Default)]
struct Authors(Arc<Mutex<HashMap<PublicKey, Nanos>>>);

impl StateStore for Authors {
    type Key = PublicKey;

    fn measure_and_replace<T, F, E>(&self, author: &PublicKey, f: F) -> Result<T, E>
    where
        F: Fn(Option<Nanos>) -> Result<(T, Nanos), E>,
    {
        let mut authors = self.0.lock();
        let (verdict, full_at) = f(authors.get(author).copied())?;
        if authors.len() >= AUTHORS_MAX && !authors.contains_key(author) {
            let freshest = authors.iter().min_by_key(|(_, full_at)| **full_at).map(|(key, _)| *key);
            freshest.and_then(|key| authors.remove(&key));
        }
        authors.insert(*author, full_at);
        Ok(verdict)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use governor::clock::FakeRelativeClock;

    fn limit(per_second: u32, burst: u32) -> (RateLimit<FakeRelativeClock>, FakeRelativeClock) {
        let clock = FakeRelativeClock::default();
        let [per_second, burst] = [per_second, burst].map(|n| NonZeroU32::new(n).unwrap());
        (RateLimit::with_clock(per_second, burst, clock.clone()), clock)
    }

    fn author(n: u32) -> PublicKey {
        let mut key = PublicKey::default();
        key.0[..4].copy_from_slice(&n.to_le_bytes());
        key
    }

    #[test]
    fn allows_a_burst_then_the_sustained_rate() {
        let (limit, clock) = limit(10, 5);
        limit.check(&author(1), 5).unwrap();
        let refused = limit.check(&author(1), 1).unwrap_err();
        assert_eq!(refused.kind, Kind::Exhausted);
        let wait_ms = refused.retry_after_ms.unwrap();
        assert_eq!(wait_ms, 100);
        clock.advance(Duration::from_millis(wait_ms - 1));
        assert!(limit.check(&author(1), 1).is_err());
        clock.advance(Duration::from_millis(1));
        limit.check(&author(1), 1).unwrap();
    }

    #[test]
    fn each_author_has_a_separate_limit() {
        let (limit, _) = limit(1, 1);
        limit.check(&author(1), 1).unwrap();
        limit.check(&author(2), 1).unwrap();
        assert!(limit.check(&author(1), 1).is_err());
    }

    #[test]
    fn cost_is_capped_at_the_burst_size() {
        let (limit, clock) = limit(10, 5);
        limit.check(&author(1), 256).unwrap();
        assert!(limit.check(&author(1), 256).is_err());
        clock.advance(Duration::from_millis(500));
        limit.check(&author(1), 256).unwrap();
        limit.check(&author(1), 0).unwrap();
    }

    #[test]
    fn authors_are_bounded_and_the_busiest_are_kept() {
        let (limit, _) = limit(1, 10);
        let busy = author(u32::MAX);
        limit.check(&busy, 10).unwrap();
        for n in 0..2 * AUTHORS_MAX as u32 {
            limit.check(&author(n), 1).unwrap();
        }
        assert_eq!(limit.authors(), AUTHORS_MAX);
        assert!(limit.check(&busy, 1).is_err(), "forgot the author that is out of rate");
    }
}
