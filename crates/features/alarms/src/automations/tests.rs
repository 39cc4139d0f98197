//! The judging, without a realm.
#![allow(clippy::unwrap_used)]

use super::record::{HISTORY_MAX, Record, Sight, State};
use crate::evaluator::Seen::{self, Silent, Unsure, Value};
use serde_json::json;
use std::collections::BTreeMap;

const BERLIN: &str = "CET-1CEST,M3.5.0,M10.5.0/3";

/// On above 65 %, and off below 55 %, unless `fields` say otherwise.
fn dry(fields: serde_json::Value) -> Record {
    let action = json!({"operation": "action:plug.set.v1", "input": {}});
    let when = json!({"kind": "limit", "series": "a/b/c", "above": 65, "release": 55});
    let mut rule = json!({"name": "dry", "when": when, "on": action, "off": action});
    rule.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    Record {
        rule: serde_json::from_value(rule).unwrap(),
        author: String::new(),
        by: "me".into(),
        zone: BERLIN.into(),
        units: ["%".into(), "°C".into()],
        paths: Vec::new(),
        is_paused: false,
        state: State::default(),
    }
}

fn second(utc: &str) -> u64 {
    let time = humantime::parse_rfc3339(&format!("{utc}:00Z")).unwrap();
    time.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs()
}

/// Gives the new action, and confirms it. The record passes through JSON, as it does to a new leader.
fn judge(record: &mut Record, sight: Sight<'_>, second: u64) -> Option<bool> {
    *record = serde_json::from_value(json!(record)).unwrap();
    record.look(sight, second * 1_000);
    let switching = record.state.newest.filter(|_| record.state.is_owed)?;
    record.state.tried(switching, true, 0);
    Some(switching.is_on)
}

/// Each step is a time, a sight, and the action that must follow.
#[track_caller]
fn plays(record: &mut Record, steps: &[(u64, Seen, Option<bool>)]) {
    for (second, seen, action) in steps {
        let sight = Sight { seen: [*seen, Unsure], acted_ms: &BTreeMap::new() };
        assert_eq!(judge(record, sight, *second), *action, "at {second}: {}", record.state.why);
    }
}

const ON: Option<bool> = Some(true);
const OFF: Option<bool> = Some(false);

#[test]
fn between_limit_and_release_the_state_and_the_record_stay() {
    let mut record = dry(json!({}));
    plays(&mut record, &[(1, Value(65.0), None), (2, Value(66.0), ON), (3, Value(60.0), None)]);
    let quiet = record.clone();
    plays(&mut record, &[(4, Value(70.0), None), (5, Value(55.0), None)]);
    assert_eq!(record, quiet);
    plays(&mut record, &[(6, Value(54.0), OFF), (7, Value(60.0), None)]);
    assert_eq!(
        record.state.history[0].text,
        "Switched on, because a/b/c is above 65 % (now 66 %)."
    );

    let mut door = dry(json!({"when": {"kind": "limit", "series": "a/b/c", "above": 0}}));
    plays(&mut door, &[(1, Value(1.0), ON), (2, Value(0.0), OFF)]);
}

#[test]
fn a_wait_begins_anew_after_a_dip_and_the_history_says_why() {
    let (mut record, wet) = (dry(json!({"for_seconds": 300})), Value(70.0));
    plays(&mut record, &[(1, wet, None), (200, Value(60.0), None), (210, wet, None)]);
    assert_eq!(record.state.why, "a/b/c is above 65 %, but not yet for 5m");
    assert_eq!(record.state.history[1].text, "Did not switch, because a/b/c is not above 65 %.");
    plays(&mut record, &[(509, wet, None), (510, wet, ON), (511, Value(50.0), OFF)]);
}

#[test]
fn the_gap_delays_a_switching_and_loses_no_change() {
    let (wet, arid) = (Value(70.0), Value(50.0));
    let steps = [(1, wet, ON), (2, arid, None), (60, arid, None), (61, arid, OFF)];
    plays(&mut dry(json!({"gap_seconds": 60})), &steps);
    let when = json!({"kind": "change", "series": "a/b/c"});
    let mut bell = dry(json!({"when": when, "off": null, "gap_seconds": 60}));
    plays(&mut bell, &[(1, arid, None), (2, wet, ON), (3, arid, None), (4, wet, None)]);
    plays(&mut bell, &[(62, wet, ON), (200, wet, None)]);
}

#[test]
fn silence_does_what_the_rule_says() {
    let (wet, arid) = (Value(70.0), Value(50.0));
    plays(&mut dry(json!({})), &[(1, wet, ON), (2, Unsure, None), (3, Silent, OFF)]);
    plays(&mut dry(json!({"silent": "keep"})), &[(1, wet, ON), (2, Silent, None), (3, arid, OFF)]);
    let mut record = dry(json!({"silent": "on", "for_seconds": 9}));
    plays(&mut record, &[(1, Silent, ON), (2, arid, OFF)]);
}

#[test]
fn another_series_holds_the_automation_off() {
    let mut record = dry(json!({"only_if": {"series": "a/b/t", "above": 10}}));
    for (other, action) in [(Value(5.0), None), (Value(12.0), ON), (Unsure, None), (Silent, OFF)] {
        let sight = Sight { seen: [Value(70.0), other], acted_ms: &BTreeMap::new() };
        assert_eq!(judge(&mut record, sight, 1), action, "{other:?}");
    }
    assert!(record.state.history[0].text.ends_with("but a/b/t is not above 10 °C."));
}

#[test]
fn a_window_spans_midnight_and_the_start_of_summer_time() {
    let mut record = dry(json!({"only_between": {"from": "22:00", "to": "06:00"}}));
    let steps = [
        ("2026-03-28T20:59", None),
        ("2026-03-28T21:00", ON),
        ("2026-03-29T03:59", None),
        ("2026-03-29T04:00", OFF),
        ("2026-03-29T20:00", ON),
    ];
    plays(&mut record, &steps.map(|(time, action)| (second(time), Value(70.0), action)));
}

#[test]
fn a_time_that_the_clock_repeats_comes_once_and_missed_days_come_as_one() {
    let mut record = dry(json!({"when": {"kind": "time", "at": "02:30"}, "off": null}));
    let steps = [
        ("2026-10-25T00:00", None),
        ("2026-10-25T00:30", ON),
        ("2026-10-25T01:30", None),
        ("2026-10-29T12:00", ON),
        ("2026-10-29T12:01", None),
    ];
    plays(&mut record, &steps.map(|(time, action)| (second(time), Unsure, action)));
}

#[test]
fn a_missed_time_is_made_up_only_while_it_is_the_newest_state() {
    let mut record = dry(json!({"when": {"kind": "time", "at": "18:00", "until": "22:00"}}));
    let steps = [("2026-01-01T12:00", None), ("2026-01-01T22:00", None), ("2026-01-02T19:00", ON)];
    plays(&mut record, &steps.map(|(time, action)| (second(time), Unsure, action)));
}

#[test]
fn an_old_switching_that_lands_late_makes_the_newest_owed_again() {
    let mut record = dry(json!({}));
    let [old, new] = [70.0, 50.0].map(|value| {
        record.look(Sight { seen: [Value(value), Unsure], acted_ms: &BTreeMap::new() }, 1_000);
        record.state.newest.unwrap()
    });
    assert!(old.at_ms < new.at_ms && record.state.history[2].text.contains("replaces"));
    // The try of the new switching was under way, so the old one may have overtaken it.
    record.state.tried(old, true, 0);
    record.state.tried(new, true, 0);
    assert!(record.state.is_owed);
    record.state.tried(record.state.newest.unwrap(), true, 0);
    assert!(!record.state.is_owed);
    record.state.tried(old, false, 0);
    assert!(record.state.is_owed);
}

#[test]
fn the_history_is_bounded_and_waits_push_out_no_switching() {
    let mut record = dry(json!({"for_seconds": 5}));
    plays(&mut record, &[(1, Value(70.0), None), (6, Value(70.0), ON), (7, Value(50.0), OFF)]);
    (10..200).for_each(|at| plays(&mut record, &[(at, Value(64.5 + (at % 2) as f64), None)]));
    assert_eq!(record.state.history[0].kind, "on");
    (0..200).for_each(|at| record.state.note("on", String::new(), at));
    assert_eq!(record.state.history.len(), HISTORY_MAX);
}

#[test]
fn a_rule_reads_as_a_sentence() {
    let send = |payload| json!({"operation": "action:mqtt.publish.v1", "input": {"topic": "p", "payload": payload}});
    let record = dry(json!({"for_seconds": 300, "on": send("ON"), "off": send("O\nFF")}));
    let sentence = "When a/b/c is above 65 % for 5m, send \"ON\" to \"p\"; below 55 %, send \"O\u{fffd}FF\" to \"p\". If the sensor is silent, switch off.";
    assert_eq!(record.shown().sentence, sentence);
}

#[test]
fn a_command_for_a_board_reads_as_words() {
    for (device, mut input, words) in [
        ("led", json!({"index": 3, "colour": "ff8000"}), r#"set LED 3 of "pi" to ff8000"#),
        ("led", json!({"index": 3, "colour": null}), r#"set LED 3 of "pi" to auto"#),
        ("fan", json!({"speed": 0.6}), r#"set the fan of "pi" to 60 %"#),
        ("fan", json!({}), r#"set the fan of "pi" to auto"#),
        ("beep", json!({}), r#"beep at "pi""#),
    ] {
        input["node"] = json!("pi");
        let on = json!({"operation": format!("action:command.{device}.v1"), "input": input});
        let sentence = dry(json!({"on": on, "off": null})).shown().sentence;
        assert_eq!(sentence, format!("When a/b/c is above 65 %, {words}."));
    }
}

/// One automation acts above 65 and one below, for ten minutes. `value` gets the second, and the last value that an action set.
fn two_rules(value: impl Fn(u64, f64) -> f64) -> [Record; 2] {
    let rule = |name: &str, side: &str| {
        dry(
            json!({"name": name, "off": null, "when": {"kind": "limit", "series": "a/b/c", side: 65}}),
        )
    };
    let (mut records, mut set) = ([rule("down", "above"), rule("up", "below")], 70.0);
    for second in 1..600 {
        let acted = |it: &Record| Some((it.rule.name.clone(), it.state.newest?.at_ms));
        let acted_ms = BTreeMap::from_iter(records.iter().filter_map(acted));
        let seen = [Value(value(second, set)), Unsure];
        for (record, effect) in records.iter_mut().zip([60.0, 70.0]) {
            if judge(record, Sight { seen, acted_ms: &acted_ms }, second).is_some() {
                set = effect;
            }
        }
    }
    records
}

#[test]
fn two_that_set_each_other_off_are_stopped_and_a_fluttering_sensor_is_not() {
    let stopped = two_rules(|_, set| set).into_iter().find(|it| it.state.is_stopped).unwrap();
    assert!(stopped.state.partners.len() == 1 && stopped.state.partners[0] != stopped.rule.name);
    assert!(stopped.need().unwrap().title.ends_with("is stopped"));
    for period in [1, 2, 4, 5] {
        let flutter = two_rules(|second, _| if second / period % 2 == 0 { 70.0 } else { 60.0 });
        assert!(flutter.iter().all(Record::runs), "{period}");
    }
}

#[test]
fn a_trial_judges_between_two_values_too() {
    let past = BTreeMap::from([(60_000, Value(70.0)), (900_000, Silent)]);
    let record = dry(json!({"for_seconds": 300}));
    let trial = super::trial::replay(record, &[past, BTreeMap::new()], 0, 3_600_000);
    let events = Vec::from_iter(trial.events.iter().map(|it| (it.time_ms, it.kind.as_str())));
    assert_eq!(events, [(360_000, "on"), (900_000, "off")]);
}

#[test]
fn a_silent_sensor_gives_no_all_clear() {
    let notice =
        json!({"operation": "action:alarm.notify.v1", "input": {"text": "dry", "mqtt": true}});
    let steps = [(1, Value(70.0), ON), (2, Silent, None), (3, Value(50.0), OFF)];
    plays(&mut dry(json!({"off": notice})), &steps);
}
