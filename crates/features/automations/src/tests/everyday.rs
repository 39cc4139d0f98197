//! Tests weekdays, solar times, multi-series triggers and fail-safe behaviour.

use super::deciding::{OFF, ON, dry, plays, second, step};
use crate::automation::Switch;
use crate::decision::{LastActions, Situation};
use crate::device::{Device, Ground, Position, SafeState};
use crate::evidence::{Sample, Samples};
use crate::wiring::Wiring;
use althing_alarms::series::Observation::{Silent, Unknown, Value};
use serde_json::json;

/// Runs steps of (UTC time, expected action).
#[track_caller]
fn keeps_time(fields: serde_json::Value, steps: &[(&str, Option<bool>)]) {
    let steps: Vec<_> =
        steps.iter().map(|(time, action)| (second(time), Value(70.0), *action)).collect();
    plays(&mut dry(fields), &steps);
}

#[test]
fn a_window_belongs_to_the_day_on_which_it_starts() {
    // 2 January 2026 is a Friday, and Berlin is an hour ahead.
    let night = json!({"when": {"kind": "time", "at": "22:00", "until": "06:00"}, "days": ["fri"]});
    let steps = [
        ("2026-01-02T03:00", None),
        ("2026-01-02T21:00", ON),
        ("2026-01-03T04:59", None),
        ("2026-01-03T05:00", OFF),
        ("2026-01-03T22:00", None),
    ];
    keeps_time(night, &steps);
    let alarm =
        json!({"when": {"kind": "time", "at": "06:30"}, "off": null, "days": ["mon", "fri"]});
    keeps_time(
        alarm,
        &[
            ("2026-01-02T05:29", None),
            ("2026-01-02T05:30", ON),
            ("2026-01-04T06:00", None),
            ("2026-01-05T05:30", ON),
        ],
    );
    keeps_time(
        json!({"days": ["sun"]}),
        &[("2026-01-03T22:59", None), ("2026-01-03T23:00", ON), ("2026-01-04T23:00", OFF)],
    );
}

#[test]
fn solar_windows_track_the_sun_and_may_be_empty() {
    let rule = |at, until, latitude| json!({"when": {"kind": "time", "at": at, "until": until}, "place": {"latitude": latitude, "longitude": 13.4}});
    // In Berlin, the sun sets at about 21:33 on the longest day, and rises at about 08:15 on the shortest.
    keeps_time(
        rule("sunset-30m", "23:00", 52.5),
        &[("2026-06-21T18:58", None), ("2026-06-21T19:08", ON), ("2026-06-21T21:00", OFF)],
    );
    keeps_time(
        rule("06:30", "sunrise", 52.5),
        &[("2026-06-21T05:00", None), ("2026-12-21T07:10", ON), ("2026-12-21T07:20", OFF)],
    );
    keeps_time(
        rule("sunset", "sunrise", 70.0),
        &[("2026-06-21T23:00", None), ("2026-12-21T11:00", ON)],
    );
}

#[test]
fn a_light_stays_on_after_the_last_motion() {
    let [motion, calm] = [Value(70.0), Value(0.0)];
    let steps = [
        (1, motion, ON),
        (2, calm, None),
        (50, motion, None),
        (60, calm, None),
        (119, calm, None),
        (120, calm, OFF),
    ];
    plays(&mut dry(json!({"stay_seconds": 60})), &steps);
}

#[test]
fn crossing_rule_fires_only_after_the_limit_is_crossed() {
    let when = json!({"kind": "limit", "series": "a/b/c", "below": 5, "release": 100});
    let steps = [
        (1, Value(1.0), None),
        (2, Value(9.0), None),
        (3, Value(1.0), None),
        (4, Value(900.0), None),
        (5, Value(1.0), ON),
    ];
    plays(&mut dry(json!({"when": when, "off": null, "crossing": true})), &steps);
}

#[test]
fn any_of_needs_one_series_and_all_of_needs_each() {
    let [high, low] = [Value(70.0), Value(50.0)];
    let any =
        [([Unknown, high], ON), ([low, Unknown], None), ([high, Silent], None), ([low, low], OFF)];
    let all =
        [([Unknown, high], None), ([high, low], None), ([high, high], ON), ([low, high], OFF)];
    for (is_all, steps) in [(false, any), (true, all)] {
        let mut automation = dry(json!({"also_series": ["a/b/d"], "all": is_all}));
        for (values, expected) in steps {
            let samples =
                Samples { trigger: values.map(Sample::from).into(), condition: Vec::new() };
            assert_eq!(
                step(&mut automation, samples, &LastActions::new(), 1),
                expected,
                "{values:?}"
            );
        }
    }
}

#[test]
fn recovery_drops_a_queued_raw_message_but_no_other_action() {
    for (operation, is_dropped) in
        [("action:mqtt.publish.v1", true), ("action:alarm.notify.v1", false)]
    {
        let when = json!({"kind": "change", "series": "a/b/c"});
        let on = json!({"operation": operation, "input": {}});
        let mut automation = dry(json!({"when": when, "on": on, "off": null}));
        automation.state.last_switch = Some(Switch { at_ms: 1, turns_on: true, round: 0 });
        automation.state.is_pending = true;
        automation.recover(&Wiring::default(), 2);
        assert_eq!(automation.state.done.contains(&0), is_dropped, "{operation}");
    }
}

/// Checks every four-poll sequence against each formulation of a rule whose device is safe when off.
#[test]
fn only_a_fresh_value_takes_a_device_out_of_its_safe_state() {
    let send = |payload| json!({"operation": "action:mqtt.publish.v1", "input": {"topic": "set", "payload": payload}});
    let plug = json!({"topic": "t", "unit": "", "interval_s": 60, "command": {"topic": "set", "on": "ON", "off": "OFF"}});
    let wiring = Wiring {
        inputs: serde_json::from_value(json!({"p/p": plug})).unwrap(),
        devices: [("p/p".to_owned(), Device::new(SafeState::Off))].into(),
        ..Wiring::default()
    };
    let [harmless, dangerous] = [Value(50.0), Value(70.0)];
    let undated = |observation| Sample { observation, is_undated: true };
    let samples =
        [harmless.into(), dangerous.into(), undated(harmless), undated(dangerous), Silent.into()];
    let below = json!({"kind": "limit", "series": "a/b/c", "below": 60});
    let wordings = [
        json!({"on": send("OFF"), "off": send("ON")}),
        json!({"when": below, "on": send("ON"), "off": send("OFF")}),
    ];
    for (wording, silent) in
        wordings.iter().flat_map(|it| ["keep", "on", "off"].map(|silent| (it, silent)))
    {
        for (sequence, recovers) in
            (0..samples.len().pow(4)).flat_map(|it| [(it, false), (it, true)])
        {
            let mut automation = dry(super::with(wording.clone(), json!({"silent": silent})));
            wiring.connect(&mut automation);
            let mut may_be_on = false;
            for poll in 0..4 {
                if recovers && poll == 2 {
                    automation.recover(&wiring, 2_000);
                    may_be_on = false;
                }
                let sample = samples[sequence / samples.len().pow(poll) % samples.len()];
                may_be_on = sample.observation == harmless && (may_be_on || !sample.is_undated);
                let is_safe_when_on = wiring.is_safe_when_on(&automation);
                let situation = Situation {
                    last_actions: &LastActions::new(),
                    is_safe_when_on,
                    now_ms: u64::from(poll) * 1_000,
                };
                automation
                    .evaluate(&Samples { trigger: vec![sample], condition: Vec::new() }, situation);
                let demand = wiring
                    .demand(&automation, false, "p/p", 0)
                    .filter(|it| !matches!(it.ground, Ground::Waiting | Ground::Unverified));
                let position = demand.map(|demand| demand.position);
                assert_eq!(
                    position == Some(Position::On),
                    may_be_on,
                    "{wording} {silent} {sequence} {recovers} {poll}"
                );
                assert!(position.is_some() || sample.observation == harmless);
            }
        }
    }
}
