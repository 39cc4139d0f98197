//! Unit tests for the decision logic.

use crate::automation::{Attempt, Author, Automation, State, Units};
use crate::decision::{LastActions, Situation};
use crate::evidence::Samples;
use crate::history::{EVENTS_MAX, EventKind};
use crate::problems::Fault;
use crate::rule::Inputs;
use crate::watch::last_actions;
use crate::wiring::House;
use althing_alarms::series::Observation::{self, Pressed, Released, Silent, Unknown, Value};
use serde_json::json;
use std::collections::BTreeMap;

const BERLIN: &str = "CET-1CEST,M3.5.0,M10.5.0/3";

/// Builds a rule that turns on above 65 % and off below 55 %, with overrides from `fields`.
pub(super) fn dry(fields: serde_json::Value) -> Automation {
    let action = json!({"operation": "action:plug.set.v1", "input": {}});
    let when = json!({"kind": "limit", "series": "a/b/c", "above": 65, "release": 55});
    let mut rule = json!({"name": "dry", "when": when, "on": action, "off": action});
    rule.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    Automation {
        rule: serde_json::from_value(rule).unwrap(),
        author: Author { key: String::new(), name: "me".into() },
        zone: BERLIN.into(),
        units: Units([("a/b/c".into(), "%".into()), ("a/b/t".into(), "°C".into())].into()),
        switches: BTreeMap::new(),
        patterns: Vec::new(),
        granted_paths: Vec::new(),
        is_paused: false,
        state: State::default(),
    }
}

pub(super) fn second(utc: &str) -> u64 {
    let time = humantime::parse_rfc3339(&format!("{utc}:00Z")).unwrap();
    time.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs()
}

/// The inputs of a rule without a condition.
fn only(trigger: Observation) -> Samples {
    Inputs { trigger: vec![trigger.into()], condition: Vec::new() }
}

/// Evaluates once, then confirms and returns any new action. Round-trips the automation through JSON to simulate
/// failover.
pub(super) fn step(
    automation: &mut Automation,
    inputs: Samples,
    last_actions: &LastActions,
    second: u64,
) -> Option<bool> {
    *automation = serde_json::from_value(json!(automation)).unwrap();
    automation.evaluate(
        &inputs,
        Situation { last_actions, is_safe_when_on: None, now_ms: second * 1_000 },
    );
    let switch = automation.state.pending_switch()?;
    automation.state.record_attempt(switch, Attempt::Succeeded, 0);
    Some(switch.turns_on)
}

/// Runs steps of (time, observation, expected action).
#[track_caller]
pub(super) fn plays(automation: &mut Automation, steps: &[(u64, Observation, Option<bool>)]) {
    for (second, trigger, expected) in steps {
        let action = step(automation, only(*trigger), &LastActions::new(), *second);
        assert_eq!(action, *expected, "at {second}: {}", automation.state.explanation);
    }
}

pub(super) const ON: Option<bool> = Some(true);
pub(super) const OFF: Option<bool> = Some(false);

#[test]
fn hysteresis_band_leaves_state_and_record_unchanged() {
    let mut automation = dry(json!({}));
    plays(&mut automation, &[(1, Value(65.0), None), (2, Value(66.0), ON), (3, Value(60.0), None)]);
    let quiet = automation.clone();
    plays(&mut automation, &[(4, Value(70.0), None), (5, Value(55.0), None)]);
    assert_eq!(automation, quiet);
    plays(&mut automation, &[(6, Value(54.0), OFF), (7, Value(60.0), None)]);
    assert_eq!(
        automation.state.history.events[0].text,
        "Switched on, because a/b/c is above 65 % (now 66 %)."
    );

    let mut door = dry(json!({"when": {"kind": "limit", "series": "a/b/c", "above": 0}}));
    plays(&mut door, &[(1, Value(1.0), ON), (2, Value(0.0), OFF)]);
}

#[test]
fn dip_restarts_the_delay_and_is_logged() {
    let mut automation = dry(json!({"for_seconds": 300}));
    let wet = Value(70.0);
    plays(&mut automation, &[(1, wet, None), (200, Value(60.0), None), (210, wet, None)]);
    assert_eq!(automation.state.explanation, "a/b/c is above 65 %, but not yet for 5m");
    assert_eq!(
        automation.state.history.events[1].text,
        "Did not switch, because a/b/c is not above 65 %."
    );
    plays(&mut automation, &[(509, wet, None), (510, wet, ON), (511, Value(50.0), OFF)]);
}

#[test]
fn minimum_gap_defers_transitions_without_dropping_them() {
    let wet = Value(70.0);
    let arid = Value(50.0);
    let steps = [(1, wet, ON), (2, arid, None), (60, arid, None), (61, arid, OFF)];
    plays(&mut dry(json!({"gap_seconds": 60})), &steps);
    let when = json!({"kind": "change", "series": "a/b/c"});
    let mut bell = dry(json!({"when": when, "off": null, "gap_seconds": 60}));
    plays(&mut bell, &[(1, arid, None), (2, wet, ON), (3, arid, None), (4, wet, None)]);
    plays(&mut bell, &[(62, wet, ON), (200, wet, None)]);
}

#[test]
fn silent_sensor_applies_the_configured_fallback() {
    let wet = Value(70.0);
    let arid = Value(50.0);
    plays(&mut dry(json!({})), &[(1, wet, ON), (2, Unknown, None), (3, Silent, OFF)]);
    plays(&mut dry(json!({"silent": "keep"})), &[(1, wet, ON), (2, Silent, None), (3, arid, OFF)]);
    let mut automation = dry(json!({"silent": "on", "for_seconds": 9}));
    plays(&mut automation, &[(1, Silent, ON), (2, arid, OFF)]);
}

#[test]
fn unmet_condition_keeps_the_automation_off() {
    let mut automation = dry(json!({"only_if": {"series": "a/b/t", "above": 10}}));
    for (other, action) in [(Value(5.0), None), (Value(12.0), ON), (Unknown, None), (Silent, OFF)] {
        let inputs = Inputs { condition: vec![other.into()], ..only(Value(70.0)) };
        assert_eq!(step(&mut automation, inputs, &LastActions::new(), 1), action, "{other:?}");
    }
    assert!(automation.state.history.events[0].text.ends_with("but a/b/t is not above 10 °C."));
}

#[test]
fn a_window_spans_midnight_and_the_start_of_summer_time() {
    let mut automation = dry(json!({"only_between": {"from": "22:00", "to": "06:00"}}));
    let steps = [
        ("2026-03-28T20:59", None),
        ("2026-03-28T21:00", ON),
        ("2026-03-29T03:59", None),
        ("2026-03-29T04:00", OFF),
        ("2026-03-29T20:00", ON),
    ];
    plays(&mut automation, &steps.map(|(time, action)| (second(time), Value(70.0), action)));
}

#[test]
fn time_trigger_fires_once_for_dst_repeats_and_missed_days() {
    let mut automation = dry(json!({"when": {"kind": "time", "at": "02:30"}, "off": null}));
    let steps = [
        ("2026-10-25T00:00", None),
        ("2026-10-25T00:30", ON),
        ("2026-10-25T01:30", None),
        ("2026-10-29T12:00", ON),
        ("2026-10-29T12:01", None),
    ];
    plays(&mut automation, &steps.map(|(time, action)| (second(time), Unknown, action)));
}

#[test]
fn missed_time_trigger_catches_up_unless_superseded() {
    let mut automation = dry(json!({"when": {"kind": "time", "at": "18:00", "until": "22:00"}}));
    let steps = [("2026-01-01T12:00", None), ("2026-01-01T22:00", None), ("2026-01-02T19:00", ON)];
    plays(&mut automation, &steps.map(|(time, action)| (second(time), Unknown, action)));
}

#[test]
fn late_stale_action_makes_the_latest_pending_again() {
    let mut automation = dry(json!({}));
    let [old, new] = [70.0, 50.0].map(|value| {
        automation.evaluate(
            &only(Value(value)),
            Situation { last_actions: &LastActions::new(), is_safe_when_on: None, now_ms: 1_000 },
        );
        automation.state.last_switch.unwrap()
    });
    assert!(old.at_ms < new.at_ms && automation.state.history.events[2].text.contains("replaces"));
    // The new attempt was in flight, so the old command may have arrived after it.
    automation.state.record_attempt(old, Attempt::Succeeded, 0);
    automation.state.record_attempt(new, Attempt::Succeeded, 0);
    assert!(automation.state.is_pending);
    automation.state.record_attempt(automation.state.last_switch.unwrap(), Attempt::Succeeded, 0);
    assert!(!automation.state.is_pending);
    automation.state.record_attempt(old, Attempt::Failed, 0);
    assert!(automation.state.is_pending);
}

#[test]
fn history_is_bounded_and_held_events_do_not_evict_transitions() {
    let mut automation = dry(json!({"for_seconds": 5}));
    plays(&mut automation, &[(1, Value(70.0), None), (6, Value(70.0), ON), (7, Value(50.0), OFF)]);
    (10..200).for_each(|at| plays(&mut automation, &[(at, Value(64.5 + (at % 2) as f64), None)]));
    assert_eq!(automation.state.history.events[0].kind, EventKind::On);
    (0..200).for_each(|at| automation.state.history.add(EventKind::On, String::new(), at));
    assert_eq!(automation.state.history.events.len(), EVENTS_MAX);
}

#[test]
fn a_rule_reads_as_a_sentence() {
    let send = |payload| json!({"operation": "action:mqtt.publish.v1", "input": {"topic": "p", "payload": payload}});
    let automation = dry(json!({"for_seconds": 300, "on": send("ON"), "off": send("O\nFF")}));
    let sentence = "When a/b/c is above 65 % for 5m, send \"ON\" to \"p\"; below 55 %, send \"O\u{fffd}FF\" to \"p\". If the sensor is silent, send \"O\u{fffd}FF\" to \"p\".";
    assert_eq!(automation.shown(&House::default()).sentence, sentence);
}

#[test]
fn board_commands_have_readable_descriptions() {
    for (device, mut input, words) in [
        ("led", json!({"index": 3, "colour": "ff8000"}), r#"set LED 3 of "pi" to ff8000"#),
        ("led", json!({"index": 3, "colour": null}), r#"set LED 3 of "pi" to auto"#),
        ("fan", json!({"speed": 0.6}), r#"set the fan of "pi" to 60 %"#),
        ("fan", json!({}), r#"set the fan of "pi" to auto"#),
        ("beep", json!({}), r#"beep at "pi""#),
    ] {
        input["node"] = json!("pi");
        let on = json!({"operation": format!("action:command.{device}.v1"), "input": input});
        let sentence = dry(json!({"on": on, "off": null})).shown(&House::default()).sentence;
        assert_eq!(sentence, format!("When a/b/c is above 65 %, {words}."));
    }
}

/// Simulates two rules, above and below 65, for ten minutes. `value` receives the time in seconds and the last value
/// set by an action.
fn two_rules(value: impl Fn(u64, f64) -> f64) -> [Automation; 2] {
    let rule = |name: &str, side: &str| {
        dry(
            json!({"name": name, "off": null, "when": {"kind": "limit", "series": "a/b/c", side: 65}}),
        )
    };
    let mut automations = [rule("down", "above"), rule("up", "below")];
    let mut set = 70.0;
    for second in 1..600 {
        let last_actions = last_actions(&automations);
        let inputs = only(Value(value(second, set)));
        for (automation, effect) in automations.iter_mut().zip([60.0, 70.0]) {
            if step(automation, inputs.clone(), &last_actions, second).is_some() {
                set = effect;
            }
        }
    }
    automations
}

#[test]
fn loop_detection_stops_mutual_triggers_but_not_flapping_sensors() {
    let stopped = two_rules(|_, set| set).into_iter().find(|it| it.state.is_stopped).unwrap();
    assert!(
        stopped.state.memory.echoes.partners.len() == 1
            && stopped.state.memory.echoes.partners[0] != stopped.rule.name
    );
    assert!(stopped.fault(false).unwrap().problem("up", None).title.ends_with("is stopped"));
    for period in [1, 2, 4, 5] {
        let flutter = two_rules(|second, _| if second / period % 2 == 0 { 70.0 } else { 60.0 });
        assert!(flutter.iter().all(Automation::is_active), "{period}");
    }
}

#[test]
fn trial_also_evaluates_between_readings() {
    let past = BTreeMap::from([(60_000, Value(70.0)), (900_000, Silent)]);
    let automation = dry(json!({"for_seconds": 300}));
    let trial = crate::trial::replay(
        automation,
        &Inputs { trigger: vec![past], condition: Vec::new() },
        None,
        0,
        3_600_000,
    );
    let events: Vec<_> = trial.events.iter().map(|it| (it.time_ms, it.kind.as_str())).collect();
    assert_eq!(events, [(360_000, "on"), (900_000, "off")]);
}

#[test]
fn a_silent_sensor_gives_no_all_clear() {
    let notice =
        json!({"operation": "action:alarm.notify.v1", "input": {"text": "dry", "mqtt": true}});
    let steps = [(1, Value(70.0), ON), (2, Silent, None), (3, Value(50.0), OFF)];
    plays(&mut dry(json!({"off": notice})), &steps);
}

#[test]
fn window_skipped_by_dst_still_applies_the_day_before() {
    let window = |at, until| dry(json!({"when": {"kind": "time", "at": at, "until": until}}));
    let at = |time, action| (second(time), Unknown, action);
    let restart = [
        at("2026-03-28T00:59", ON),
        at("2026-03-28T01:00", OFF),
        at("2026-03-28T01:10", ON),
        at("2026-03-29T00:59", None),
        at("2026-03-29T01:00", None),
        at("2026-03-30T00:00", OFF),
    ];
    plays(&mut window("02:10", "02:00"), &restart);
    plays(
        &mut window("02:10", "02:40"),
        &[at("2026-03-28T12:00", None), at("2026-03-29T01:00", None)],
    );
    let repeated_hour =
        [at("2026-10-25T00:10", ON), at("2026-10-25T00:40", OFF), at("2026-10-25T01:20", None)];
    plays(&mut window("02:10", "02:40"), &repeated_hour);
}

#[test]
fn each_press_runs_the_action_and_limits_filter_presses() {
    let mut bell = dry(json!({"when": {"kind": "change", "series": "a/b/c"}, "off": null}));
    plays(
        &mut bell,
        &[(1, Released, None), (2, Pressed(1.0), ON), (3, Pressed(1.0), ON), (4, Released, None)],
    );
    let mut double =
        dry(json!({"when": {"kind": "limit", "series": "a/b/c", "above": 1.5}, "off": null}));
    plays(&mut double, &[(1, Pressed(1.0), None), (2, Pressed(2.0), ON), (3, Released, None)]);
    plays(&mut double, &[(4, Pressed(2.0), ON)]);
}

#[test]
fn a_silent_series_is_a_fault_until_it_has_a_value_again() {
    let mut automation = dry(json!({}));
    for (observed, fault) in
        [(Silent, Some(Fault::Silent)), (Unknown, Some(Fault::Silent)), (Value(1.0), None)]
    {
        plays(&mut automation, &[(1, observed, None)]);
        assert_eq!(automation.fault(false), fault);
    }
}

#[test]
fn device_rule_description_matches_the_form_wording() {
    let send = |payload| json!({"operation": "action:mqtt.publish.v1", "input": {"topic": "v/set", "payload": payload}});
    let state = json!({"topic": "t", "unit": "", "interval_s": 60, "kind": "state"});
    let mut valve = state.clone();
    valve["command"] = json!({"topic": "v/set", "on": "OPEN", "off": "SHUT"});
    let mut house = House::default();
    house.wiring.inputs =
        serde_json::from_value(json!({"cellar/leak": state, "main/valve": valve})).unwrap();
    let when = json!({"kind": "limit", "series": "mqtt-in/cellar/leak", "above": 0.5});
    let mut automation = dry(json!({"when": when, "on": send("SHUT"), "off": null}));
    house.wiring.connect(&mut automation);
    plays(&mut automation, &[(1, Value(1.0), ON)]);
    let shown = automation.shown(&house);
    assert_eq!(shown.sentence, "When mqtt-in/cellar/leak is on, switch mqtt-in/main/valve off.");
    assert_eq!(shown.history[0].text, "Switched on, because mqtt-in/cellar/leak is on.");
}
