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

const LIMITS: [Limit; 2] = [
    Limit {
        operation: NOTIFY,
        count_max: 30,
        period: Duration::from_secs(3_600),
        unit: "notices an hour",
    },
    Limit {
        operation: PUBLISH,
        count_max: 120,
        period: Duration::from_secs(60),
        unit: "MQTT messages a minute",
    },
];

/// Counts what an extension has sent from this node since its last reload.
#[derive(Default)]
pub(crate) struct FloodGuard {
    /// The times of recent calls, for each of [`LIMITS`].
    sent: [Mutex<VecDeque<Instant>>; LIMITS.len()],
    exceeded: OnceLock<String>,
}

impl FloodGuard {
    /// Runs `call`, unless `operation` has reached its limit. Failures do not count, so that retrying an unreachable
    /// receiver is not a flood.
    pub(crate) async fn run<T>(
        &self,
        operation: &str,
        now: Instant,
        call: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let mut all = LIMITS.iter().zip(&self.sent);
        let Some((limit, sent)) = all.find(|(limit, _)| limit.operation == operation) else {
            return call.await;
        };
        if !limit.reserve(&mut sent.lock(), now) {
            let words = format!("{} {}", limit.count_max, limit.unit);
            self.exceeded.get_or_init(|| words.clone());
            return Err(Error::exhausted(format!(
                "{operation}: an extension may send at most {words}; send fewer"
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
        for Limit { operation, count_max, period, .. } in LIMITS {
            let guard = FloodGuard::default();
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
