//! Clock abstraction for the simulated board.

use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// A time source for the simulated board.
pub trait Clock: Send + Sync {
    /// Monotonic time since some fixed moment.
    fn steady(&self) -> Duration;
    /// Wall-clock time since the Unix epoch.
    fn date(&self) -> Duration;
    /// Returns when `duration` has passed.
    fn sleep(&self, duration: Duration);
}

/// The system clock, with monotonic time measured from this instant.
impl Clock for Instant {
    fn steady(&self) -> Duration {
        self.elapsed()
    }
    fn date(&self) -> Duration {
        SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default()
    }
    fn sleep(&self, duration: Duration) {
        thread::sleep(duration);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sleep_really_waits() {
        let clock = Instant::now();
        clock.sleep(Duration::from_millis(5));
        assert!(clock.steady() >= Duration::from_millis(5));
    }
}
