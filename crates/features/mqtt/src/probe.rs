//! Tests the way through the broker with messages of our own.
//!
//! A broker acknowledges a message even if its access list drops it, or its queue is stuck. And since it delivers in
//! order, the first probe of a connection also marks the end of the backlog.

use crate::Trouble;
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(10);
/// A full queue drops the probe too, so it is repeated.
const REPEAT: Duration = Duration::from_secs(1);
const PATIENCE: Duration = Duration::from_secs(10);
/// Mosquitto's default for `max_queued_messages`.
const QUEUE_MESSAGES: usize = 1_000;
const OVERFLOW_SHOWN: Duration = Duration::from_secs(24 * 3_600);

/// The probes of one connection.
pub(crate) struct Probe {
    /// Changes with each answer, so that a late copy proves nothing.
    payload: String,
    sent: Option<Instant>,
    unanswered_since: Option<Instant>,
    /// The messages that have come from the broker's queue. None once it is empty.
    backlog: Option<usize>,
    overflowed: Option<Instant>,
}

impl Probe {
    pub(crate) fn new(is_resumed: bool) -> Self {
        let backlog = is_resumed.then_some(0);
        Self {
            payload: new_payload(),
            sent: None,
            unanswered_since: None,
            backlog,
            overflowed: None,
        }
    }

    /// The payload to send now, if one is due.
    pub(crate) fn next(&mut self, now: Instant) -> Option<String> {
        let is_waiting = self.unanswered_since.is_some() && !self.is_overdue(now);
        if self.sent.is_some_and(|sent| now < sent + if is_waiting { REPEAT } else { INTERVAL }) {
            return None;
        }
        self.sent = Some(now);
        self.unanswered_since.get_or_insert(now);
        Some(self.payload.clone())
    }

    /// Takes a message at the probes' topic. Returns whether it is the awaited one.
    pub(crate) fn hear(&mut self, payload: &[u8]) -> bool {
        let is_awaited = payload == self.payload.as_bytes();
        if is_awaited {
            *self = Self { sent: self.sent, overflowed: self.overflowed, ..Self::new(false) };
        }
        is_awaited
    }

    /// Counts another message with QoS 1. Returns whether the backlog has just reached the usual limit.
    pub(crate) fn count_queued(&mut self, now: Instant) -> bool {
        let is_overdue = self.is_overdue(now);
        let Some(count) = self.backlog.as_mut().filter(|_| !is_overdue) else { return false };
        *count += 1;
        if *count == QUEUE_MESSAGES {
            self.overflowed = Some(now);
        }
        // The probe waits behind a long backlog. A few live messages must not hide that it is lost.
        if count.is_multiple_of(100) {
            self.unanswered_since = self.unanswered_since.and(Some(now));
        }
        *count == QUEUE_MESSAGES
    }

    pub(crate) fn is_overdue(&self, now: Instant) -> bool {
        self.unanswered_since.is_some_and(|since| now >= since + PATIENCE)
    }

    pub(crate) fn trouble(&self, topic: &str, now: Instant) -> Option<Trouble> {
        if self.is_overdue(now) {
            return Some(Trouble::lasting(
                format!(
                    "The broker does not deliver the node's own test messages at {topic}, so others may be lost too."
                ),
                "Let the user read and write that topic. If mosquitto.conf has queue_qos0_messages, remove that line.",
            ));
        }
        self.overflowed.filter(|at| now < *at + OVERFLOW_SHOWN)?;
        Some(Trouble::lasting(
            "The broker had queued 1,000 messages, its usual limit, so it may have dropped later ones.",
            "Check the sensors that report only once. Let meters use QoS 0, or raise max_queued_messages. This notice \
             ends after a day, or with `althing mqtt set`.",
        ))
    }
}

fn new_payload() -> String {
    format!("probe-{:016x}", rand::random::<u64>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_probe_that_stays_away_is_reported_and_a_late_copy_of_an_earlier_one_does_not_count() {
        let start = Instant::now();
        let mut probe = Probe::new(false);
        let first = probe.next(start).unwrap();
        assert!(probe.hear(first.as_bytes()));
        assert_eq!(probe.next(start + REPEAT), None);

        let second = probe.next(start + INTERVAL).unwrap();
        assert!(!probe.hear(first.as_bytes()));
        assert!(probe.trouble("t", start + INTERVAL + PATIENCE).is_some());
        assert!(probe.hear(second.as_bytes()));
        assert_eq!(probe.trouble("t", start + INTERVAL + PATIENCE), None);
    }
}
