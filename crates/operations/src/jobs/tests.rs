use super::*;
use crate::Registry;
use althing_protocol::{Kind, Result, jobs, v1};
use proptest::{prelude::*, test_runner::RngSeed};
use serde_json::{Value, json};
use std::collections::BTreeSet;

fn plan(action: &str, input: Value) -> Result<Vec<v1::Instruction>> {
    Registry::new(actions()).unwrap().resolve(&format!("action:jobs.{action}.v1"))?.plan(input)
}

#[test]
fn request_gets_defaults_and_absolute_paths() {
    let spec = v1::JobSpec { places: vec!["/out".into()], ..v1::JobSpec::of("x") };
    let request = jobs::request(&v1::JobRequest { spec: Some(spec), ..Default::default() });
    assert_eq!(plan("dispatch", json!({"type": "x", "places": ["out/"]})), Ok(vec![request]));
}

#[test]
fn an_invalid_field_is_named_in_the_error() {
    for (mut input, named) in [
        (json!({"require": ["gpu=yes"]}), "unknown field `require`"),
        (json!({"arguments": "{}"}), "expected a map"),
        (json!({"places": [""]}), "places: has an empty path"),
        (json!({"idempotency_key": ""}), "idempotency_key: is empty"),
        (json!({"start_at_us": 1_900_000_000_000_u64}), "give microseconds"),
        (json!({"start_in_us": 1_900_000_000_000_000_u64}), "as start_at_us"),
        (json!({"deadline_at_us": 1, "deadline_in_us": 1}), "deadline: given twice"),
    ] {
        input["type"] = "x".into();
        let error = plan("dispatch", input).unwrap_err();
        assert!(error.kind == Kind::Invalid && error.message.contains(named), "{error}");
    }
    let second = json!({"jobs": [{"type": "x"}, {"type": "x", "requires": ["gpu"]}]});
    assert!(plan("dispatch_many", second).unwrap_err().message.starts_with("jobs[1]: "));
    assert!(plan("configure", json!({"pause": ["memory>=8"]})).is_err());
    let no_rule = json!({"name": "n", "cron": "@daily", "type": "x", "zone_name": "Asia/Tokyo"});
    assert!(plan("schedule", no_rule).unwrap_err().message.contains("POSIX"));
}

#[test]
fn a_change_of_a_schedule_keeps_every_field_that_it_omits() {
    let omitted = |input: Value| {
        let planned = plan("schedule", input).unwrap().remove(0);
        let change: v1::JobScheduleChange = althing_protocol::decode("", &planned.args).unwrap();
        omitted_fields(&change.keep).map(str::to_owned).collect::<BTreeSet<_>>()
    };
    let schema = crate::input_schema::<JobSchedule>();
    let mut all: BTreeSet<_> =
        schema.as_value()["properties"].as_object().unwrap().keys().cloned().collect();
    // A schedule refuses the first, and the second goes with the zone.
    all.retain(|field| field != "deadline_at_us" && field != "zone_name");
    assert_eq!(omitted(json!({"name": "n"})), all);
    all.retain(|field| field != "cron" && field != "folder");
    assert_eq!(omitted(json!({"name": "n", "cron": "@daily", "folder": null})), all);

    let afresh =
        json!({"name": "n", "cron": "@daily", "type": "x", "replace": true, "revision": ""});
    assert_eq!(omitted(afresh), BTreeSet::new());
    let incomplete = json!({"name": "n", "type": "x", "replace": true});
    assert!(plan("schedule", incomplete).unwrap_err().message.contains("missing field `cron`"));
}

#[test]
fn parses_valid_requirements_and_rejects_invalid_ones() {
    for (text, meant) in [
        (" member = Anna's desk ", "member=Anna's desk"),
        ("cores >= 4", "cores>=4"),
        ("memory>=8GiB", "memory>=8192"),
        ("memory>=8 gb", "memory>=7630"),
        ("memory>=512", "memory>=512"),
    ] {
        assert_eq!(requirement(text).unwrap().to_string(), meant);
    }
    let wrong = "gpu gpu= =yes GPU=yes gpu==yes gpu!=yes gpu=yes,os=linux cores>4 cores<=4 cores=>4 \
                 cores>=-1 vram>=8GiB memory=8GiB memory>=1.5GiB memory>=8G memory>=99999999999999999TiB";
    for text in wrong.split(' ') {
        assert!(requirement(text).is_err(), "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_formatted_requirement_round_trips(
        text in "(memory|gpu|\\PC{0,2}) ?>?= ?[0-9]{0,22}(GiB|MB|\\PC{0,2})"
    ) {
        if let Ok(read) = requirement(&text) {
            prop_assert_eq!(requirement(&requirement_text(&read)), Ok(read));
        }
    }
}
