//! Tests when an alarm fires, and which notices it queues.

use super::*;
use crate::evaluator::REASON_CHARS_MAX;
use crate::tests::rule;
use althing_context::records::encode;
use althing_protocol::limits::VALUE_BYTES_MAX;

struct Freezer(SeriesAlarm);

impl Freezer {
    fn new(for_ms: u64) -> Self {
        Self(SeriesAlarm::new(rule(for_ms)))
    }

    fn set(&mut self, above: f64, receiver: &str) {
        let mut rule = Rule { receivers: vec![receiver.into()], ..rule(60) };
        rule.condition.above = Some(above);
        self.0.apply(Change::Set { rule, at_ms: 0 });
    }

    fn trouble(&mut self, cause: Cause, at_ms: u64) {
        let reason = Some("€".repeat(REASON_CHARS_MAX));
        let trouble = Trouble { cause, since_ms: at_ms, value: None, reason };
        self.0.apply(Change::Trouble { trouble, after: self.0.changes, at_ms });
    }

    fn back(&mut self, at_ms: u64) {
        self.0.apply(Change::Back { value: -18.0, after: self.0.changes, at_ms });
    }

    fn due(&mut self, at_ms: u64) {
        self.0.apply(Change::Due { at_ms });
    }

    fn tried(&mut self, id: &str, fate: Fate) {
        let delivery = Delivery { to: "mqtt".into(), fate, reason: None };
        self.0.apply(Change::Tried { id: id.into(), delivery });
    }

    fn owed(&self) -> Vec<String> {
        let notices = self.0.notices().map(|(_, notice)| notice);
        notices.flat_map(|it| it.owed().map(|owed| format!("{} {}", it.id, owed.to))).collect()
    }
}

#[test]
fn alarm_fires_after_the_delay_and_ignores_the_end_of_an_earlier_wait() {
    let mut freezer = Freezer::new(600);
    freezer.trouble(Cause::Above, 0);
    freezer.back(100);
    freezer.trouble(Cause::Above, 200);
    freezer.due(600);
    assert!(freezer.owed().is_empty());
    freezer.due(800);
    freezer.due(800);
    assert_eq!(freezer.owed(), ["freezer-800-4-on mqtt"]);
}

#[test]
fn a_sent_notice_stays_sent() {
    let mut freezer = Freezer::new(0);
    freezer.trouble(Cause::Above, 5);
    freezer.back(9);
    for fate in [Fate::Owed, Fate::Sent, Fate::Owed] {
        freezer.tried("freezer-5-2-on", fate);
    }
    freezer.tried("unknown", Fate::Sent);
    assert_eq!(freezer.owed(), ["freezer-5-2-off mqtt"]);
}

#[test]
fn changed_cause_keeps_the_delay_running_and_supersedes_an_active_firing() {
    let mut freezer = Freezer::new(600);
    freezer.trouble(Cause::Above, 0);
    freezer.trouble(Cause::Silent, 500);
    freezer.due(600);
    freezer.trouble(Cause::Silent, 700);
    assert_eq!(freezer.owed().len(), 1);
    freezer.trouble(Cause::Above, 900);
    let expected = ["freezer-600-3-on mqtt", "freezer-600-3-off mqtt", "freezer-900-5-on mqtt"];
    assert_eq!(freezer.owed(), expected);
}

#[test]
fn a_new_rule_ends_a_firing_only_if_the_condition_differs_and_notifies_the_old_receiver() {
    let mut freezer = Freezer::new(0);
    freezer.trouble(Cause::Above, 5);
    freezer.set(-15.0, "webhook:phone");
    assert!(freezer.0.on().is_some());
    freezer.set(-10.0, "webhook:phone");
    assert_eq!(freezer.owed(), ["freezer-5-2-on mqtt", "freezer-5-2-off mqtt"]);
}

#[test]
fn news_from_a_leader_that_missed_a_change_is_ignored() {
    let mut freezer = Freezer::new(600);
    freezer.trouble(Cause::Above, 5);
    let before = freezer.0.clone();
    freezer.0.apply(Change::Back { value: -18.0, after: 1, at_ms: 6 });
    assert_eq!(freezer.0, before);
}

#[test]
fn removed_alarm_clears_and_ignores_news() {
    let mut freezer = Freezer::new(0);
    freezer.trouble(Cause::Above, 5);
    freezer.0.apply(Change::Remove { by: "me".into(), at_ms: 6 });
    assert_eq!(freezer.owed().len(), 2);
    let before = freezer.0.clone();
    freezer.trouble(Cause::Below, 7);
    assert_eq!(freezer.0, before);
}

#[test]
fn the_oldest_firing_is_evicted_and_its_unsent_notices_are_counted() {
    let mut freezer = Freezer::new(0);
    for at_ms in 0..=FIRINGS_MAX as u64 {
        freezer.trouble(Cause::Above, at_ms);
        freezer.tried("freezer-0-2-on", Fate::Sent);
        freezer.back(at_ms);
    }
    assert_eq!((freezer.0.firings.len(), freezer.0.lost), (FIRINGS_MAX, 1));
}

#[test]
fn full_record_is_within_the_value_size_limit() {
    let long = |n: usize| n.to_string().repeat(64);
    let receivers = (1..=5).map(|n| format!("webhook:{}", long(n))).collect();
    let mut freezer = Freezer(SeriesAlarm::new(Rule { name: long(9), receivers, ..rule(0) }));
    for at_ms in 0..=FIRINGS_MAX as u64 {
        freezer.trouble(Cause::Silent, at_ms);
        freezer.back(at_ms);
    }
    for notice in freezer.0.firings.iter_mut().flat_map(Firing::notices_mut) {
        for delivery in &mut notice.deliveries {
            delivery.reason = Some("€".repeat(REASON_CHARS_MAX));
        }
    }
    let details = freezer.0.details(|_| true);
    assert_eq!((details.history.len(), details.lost), (2 * FIRINGS_MAX, 2));
    assert!(encode(&freezer.0).unwrap().len() < VALUE_BYTES_MAX);
}
