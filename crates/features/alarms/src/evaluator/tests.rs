//! Tests the evaluator with hours of synthetic readings at five-second intervals.

use super::*;
use crate::tests::rule;
use althing_readings::QualityShown;
use std::collections::BTreeSet;

const SECOND_MS: u64 = 1_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const INTERVAL_MS: u64 = 5 * SECOND_MS;

/// An evaluator with its alarm.
struct Watch {
    evaluator: RuleEvaluator,
    alarm: SeriesAlarm,
    now_ms: u64,
    /// Time in seconds and cause of each recorded violation or recovery.
    sent: Vec<(u64, Option<Cause>)>,
    /// The ids of all firings, including those that the alarm has evicted.
    firings: BTreeSet<String>,
}

fn value(value: f64) -> Reading {
    Reading {
        series: "a/b/c".into(),
        node: "a".into(),
        plugin: "b".into(),
        name: "c".into(),
        value: Some(value),
        unit: "°C".into(),
        quality: QualityShown::Good,
        reason: None,
        time_us: 0,
        interval_us: INTERVAL_MS * 1_000,
        simulated: false,
        stale: false,
        offline: false,
        undated: false,
    }
}

fn bad() -> Reading {
    Reading {
        value: None,
        quality: QualityShown::Bad,
        reason: Some("no\nanswer".into()),
        ..value(0.0)
    }
}

fn stale() -> Reading {
    Reading { stale: true, ..value(20.0) }
}

impl Watch {
    fn new(rule: Rule) -> Self {
        let evaluator = RuleEvaluator::default();
        Self {
            evaluator,
            alarm: SeriesAlarm::new(rule),
            now_ms: 0,
            sent: Vec::new(),
            firings: BTreeSet::new(),
        }
    }

    /// Feeds `reading` to the evaluator for `for_ms`.
    fn gives(&mut self, mut reading: Reading, for_ms: u64) -> &mut Self {
        for _ in 0..for_ms / INTERVAL_MS {
            reading.time_us = if reading.stale { 0 } else { self.now_ms * 1_000 };
            let now = Now { watched_ms: self.now_ms, log_ms: self.now_ms };
            if let Some(change) = self.evaluator.evaluate(&self.alarm, Some(&reading), now) {
                self.take(change);
            }
            self.now_ms += INTERVAL_MS;
        }
        self
    }

    fn take(&mut self, change: Change) {
        let second = self.now_ms / SECOND_MS;
        match &change {
            Change::Trouble { trouble, .. } => self.sent.push((second, Some(trouble.cause))),
            Change::Back { .. } => self.sent.push((second, None)),
            _ => {}
        }
        self.alarm.apply(change);
        self.firings.extend(self.alarm.on().map(|firing| firing.id.clone()));
    }

    fn reason(&self) -> Option<&str> {
        self.alarm.on()?.trouble.reason.as_deref()
    }
}

#[test]
fn only_changes_are_sent_and_a_value_at_the_limit_does_not_trigger() {
    let mut watch = Watch::new(rule(0));
    watch.gives(value(-15.0), MINUTE_MS).gives(value(-14.9), HOUR_MS).gives(value(-18.0), HOUR_MS);
    assert_eq!(watch.sent, [(60, Some(Cause::Above)), (3_720, None)]);
    watch.gives(value(-31.0), MINUTE_MS);
    assert_eq!(watch.sent[2..], [(7_260, Some(Cause::Below))]);
}

#[test]
fn a_day_of_flapping_floods_neither_history_nor_receiver() {
    for for_ms in [0, 10 * SECOND_MS, 10 * MINUTE_MS] {
        for half_ms in [INTERVAL_MS, 65 * SECOND_MS, 3 * MINUTE_MS, 11 * MINUTE_MS] {
            let mut watch = Watch::new(rule(for_ms));
            while watch.now_ms < 24 * HOUR_MS {
                watch.gives(value(-14.9), half_ms).gives(value(-15.1), half_ms);
            }
            let sent = watch.sent.len();
            let firings = watch.firings.len();
            assert!(
                sent <= 288 && firings <= 24,
                "{for_ms}, {half_ms}: {sent} messages, {firings} firings"
            );
        }
    }
}

#[test]
fn debouncing_does_not_delay_firing() {
    let mut watch = Watch::new(rule(10 * MINUTE_MS));
    watch.gives(value(0.0), MINUTE_MS).gives(value(-18.0), MINUTE_MS).gives(value(0.0), HOUR_MS);
    assert_eq!(watch.sent, [(0, Some(Cause::Above)), (60, None), (420, Some(Cause::Above))]);
    assert_eq!(watch.alarm.firings[0].on.at_ms, 12 * MINUTE_MS);
}

#[test]
fn sensors_get_a_grace_period_after_a_power_cut() {
    let mut watch = Watch::new(rule(0));
    watch.gives(stale(), MINUTE_MS).gives(bad(), MINUTE_MS).gives(value(-18.0), HOUR_MS);
    assert_eq!(watch.sent, []);
    let mut watch = Watch::new(rule(0));
    assert_eq!(watch.gives(stale(), HOUR_MS).sent, [(125, Some(Cause::Silent))]);
    let mut watch = Watch::new(rule(0));
    watch.gives(Reading { interval_us: HOUR_MS * 1_000, ..stale() }, 2 * HOUR_MS);
    assert_eq!(watch.sent, [(3_720, Some(Cause::Silent))]);
}

#[test]
fn only_repeated_failed_reads_count_as_silence() {
    let mut watch = Watch::new(rule(0));
    watch
        .gives(value(-18.0), 10 * SECOND_MS)
        .gives(bad(), INTERVAL_MS)
        .gives(value(-18.0), INTERVAL_MS);
    assert_eq!(watch.gives(bad(), MINUTE_MS).sent, [(30, Some(Cause::Silent))]);
    assert_eq!(watch.reason(), Some("no\u{fffd}answer"));
}

#[test]
fn missing_readings_are_ignored_unless_silent_is_set() {
    let mut rule = rule(0);
    rule.condition.silent = false;
    let mut watch = Watch::new(rule);
    watch.gives(stale(), HOUR_MS).gives(value(0.0), MINUTE_MS).gives(bad(), HOUR_MS);
    assert_eq!(watch.sent, [(3_600, Some(Cause::Above))]);
}

#[test]
fn changed_unit_is_converted_or_triggers_the_alarm() {
    let mut rule = rule(0);
    rule.condition.silent = false;
    let mut watch = Watch::new(rule);
    assert_eq!(watch.gives(Reading { unit: "°F".into(), ..value(0.0) }, HOUR_MS).sent, []);
    watch.gives(Reading { unit: "%".into(), ..value(-18.0) }, MINUTE_MS);
    assert!(watch.reason().is_some_and(|reason| reason.contains("its unit is \"%\" now")));
}
