//! Tracks a topic's message rate to detect chatty and flooding devices.

use std::time::{Duration, Instant};

/// Maximum delay before a message is recorded. Also the window for flood detection.
pub(crate) const CYCLE: Duration = Duration::from_secs(5);
/// Number of messages allowed in a burst before a topic is considered chatty.
const BURST: u32 = 16;
/// A topic whose messages are at least this far apart is never considered chatty.
const REST: Duration = Duration::from_secs(30);
/// A flood is over when its topic has stayed within the limits for this time.
pub(crate) const FLOOD_END: Duration = Duration::from_secs(60);

/// Per-topic limits for one cycle.
#[derive(Clone, Copy)]
pub(crate) struct Allowance {
    pub(crate) messages: usize,
    pub(crate) bytes: usize,
}

impl Allowance {
    /// The normal limits. An hour of values at this rate fits in one history key.
    pub(crate) const USUAL: Self = Self { messages: 64, bytes: 128 << 10 };
    /// Limits for the backlog queued while no node was connected. Mosquitto queues up to 1,000 messages.
    pub(crate) const BACKLOG: Self = Self { messages: 1_024, bytes: 512 << 10 };

    pub(crate) fn is_exceeded_by(self, messages: usize, bytes: usize) -> bool {
        messages > self.messages || bytes > self.bytes
    }
}

pub(crate) struct Pace {
    /// Leaky bucket level: incremented per message, and decremented every [`REST`].
    level: u32,
    rested: Instant,
    cycle_begun: Instant,
    messages: usize,
    bytes: usize,
    exceeded: Option<Instant>,
}

impl Pace {
    pub(crate) fn new(now: Instant) -> Self {
        Self { level: 0, rested: now, cycle_begun: now, messages: 0, bytes: 0, exceeded: None }
    }

    pub(crate) fn count(&mut self, bytes: usize, allowance: Allowance, now: Instant) {
        let rests = now.duration_since(self.rested).as_secs() / REST.as_secs();
        if rests > 0 {
            self.level = self.level.saturating_sub(u32::try_from(rests).unwrap_or(u32::MAX));
            self.rested = now;
        }
        // Cap at two above the burst size, so that a single decrement leaves the topic chatty.
        self.level = (self.level + 1).min(BURST + 2);

        if now.duration_since(self.cycle_begun) >= CYCLE {
            (self.cycle_begun, self.messages, self.bytes) = (now, 0, 0);
        }
        self.messages += 1;
        self.bytes += bytes;
        if allowance.is_exceeded_by(self.messages, self.bytes) {
            self.exceeded = Some(now);
        }
    }

    /// Returns whether to batch the topic's messages until the next cycle, since each write costs a log entry.
    pub(crate) fn is_chatty(&self) -> bool {
        self.level > BURST
    }

    pub(crate) fn is_flood(&self, now: Instant) -> bool {
        self.exceeded.is_some_and(|at| now.duration_since(at) < FLOOD_END)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The pace after `count` messages, and the time of the last one.
    fn after(count: u32, every: Duration) -> (Pace, Instant) {
        let begun = Instant::now();
        let mut pace = Pace::new(begun);
        (1..=count).for_each(|n| pace.count(10, Allowance::USUAL, begun + every * n));
        (pace, begun + every * count)
    }

    #[test]
    fn a_meter_is_chatty_and_a_button_or_a_thermometer_is_not() {
        assert!(after(100, Duration::from_secs(10)).0.is_chatty());
        assert!(!after(100, REST).0.is_chatty());
        assert!(!after(BURST, Duration::from_millis(200)).0.is_chatty());
    }

    #[test]
    fn flood_is_detected_above_the_limit_and_later_clears() {
        let (steady, now) = after(1_000, Duration::from_millis(100));
        assert!(!steady.is_flood(now));
        let (flood, now) = after(65, Duration::from_millis(10));
        assert!(flood.is_flood(now) && !flood.is_flood(now + FLOOD_END));
    }
}
