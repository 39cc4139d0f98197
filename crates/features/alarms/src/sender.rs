//! Brings notices to their receivers. Each pair of alarm and receiver has a task of its own, so a receiver that is down
//! holds up only its own notices, and gets them in order.

use crate::Alarms;
use crate::data::{Delivery, Fate, Firing, Message, Notice, Rule, State};
use crate::evaluator::REASON_CHARS_MAX;
use crate::words;
use althing_operations::text::on_one_line;
use althing_protocol::{Backoff, Kind, Result};
use althing_realm::Freshness;
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::sleep;
use tokio_util::task::AbortOnDropHandle;

/// The pauses after failures in a row.
const PAUSES: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(300));
/// After so many failures in a row, the realm learns the reason, and a person is told.
pub(crate) const FAILURES_TOLD: u32 = 3;
/// If the rule no longer names a receiver, a notice for that receiver is tried for so long.
const ORPHAN_MS: u64 = 3_600_000;

/// The place where an alarm keeps its notices.
#[derive(Clone, Copy)]
pub(crate) enum Outbox {
    Actor,
    Key,
}

/// The tasks, by alarm and receiver. They end with this value.
#[derive(Default)]
pub(crate) struct NoticeSenders(BTreeMap<(String, String), AbortOnDropHandle<()>>);

impl NoticeSenders {
    /// Starts a sender from the alarm `name` to the receiver `to`, unless one runs.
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
                tracing::debug!(%error, "a notice of an alarm waits for the realm");
            }
        });
        self.0.insert(key, AbortOnDropHandle::new(task));
    }
}

/// The deliveries that an alarm owes, oldest first.
pub(crate) fn owed(state: &State) -> impl Iterator<Item = (&Firing, &Notice, &Delivery)> {
    let notices =
        state.firings.iter().flat_map(|firing| firing.notices().map(move |it| (firing, it)));
    notices.flat_map(|(firing, notice)| notice.owed().map(move |owed| (firing, notice, owed)))
}

struct NoticeSender {
    alarms: Arc<Alarms>,
    name: String,
    to: String,
    outbox: Outbox,
}

impl NoticeSender {
    /// Ends when the receiver is owed nothing.
    async fn run(&self) -> Result<()> {
        let Self { alarms, name, to, .. } = self;
        let (mut failures, mut pauses) = (0, PAUSES);
        loop {
            let Some((notice, body, rule)) = &self.next().await? else { return Ok(()) };
            let Err(error) = alarms.receivers.send(to, body).await else {
                self.record(notice, Fate::Sent, None).await;
                (failures, pauses) = (0, PAUSES);
                continue;
            };
            failures += 1;
            let pause = pauses.pause();
            let reason = on_one_line(&error.message, REASON_CHARS_MAX);
            if is_given_up(rule.as_ref(), notice, to, alarms.actors.now_ms()?) {
                self.record(notice, Fate::Dropped, Some(reason)).await;
                continue;
            }
            // Once for a notice: a receiver that is down for a month must not fill the history.
            if failures >= FAILURES_TOLD
                && notice.owed().any(|it| it.to == *to && it.reason.is_none())
            {
                tracing::warn!(
                    alarm = name,
                    to,
                    reason,
                    "a notice was not delivered; the leader keeps trying"
                );
                self.record(notice, Fate::Owed, Some(reason)).await;
            }
            sleep(pause).await;
        }
    }

    /// The oldest notice that the receiver is owed, its body, and the rule unless the alarm is removed.
    async fn next(&self) -> Result<Option<(Notice, Value, Option<Rule>)>> {
        let Self { alarms, name, to, outbox } = self;
        // A deposed leader with an old state would send a beginning after the next leader sent the end.
        let read = Freshness::Linearizable;
        Ok(match outbox {
            Outbox::Actor => alarms.actors.roster(read).await?.state(name).and_then(|state| {
                let (firing, notice, _) = owed(state).find(|(_, _, owed)| owed.to == *to)?;
                let rule = state.rule.clone().filter(|_| !state.removed);
                Some((notice.clone(), words::body(name, firing, notice), rule))
            }),
            Outbox::Key => alarms.needs.all(read).await?.get(name).and_then(|record| {
                let (event, _) = record.owed().find(|(_, owed)| owed.to == *to)?;
                let rule = (!record.removed).then(|| record.rule.clone());
                Some((event.notice.clone(), event.body(name), rule))
            }),
        })
    }

    /// Tries until the alarm knows, or is gone. Giving up would send the notice again.
    async fn record(&self, notice: &Notice, fate: Fate, reason: Option<String>) {
        let delivery = Delivery { to: self.to.clone(), fate, reason };
        let tried = Message::Tried { id: notice.id.clone(), delivery: delivery.clone() };
        let Self { alarms, name, .. } = self;
        let mut pauses = PAUSES;
        loop {
            let recorded = match self.outbox {
                Outbox::Actor => alarms.actors.tell(name, &tried).await,
                Outbox::Key => {
                    alarms.needs.update(name, |it| it.tried(&notice.id, &delivery)).await
                }
            };
            match recorded {
                Err(error) if error.kind != Kind::NotFound => sleep(pauses.pause()).await,
                _ => return,
            }
        }
    }
}

fn is_given_up(rule: Option<&Rule>, notice: &Notice, to: &String, now_ms: u64) -> bool {
    let is_named = rule.is_some_and(|it| it.receivers.contains(to));
    !is_named && now_ms.saturating_sub(notice.at_ms) >= ORPHAN_MS
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::rule;

    #[test]
    fn pauses_double_up_to_five_minutes() {
        let mut pauses = PAUSES;
        let seconds = [(); 11].map(|()| pauses.pause().as_secs());
        assert_eq!(seconds, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
    }

    #[test]
    fn only_a_receiver_that_the_rule_no_longer_names_is_given_up() {
        let rule = rule(0);
        let notice = Notice { id: String::new(), at_ms: 0, deliveries: Vec::new() };
        let (named, former) = ("mqtt".to_owned(), "webhook:old".to_owned());
        assert!(!is_given_up(Some(&rule), &notice, &named, u64::MAX));
        assert!(!is_given_up(Some(&rule), &notice, &former, ORPHAN_MS - 1));
        assert!(is_given_up(Some(&rule), &notice, &former, ORPHAN_MS));
        assert!(is_given_up(None, &notice, &named, ORPHAN_MS));
    }
}
