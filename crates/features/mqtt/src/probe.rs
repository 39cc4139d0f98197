//! Checks end-to-end delivery by sending probe messages to ourselves through the broker.
//!
//! A broker acknowledges a message even if its ACL drops it or its queue is stuck. Delivery is ordered, so a
//! connection's first probe also marks the end of the backlog.

use crate::Trouble;
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(10);
/// Retry interval for an unanswered probe, since a full queue drops probes too.
const REPEAT: Duration = Duration::from_secs(1);
const PATIENCE: Duration = Duration::from_secs(10);
/// Mosquitto's default for `max_queued_messages`.
const QUEUE_MESSAGES: usize = 1_000;
const OVERFLOW_SHOWN: Duration = Duration::from_secs(24 * 3_600);

/// Probe state for one connection.
pub(crate) struct Probe {
    /// Regenerated after each response, so that late duplicates are ignored.
    payload: String,
    sent: Option<Instant>,
    unanswered_since: Option<Instant>,
    /// Number of backlog messages received so far, or `None` once the backlog is drained.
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

    /// Handles a message on the probe topic, and returns whether it matches the pending probe.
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
        // Extend the deadline while a long backlog delays the probe, but do not let a few live messages mask its loss.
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
    fn lost_probe_is_reported_and_late_duplicates_are_ignored() {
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
