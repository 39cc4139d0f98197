//! Limits on the notices and MQTT messages that an extension sends.

use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    sync::OnceLock,
    time::{Duration, Instant},
};

pub(crate) const NOTIFY: &str = "action:alarm.notify.v1";
pub(crate) const PUBLISH: &str = "action:mqtt.publish.v1";

struct Limit {
    operation: &'static str,
    count_max: usize,
    period: Duration,
    unit: &'static str,
    remedy: &'static str,
}

impl Limit {
    /// Counts a call before it runs, since an app's requests run at the same time. Returns whether there was room.
    fn reserve(&self, sent: &mut VecDeque<Instant>, now: Instant) -> bool {
        sent.retain(|time| now.duration_since(*time) < self.period);
        let has_room = sent.len() < self.count_max;
        if has_room {
            sent.push_back(now);
        }
        has_room
    }
}

const MESSAGES_PER_MINUTE: usize = 120;

/// Counts what an extension has sent from this node since its last reload.
pub(crate) struct FloodGuard {
    limits: [Limit; 2],
    /// The times of recent calls, for each limit.
    sent: [Mutex<VecDeque<Instant>>; 2],
    exceeded: OnceLock<String>,
}

impl FloodGuard {
    pub(crate) fn new(notices_per_hour: u32) -> Self {
        let notices = Limit {
            operation: NOTIFY,
            count_max: notices_per_hour as usize,
            period: Duration::from_secs(3_600),
            unit: "notices an hour",
            remedy: "send fewer, or raise limits.notices_per_hour",
        };
        let messages = Limit {
            operation: PUBLISH,
            count_max: MESSAGES_PER_MINUTE,
            period: Duration::from_secs(60),
            unit: "MQTT messages a minute",
            remedy: "send fewer",
        };
        Self { limits: [notices, messages], sent: Default::default(), exceeded: OnceLock::new() }
    }

    /// Runs `call`, unless `operation` has reached its limit. Failures do not count, so that retrying an unreachable
    /// receiver is not a flood.
    pub(crate) async fn run<T>(
        &self,
        operation: &str,
        now: Instant,
        call: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let mut all = self.limits.iter().zip(&self.sent);
        let Some((limit, sent)) = all.find(|(limit, _)| limit.operation == operation) else {
            return call.await;
        };
        if !limit.reserve(&mut sent.lock(), now) {
            let words = format!("{} {}", limit.count_max, limit.unit);
            self.exceeded.get_or_init(|| words.clone());
            return Err(Error::exhausted(format!(
                "{operation}: an extension may send at most {words}; {}",
                limit.remedy
            )));
        }
        call.await.inspect_err(|_| {
            let mut sent = sent.lock();
            if let Some(reserved) = sent.iter().rposition(|time| *time == now) {
                sent.remove(reserved);
            }
        })
    }

    /// The first limit that refused a call, like "30 notices an hour".
    pub(crate) fn exceeded(&self) -> Option<&String> {
        self.exceeded.get()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::future::{err, ok};

    #[tokio::test]
    async fn only_successful_calls_within_the_period_count() {
        for Limit { operation, count_max, period, .. } in FloodGuard::new(35).limits {
            let guard = FloodGuard::new(35);
            let start = Instant::now();
            for _ in 0..count_max {
                guard
                    .run::<()>(operation, start, err(Error::unavailable("down")))
                    .await
                    .unwrap_err();
                guard.run(operation, start, ok(())).await.unwrap();
            }
            assert!(guard.exceeded().is_none());
            guard.run(operation, start + period / 2, ok(())).await.unwrap_err();
            guard.run(operation, start + period, ok(())).await.unwrap();
            assert!(guard.exceeded().is_some());
        }
    }
}
