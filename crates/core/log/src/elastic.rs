//! Tokio, with a clock that can run slowly.
//!
//! The engine's timeouts are fixed when it starts. A lease that replaces a dead leader within a second cannot be held over
//! a link with a round trip of a second. So on slow links, the engine's clock is slowed down, and heartbeats, leases and
//! elections all stretch together. No guarantee of the log rests on this clock's rate.
//!
//! The engine reads the time without a handle, so the process has one such clock.

use openraft::{AsyncRuntime, Instant, OptionalSend};
use openraft_rt_tokio::TokioRuntime;
use std::num::NonZeroU32;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::sync::{PoisonError, RwLock, RwLockReadGuard};
use std::time::Duration;
use tokio::time;

static CLOCK: RwLock<Clock> = RwLock::new(Clock::REAL);

struct Clock {
    /// How many real seconds one of its seconds takes.
    stretch: NonZeroU32,
    /// The real time of the last change of `stretch`, and what this clock read then.
    changed: Option<(time::Instant, ElasticInstant)>,
}

impl Clock {
    const REAL: Self = Self { stretch: NonZeroU32::MIN, changed: None };

    fn shared() -> RwLockReadGuard<'static, Self> {
        CLOCK.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn at(&self, real: time::Instant) -> ElasticInstant {
        match self.changed {
            Some((since, read)) => read + (real - since) / self.stretch.get(),
            None => ElasticInstant(real),
        }
    }

    fn set_stretch(&mut self, stretch: NonZeroU32, real: time::Instant) {
        if stretch != self.stretch {
            *self = Self { stretch, changed: Some((real, self.at(real))) };
        }
    }
}

/// The runtime of a node's log.
#[derive(Debug)]
pub struct Elastic(TokioRuntime);

impl Elastic {
    /// From now on, each of the log's timeouts takes `stretch` times as long as configured.
    pub fn set_stretch(stretch: NonZeroU32) {
        let mut clock = CLOCK.write().unwrap_or_else(PoisonError::into_inner);
        clock.set_stretch(stretch, time::Instant::now());
    }

    /// How long a timeout of `duration` takes at present.
    pub fn stretched(duration: Duration) -> Duration {
        duration.saturating_mul(Clock::shared().stretch.get())
    }
}

impl AsyncRuntime for Elastic {
    type JoinError = <TokioRuntime as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::JoinHandle<T>;
    type Sleep = time::Sleep;
    type Instant = ElasticInstant;
    type TimeoutError = time::error::Elapsed;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = time::Timeout<T>;
    type ThreadLocalRng = <TokioRuntime as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Watch = <TokioRuntime as AsyncRuntime>::Watch;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        TokioRuntime::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        time::sleep(Self::stretched(duration))
    }

    fn sleep_until(deadline: ElasticInstant) -> Self::Sleep {
        Self::sleep(deadline - ElasticInstant::now())
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        time::timeout(Self::stretched(duration), future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: ElasticInstant,
        future: F,
    ) -> Self::Timeout<R, F> {
        Self::timeout(deadline - ElasticInstant::now(), future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        TokioRuntime::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        TokioRuntime::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Self(TokioRuntime::new(threads))
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, future: F) -> T {
        self.0.block_on(future)
    }

    fn spawn_blocking<F, T>(work: F) -> impl Future<Output = std::io::Result<T>> + Send
    where
        F: FnOnce() -> T + Send + 'static,
        T: Send + 'static,
    {
        TokioRuntime::spawn_blocking(work)
    }
}

/// A reading of the clock of [`Elastic`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ElasticInstant(time::Instant);

impl Instant for ElasticInstant {
    fn now() -> Self {
        // Read under the lock, or a change of the stretch could make the clock go back.
        let clock = Clock::shared();
        clock.at(time::Instant::now())
    }

    fn checked_add(&self, duration: Duration) -> Option<Self> {
        self.0.checked_add(duration).map(Self)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Self> {
        self.0.checked_sub(duration).map(Self)
    }
}

impl Add<Duration> for ElasticInstant {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self(self.0 + duration)
    }
}

impl AddAssign<Duration> for ElasticInstant {
    fn add_assign(&mut self, duration: Duration) {
        self.0 += duration;
    }
}

impl Sub<Duration> for ElasticInstant {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self(self.0 - duration)
    }
}

impl SubAssign<Duration> for ElasticInstant {
    fn sub_assign(&mut self, duration: Duration) {
        self.0 -= duration;
    }
}

/// Zero if `earlier` is later.
impl Sub for ElasticInstant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.0 - earlier.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_slows_down_and_speeds_up_without_a_jump() {
        let start = time::Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let mut clock = Clock::REAL;
        let reads = |clock: &Clock, seconds| (clock.at(after(seconds)).0 - start).as_secs();
        clock.set_stretch(NonZeroU32::new(4).unwrap(), after(10));
        assert_eq!([reads(&clock, 10), reads(&clock, 30)], [10, 15]);
        clock.set_stretch(NonZeroU32::MIN, after(30));
        assert_eq!([reads(&clock, 30), reads(&clock, 40)], [15, 25]);
    }
}
