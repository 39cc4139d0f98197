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
    pub(crate) fn run<T>(
        &self,
        operation: &str,
        now: Instant,
        call: impl FnOnce() -> Result<T>,
    ) -> Result<T> {
        let mut all = LIMITS.iter().zip(&self.sent);
        let Some((limit, sent)) = all.find(|(limit, _)| limit.operation == operation) else {
            return call();
        };
        sent.lock().retain(|time| now.duration_since(*time) < limit.period);
        if sent.lock().len() >= limit.count_max {
            let words = format!("{} {}", limit.count_max, limit.unit);
            self.exceeded.get_or_init(|| words.clone());
            return Err(Error::exhausted(format!(
                "{operation}: an extension may send at most {words}; send fewer"
            )));
        }
        call().inspect(|_| sent.lock().push_back(now))
    }

    /// The first limit that refused a call, like "30 notices an hour".
    pub(crate) fn exceeded(&self) -> Option<&String> {
        self.exceeded.get()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_successful_calls_within_the_period_count() {
        for Limit { operation, count_max, period, .. } in LIMITS {
            let guard = FloodGuard::default();
            let start = Instant::now();
            for _ in 0..count_max {
                guard.run::<()>(operation, start, || Err(Error::unavailable("down"))).unwrap_err();
                guard.run(operation, start, || Ok(())).unwrap();
            }
            assert!(guard.exceeded().is_none());
            guard.run(operation, start + period / 2, || Ok(())).unwrap_err();
            guard.run(operation, start + period, || Ok(())).unwrap();
            assert!(guard.exceeded().is_some());
        }
    }
}
