//! Delivers notices. Each pair of alarm and receiver has its own task, so a receiver that is down holds up only its own
//! notices, and gets them in order.

use crate::Alarms;
use crate::evaluator::REASON_CHARS_MAX;
use crate::notice::{Delivery, Fate, Notice};
use crate::rule::Rule;
use crate::series::record::Change;
use crate::words;
use althing_operations::text::on_one_line;
use althing_protocol::{Backoff, Result};
use althing_realm::Freshness;
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

const RETRY_BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));
/// After this many failures in a row, the error is stored and reported as a problem.
const FAILURES_BEFORE_REPORT: u32 = 3;
/// How long to retry a notice after its receiver is removed from the rule.
const ORPHAN_MS: u64 = 3_600_000;

/// The kind of alarm whose record holds the notices.
#[derive(Clone, Copy)]
pub(crate) enum Outbox {
    Series,
    Problems,
}

/// Sender tasks by alarm and receiver. They are aborted on drop.
#[derive(Default)]
pub(crate) struct NoticeSenders(BTreeMap<(String, String), AbortOnDropHandle<()>>);

impl NoticeSenders {
    /// Starts a sender from the alarm `name` to the receiver `to`, unless one is running.
    pub(crate) fn start(&mut self, alarms: &Arc<Alarms>, name: &str, to: &str, outbox: Outbox) {
        let key = (name.to_owned(), to.to_owned());
        if self.0.get(&key).is_some_and(|sender| !sender.is_finished()) {
            return;
        }
        self.0.retain(|_, sender| !sender.is_finished());
        let sender =
            NoticeSender { alarms: Arc::clone(alarms), name: name.into(), to: to.into(), outbox };
        let task = alarms.node.tracker().spawn(async move {
            if let Err(error) = sender.run().await {
                tracing::debug!(%error, "a notice from an alarm is waiting for the realm");
            }
        });
        self.0.insert(key, AbortOnDropHandle::new(task));
    }
}

/// A notice that is ready to be sent.
struct Outgoing {
    notice: Notice,
    body: Value,
    /// None if the alarm was removed.
    rule: Option<Rule>,
}

struct NoticeSender {
    alarms: Arc<Alarms>,
    name: String,
    to: String,
    outbox: Outbox,
}

impl NoticeSender {
    /// Delivers the receiver's notices until none are pending.
    async fn run(&self) -> Result<()> {
        let Self { alarms, name, to, .. } = self;
        let mut failures = 0;
        let mut backoff = RETRY_BACKOFF;
        while let Some(Outgoing { notice, body, rule }) = self.next().await? {
            let Err(error) = alarms.receivers.send(to, &body).await else {
                self.record(&notice, Fate::Sent, None).await;
                failures = 0;
                backoff = RETRY_BACKOFF;
                continue;
            };
            failures += 1;
            let pause = backoff.pause();
            let reason = on_one_line(&error.message, REASON_CHARS_MAX);
            if is_given_up(rule.as_ref(), &notice, to, alarms.node.log_time_ms()) {
                self.record(&notice, Fate::Dropped, Some(reason)).await;
                continue;
            }
            // Record one failure per notice, so a long outage cannot fill the history.
            let is_unreported =
                notice.owed().any(|delivery| delivery.to == *to && delivery.reason.is_none());
            if failures >= FAILURES_BEFORE_REPORT && is_unreported {
                tracing::warn!(
                    alarm = name,
                    to,
                    reason,
                    "a notice was not delivered; the leader keeps trying"
                );
                self.record(&notice, Fate::Owed, Some(reason)).await;
            }
            sleep(pause).await;
        }
        Ok(())
    }

    /// The oldest notice that is pending for the receiver.
    async fn next(&self) -> Result<Option<Outgoing>> {
        let Self { alarms, name, to, outbox } = self;
        // With a stale read, a deposed leader could send "on" after its successor sent "off".
        let read = Freshness::Linearizable;
        let is_owed = |notice: &Notice| notice.owed().any(|delivery| delivery.to == *to);
        Ok(match outbox {
            Outbox::Series => alarms.series_alarms.get(name, read).await?.and_then(|alarm| {
                let (firing, notice) = alarm.notices().find(|(_, notice)| is_owed(notice))?;
                Some(Outgoing {
                    notice: notice.clone(),
                    body: words::body(name, firing, notice),
                    rule: (!alarm.removed).then(|| alarm.rule.clone()),
                })
            }),
            Outbox::Problems => alarms.problem_alarms.get(name, read).await?.and_then(|alarm| {
                let event = alarm.events.iter().find(|event| is_owed(&event.notice))?;
                Some(Outgoing {
                    notice: event.notice.clone(),
                    body: event.body(name),
                    rule: (!alarm.removed).then(|| alarm.rule.clone()),
                })
            }),
        })
    }

    /// Stores the delivery result, retrying until that succeeds. Giving up would cause a duplicate notice.
    async fn record(&self, notice: &Notice, fate: Fate, reason: Option<String>) {
        let Self { alarms, name, to, outbox } = self;
        let delivery = Delivery { to: to.clone(), fate, reason };
        let mut backoff = RETRY_BACKOFF;
        loop {
            let recorded = match outbox {
                Outbox::Series => {
                    let tried = Change::Tried { id: notice.id.clone(), delivery: delivery.clone() };
                    alarms.series_alarms.apply(name, tried).await
                }
                Outbox::Problems => {
                    alarms
                        .problem_alarms
                        .update(name, |alarm| alarm.record_attempt(&notice.id, &delivery))
                        .await
                }
            };
            if recorded.is_ok() {
                return;
            }
            sleep(backoff.pause()).await;
        }
    }
}

fn is_given_up(rule: Option<&Rule>, notice: &Notice, to: &String, now_ms: u64) -> bool {
    let is_named = rule.is_some_and(|rule| rule.receivers.contains(to));
    !is_named && now_ms.saturating_sub(notice.at_ms) >= ORPHAN_MS
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::rule;

    #[test]
    fn backoff_doubles_up_to_five_minutes() {
        let mut pauses = RETRY_BACKOFF;
        let seconds = [(); 11].map(|()| pauses.pause().as_secs());
        assert_eq!(seconds, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
    }

    #[test]
    fn retries_stop_only_for_receivers_removed_from_the_rule() {
        let rule = rule(0);
        let notice = Notice { id: String::new(), at_ms: 0, deliveries: Vec::new() };
        let named = "mqtt".to_owned();
        let former = "webhook:old".to_owned();
        assert!(!is_given_up(Some(&rule), &notice, &named, u64::MAX));
        assert!(!is_given_up(Some(&rule), &notice, &former, ORPHAN_MS - 1));
        assert!(is_given_up(Some(&rule), &notice, &former, ORPHAN_MS));
        assert!(is_given_up(None, &notice, &named, ORPHAN_MS));
    }
}
