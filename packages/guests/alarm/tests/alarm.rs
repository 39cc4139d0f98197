//! Tests when an alarm fires, and which notices it queues.
#![allow(clippy::unwrap_used, missing_docs)]

use alarm::{Alarm, FIRINGS_MAX, State};
use althing_sdk::{
    serde_json::{Value, from_value, json},
    testing::Stage,
};

const ID: &str = "freezer";

struct Freezer(Stage);

impl Freezer {
    fn new(for_ms: u64) -> Self {
        let mut freezer = Self(Stage::new());
        freezer.0.spawn::<Alarm>(ID).unwrap();
        freezer.set(-15, for_ms, "mqtt");
        freezer
    }

    fn send(&mut self, message: Value) {
        self.0.send(ID, message).unwrap();
    }

    fn state(&self) -> State {
        from_value(self.0.state(ID)).unwrap()
    }

    fn set(&mut self, above: i32, for_ms: u64, receiver: &str) {
        let condition = json!({"series": "a/b/c", "unit": "°C", "above": above, "silent": true});
        let rule = json!({"name": ID, "condition": condition, "for_ms": for_ms, "calm_ms": 1,
            "receivers": [receiver], "by": "me"});
        self.send(json!({"set": {"rule": rule, "at_ms": 0}}));
    }

    fn trouble(&mut self, cause: &str, at_ms: u64) {
        let trouble = json!({"cause": cause, "since_ms": at_ms});
        let after = self.state().changes;
        self.send(json!({"trouble": {"trouble": trouble, "after": after, "at_ms": at_ms}}));
    }

    fn back(&mut self, at_ms: u64) {
        let after = self.state().changes;
        self.send(json!({"back": {"value": -18, "after": after, "at_ms": at_ms}}));
    }

    fn due(&mut self, at_ms: u64) {
        self.send(json!({"due": {"at_ms": at_ms}}));
    }

    fn tried(&mut self, id: &str, fate: &str) {
        self.send(json!({"tried": {"id": id, "delivery": {"to": "mqtt", "fate": fate}}}));
    }

    fn owed(&self) -> Vec<String> {
        let state = self.state();
        let notices = state.firings.iter().flat_map(|firing| firing.notices());
        notices.flat_map(|it| it.owed().map(|owed| format!("{} {}", it.id, owed.to))).collect()
    }
}

#[test]
fn alarm_fires_after_the_delay_and_ignores_stale_timers() {
    let mut freezer = Freezer::new(600);
    freezer.trouble("above", 0);
    freezer.back(100);
    freezer.trouble("above", 200);
    freezer.due(600);
    assert!(freezer.owed().is_empty());
    freezer.due(800);
    freezer.due(800);
    assert_eq!(freezer.owed(), ["freezer-800-4-on mqtt"]);
}

#[test]
fn a_sent_notice_stays_sent() {
    let mut freezer = Freezer::new(0);
    freezer.trouble("above", 5);
    freezer.back(9);
    for fate in ["owed", "sent", "owed"] {
        freezer.tried("freezer-5-2-on", fate);
    }
    freezer.tried("unknown", "sent");
    assert_eq!(freezer.owed(), ["freezer-5-2-off mqtt"]);
}

#[test]
fn changed_cause_keeps_the_delay_running_and_supersedes_an_active_firing() {
    let mut freezer = Freezer::new(600);
    freezer.trouble("above", 0);
    freezer.trouble("silent", 500);
    freezer.due(600);
    freezer.trouble("silent", 700);
    assert_eq!(freezer.owed().len(), 1);
    freezer.trouble("above", 900);
    let expected = ["freezer-600-3-on mqtt", "freezer-600-3-off mqtt", "freezer-900-5-on mqtt"];
    assert_eq!(freezer.owed(), expected);
}

#[test]
fn a_new_rule_ends_a_firing_only_if_the_condition_differs_and_notifies_the_old_receiver() {
    let mut freezer = Freezer::new(0);
    freezer.trouble("above", 5);
    freezer.set(-15, 60, "webhook:phone");
    assert!(freezer.state().on().is_some());
    freezer.set(-10, 60, "webhook:phone");
    assert_eq!(freezer.owed(), ["freezer-5-2-on mqtt", "freezer-5-2-off mqtt"]);
}

#[test]
fn removed_alarm_clears_and_rejects_updates() {
    let mut freezer = Freezer::new(0);
    freezer.trouble("above", 5);
    freezer.send(json!({"remove": {"by": "me", "at_ms": 6}}));
    assert_eq!(freezer.owed().len(), 2);
    let back = json!({"back": {"value": 1, "after": 2, "at_ms": 7}});
    assert!(freezer.0.send(ID, back).unwrap_err().contains("has no rule"));
}

#[test]
fn the_oldest_firing_is_evicted_and_its_unsent_notices_are_counted() {
    let mut freezer = Freezer::new(0);
    for at_ms in 0..=FIRINGS_MAX as u64 {
        freezer.trouble("above", at_ms);
        freezer.tried("freezer-0-2-on", "sent");
        freezer.back(at_ms);
    }
    let state = freezer.state();
    assert_eq!((state.firings.len(), state.lost), (FIRINGS_MAX, 1));
}
