//! Tests that a change touches only the fields that it names, for the settings of the house.

use crate::{control::HEAT, devices::House, plug::Plug};
use serde_json::{Value, json};

fn call(house: &House, operation: &str, input: &Value) -> Result<Value, String> {
    let ran = house.user.run(&["--json", "ops", "call", operation, &input.to_string()]);
    if ran.code == 0 {
        Ok(serde_json::from_str(&ran.out).unwrap())
    } else {
        Err(ran.err + &ran.out)
    }
}

fn store(house: &House, flags: &str, secret: &str) -> i32 {
    let line = format!("credentials store {flags}");
    house.user.run_with(&line.split(' ').collect::<Vec<_>>(), secret.as_bytes()).code
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_alarm_hears_silence_keeps_its_webhook_and_speaks_of_states() {
    let house = House::new().await;
    house.until_subscribed().await;
    assert_eq!(store(&house, "phone", "http://127.0.0.1:9/hook"), 0);
    house.says("alarm set freezer mqtt-in/ready/z --above 5 --for 10m --webhook phone");
    let changed = house.says("alarm set freezer --above 7");
    assert!(
        changed.contains("above 7 or silent for 10m") && changed.contains("phone"),
        "{changed}"
    );
    let afresh = house.says("alarm set freezer mqtt-in/ready/z --below 0 --not-silent --replace");
    assert!(afresh.contains("is below 0; reported via the page\n"), "{afresh}");

    house.says("mqtt add cellar/leak leak --kind state");
    for line in [
        "alarm set leak mqtt-in/cellar/leak --above 1",
        "automation set leak --series cellar/leak --above 1 --on 'mqtt a b'",
    ] {
        assert!(house.run(line).err.contains("is only ever on or off"), "{line}");
    }
    assert!(
        house.says("alarm set leak mqtt-in/cellar/leak --is on").contains("leak is on or silent")
    );
    house.keep("leak", "true").await;
    house.comes_to_say("alarm show leak", "Alarm leak: mqtt-in/cellar/leak is on.").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_rule_is_stored_whole_or_not_at_all_and_notices_another_change() {
    let house = House::new().await;
    house.says(&Plug::new("plug").recording());
    house.says("mqtt add room/value room");
    let refused = house.run(&format!("automation set heat {HEAT}"));
    assert!(refused.err.contains("has no safe state yet"), "{refused:?}");

    let set = |input: Value| call(&house, "action:automation.set.v1", &input);
    let on = json!({"operation": "action:mqtt.publish.v1", "input": {"topic": "plug/set", "payload": "ON"}});
    let rule = |release: u32| {
        let when =
            json!({"kind": "limit", "series": "room/value", "below": 19, "release": release});
        json!({"name": "heat", "when": when, "on": on, "devices": [{"name": "plug/power", "safe": "off"}]})
    };
    let safe_state = || house.user.json(&["device", "show", "plug"])["safe"].clone();
    assert!(set(rule(18)).unwrap_err().contains("swap the two"));
    assert_eq!(safe_state(), Value::Null);
    let seen = set(rule(21)).unwrap()["revision"].clone();
    assert_eq!(safe_state(), "off");

    house.says("automation set heat --below 18 --gap 5m");
    let late = set(json!({"name": "heat", "for_seconds": 60, "revision": seen})).unwrap_err();
    assert!(late.contains("somebody has changed it"), "{late}");
    let rule = &house.user.json(&["automation", "show", "heat"])["rule"];
    assert_eq!(
        (&rule["when"]["below"], &rule["when"]["release"], &rule["gap_seconds"], &rule["on"]),
        (&json!(18.0), &json!(21.0), &json!(300), &on)
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_broker_inputs_retention_and_credentials_keep_what_a_change_omits() {
    let house = House::new().await;
    house.says("mqtt set --topic house");
    house.says("mqtt set --lease 1m");
    house.says(&Plug::new("plug").recording());
    house.says("mqtt add plug/power --every 5m");
    let mqtt = house.user.json(&["mqtt"]);
    assert_eq!(
        (&mqtt["broker"]["topic"], &mqtt["broker"]["lease_s"]),
        (&json!("house"), &json!(60))
    );
    let plug = &mqtt["inputs"]["plug/power"];
    assert_eq!((&plug["command"]["topic"], &plug["interval_s"]), (&json!("plug/set"), &json!(300)));

    house.says("readings keep --minutes 3650 --raw forever");
    call(&house, "action:readings.keep.v1", &json!({"hour_days": 5_000})).unwrap();
    let keep = house.user.json(&["readings", "keep"]);
    assert_eq!((&keep["raw_days"], &keep["minute_days"]), (&Value::Null, &json!(3_650)));

    assert_eq!(store(&house, "post --for imaps://nas --user ada", "old"), 0);
    assert_eq!(store(&house, "post", "new"), 0);
    assert_eq!(store(&house, "post --for imaps://other --user ben", "his"), 5);
    assert_eq!(store(&house, "post --for imaps://other --keep-secret", ""), 5);
    let post = house.user.json(&["credentials", "get", "post"]);
    assert_eq!((&post["user"], &post["secret"]), (&json!("ada"), &json!("new")));
    assert_eq!(store(&house, "post --for imaps://other --replace", "his"), 0);
    assert_eq!(house.user.json(&["credentials", "get", "post"])["user"], Value::Null);
}
