//! Exponential backoff between retries.

use std::time::Duration;

/// Computes exponentially increasing delays, up to a limit. The caller does the sleeping.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    max: Duration,
    next: Duration,
}

impl Backoff {
    /// Creates a backoff that starts at `first` and is capped at `max`.
    pub const fn new(first: Duration, max: Duration) -> Self {
        Self { first, max, next: first }
    }

    /// Returns the next delay and doubles the one after it.
    pub fn pause(&mut self) -> Duration {
        let doubled = self.max.min(self.next.saturating_mul(2));
        std::mem::replace(&mut self.next, doubled)
    }

    /// The pause after a connection that `lasted` this long. Only a long-lived connection resets the backoff, so a
    /// server that drops connections immediately does not cause a reconnect storm.
    pub fn pause_after(&mut self, lasted: Duration) -> Duration {
        if lasted > self.max {
            self.reset();
        }
        self.pause()
    }

    /// Resets the delay to its initial value. Call this after a success.
    pub fn reset(&mut self) {
        self.next = self.first;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delay_doubles_up_to_the_limit_and_resets_on_success() {
        let seconds = Duration::from_secs;
        let mut backoff = Backoff::new(seconds(2), seconds(10));
        assert_eq!([(); 5].map(|()| backoff.pause().as_secs()), [2, 4, 8, 10, 10]);
        let pauses = [10, 11, 0].map(|lasted| backoff.pause_after(seconds(lasted)).as_secs());
        assert_eq!(pauses, [10, 2, 4]);
    }
}
