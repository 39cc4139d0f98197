//! Tests announcements in the Zigbee2MQTT, Tasmota and ESPHome formats. The values are made up.

use super::*;
use serde_json::json;

fn entities(messages: Value) -> BTreeMap<String, Entity> {
    let broker = json!({"address": "", "topic": "house", "discovery": "ha", "lease_s": 90});
    let messages = serde_json::from_value(messages).unwrap();
    devices(&serde_json::from_value(broker).unwrap(), messages).entities
}

/// Formats one line per entity: its name, then topic, field, unit, map and command topic, or why it is unsupported.
fn found(messages: Value) -> Vec<String> {
    let line = |(name, entity): (String, Entity)| {
        let Some(Input { topic, field, unit, map, .. }) = entity.input else {
            return format!("{name}: {}", entity.reason.unwrap());
        };
        let map = map.iter().map(|(word, number)| Some(format!("{word}={number}")));
        let parts = [Some(name), Some(topic), field, Some(unit)].into_iter().chain(map);
        let parts = parts.chain([entity.command_topic]).flatten().filter(|it| !it.is_empty());
        Vec::from_iter(parts).join(" ")
    };
    entities(messages).into_iter().map(line).collect()
}

#[test]
fn parses_full_keys_abbreviated_keys_and_device_announcements() {
    let door = json!({"identifiers": ["zigbee2mqtt_0x01"], "name": "Front Door"});
    let lines = found(json!({
        "ha/binary_sensor/0x01/contact/config": {"device": door, "name": null, "device_class": "door",
            "state_topic": "z/door", "value_template": "{{ value_json.contact }}", "payload_on": false, "payload_off": true},
        "ha/sensor/0x01/volts/config": {"device": door, "name": "Front Door volts", "state_topic": "z/door",
            "value_template": "{{ value_json.voltage / 1000 }}"},
        "ha/sensor/0x01/seen/config": {"device": door, "device_class": "timestamp", "state_topic": "z/door"},
        "ha/switch/shed/pump/config": {"dev": {"ids": "a4", "name": "Shed"}, "name": "Pump", "~": "shed/pump",
            "stat_t": "~/state", "cmd_t": "~/command"},
        "ha/sensor/A4_rain/config": {"dev": {"ids": ["a4"]}, "name": "Rain", "~": "rain", "stat_t": "shed/~", "unit_of_meas": "mm"},
        "ha/device/k/config": {"dev": {"ids": "k", "name": "厨房"}, "stat_t": "k/state", "cmps": {
            "t": {"p": "sensor", "name": "Air", "unit_of_meas": "°C", "val_tpl": "{{ value_json.t }}"},
            "u": {"platform": "sensor", "name": "Air", "stat_t": "k/u"}}},
        "ha/button/shed/restart/config": {"cmd_t": "shed/restart"},
        "ha/sensor/althing/own/config": {"state_topic": "house/readings/a/b/c"},
        "ha/sensor/wild/config": {"state_topic": "#"},
        "ha/sensor/rubbish/config": [1],
        "ha/device/rubbish/config": {"cmps": {"a": 5}, "dev": 7},
    }));
    assert_eq!(
        lines,
        [
            "front-door/door z/door contact false=1 true=0",
            "front-door/timestamp: the kind \"timestamp\" is not understood",
            "front-door/volts: the template \"{{ value_json.voltage / 1000 }}\" is not understood",
            "k/air k/state t °C",
            "k/air-2 k/u",
            "shed/pump shed/pump/state shed/pump/command",
            "shed/rain shed/rain mm",
        ]
    );
}

#[test]
fn tasmota_devices_with_the_same_name_are_distinct() {
    let settings = |topic, relays| json!({"dn": "Tasmota", "t": topic, "ft": "%prefix%/%topic%/", "tp": ["cmnd", "stat", "tele"], "rl": relays});
    let lines = found(json!({
        "tasmota/discovery/A1/config": settings("plug", [1, 0]),
        "tasmota/discovery/A1/sensors": {"sn": {"Time": "noon", "TempUnit": "F",
            "DS18B20-1": {"Id": "3C", "Temperature": 60.1}, "ENERGY": {"Power": [3, 40]}}},
        "tasmota/discovery/B2/config": settings("strip", [1, 1]),
    }));
    assert_eq!(
        lines,
        [
            "tasmota-a1/ds18b20-1-temperature tele/plug/SENSOR DS18B20-1.Temperature °F",
            "tasmota-a1/energy-power-0 tele/plug/SENSOR ENERGY.Power.0 W",
            "tasmota-a1/energy-power-1 tele/plug/SENSOR ENERGY.Power.1 W",
            "tasmota-a1/power stat/plug/POWER OFF=0 ON=1 cmnd/plug/POWER",
            "tasmota-b2/power1 stat/strip/POWER1 OFF=0 ON=1 cmnd/strip/POWER1",
            "tasmota-b2/power2 stat/strip/POWER2 OFF=0 ON=1 cmnd/strip/POWER2",
        ]
    );
}

#[test]
fn parses_availability_and_expiry_in_both_formats() {
    let found = entities(json!({
        "ha/sensor/boiler/temp/config": {"~": "boiler", "stat_t": "~/temp", "avty_t": "~/status", "exp_aft": 120},
        "ha/binary_sensor/leak/wet/config": {"state_topic": "z/leak", "availability_mode": "all", "availability": [
            {"topic": "z/bridge/state", "value_template": "{{ value_json.state }}"},
            {"topic": "z/leak/up", "payload_available": "1", "payload_not_available": 0}]},
    }));
    let temp = json!(found["boiler/temp"].input);
    assert_eq!(temp["interval_s"], 40);
    assert_eq!(
        temp["availability"],
        json!([{"topic": "boiler/status", "online": "online", "offline": "offline"}])
    );
    let expected = json!([
        {"topic": "z/bridge/state", "field": "state", "online": "online", "offline": "offline"},
        {"topic": "z/leak/up", "online": "1", "offline": "0"},
    ]);
    assert_eq!(json!(found["leak/wet"].input)["availability"], expected);
}

#[test]
fn buttons_and_lights_are_found_and_keep_their_names() {
    let device = json!({"ids": "z2m_0x07", "name": "Кухня"});
    let found = entities(json!({
        "ha/device_automation/0x07/action_double/config": {"device": device, "automation_type": "trigger",
            "topic": "z/bell/action", "payload": "double"},
        "ha/event/0x07/knob/config": {"device": device, "stat_t": "z/knob", "event_types": ["left", "right"]},
        "ha/light/0x07/light/config": {"device": device, "name": "Кухня Свет", "schema": "json",
            "stat_t": "z/lamp", "cmd_t": "z/lamp/set"},
    }));
    let input = |name: &str| json!(found[name].input);
    let double = input("z2m_0x07/action_double");
    assert_eq!((&double["kind"], &double["map"]), (&json!("button"), &json!({"double": 1.0})));
    assert_eq!(input("z2m_0x07/knob")["map"], json!({"left": 1.0, "right": 2.0}));
    assert_eq!(input("z2m_0x07/light")["command"]["on"], r#"{"state":"ON"}"#);
    let light = &found["z2m_0x07/light"];
    assert_eq!(
        (light.device_title.as_deref(), light.title.as_deref()),
        (Some("Кухня"), Some("Свет"))
    );
}

#[test]
fn discovers_tasmota_contacts_nested_values_and_last_will() {
    let found = entities(json!({
        "tasmota/discovery/A1/config": {"dn": "Shed", "t": "shed", "ft": "%prefix%/%topic%/",
            "tp": ["cmnd", "stat", "tele"], "rl": [1, 0], "onln": "Online", "ofln": "Offline"},
        "tasmota/discovery/A1/sensors": {"sn": {"Switch2": "OFF", "TX23": {"Speed": {"Act": 1.0}}}},
    }));
    assert_eq!(
        found.keys().collect::<Vec<_>>(),
        ["shed/power", "shed/switch2", "shed/tx23-speed-act"]
    );
    let input = |name: &str| found[name].input.clone().unwrap();
    assert_eq!(input("shed/tx23-speed-act").field.unwrap(), "TX23.Speed.Act");
    assert_eq!(input("shed/switch2").availability[0].topic, "tele/shed/LWT");
    let also = input("shed/power")
        .also
        .into_iter()
        .map(|it| format!("{} {}", it.topic, it.field.unwrap()));
    let expected = [
        "stat/shed/RESULT POWER",
        "stat/shed/RESULT POWER1",
        "tele/shed/STATE POWER",
        "tele/shed/STATE POWER1",
    ];
    assert_eq!(Vec::from_iter(also), expected);
}

#[test]
fn only_value_selecting_templates_are_supported() {
    let field =
        |inner: &str| template::keys(&format!("{{{{{inner}}}}}")).map(|keys| keys.join("."));
    for (inner, expected) in [
        (" value | float ", ""),
        ("value_json['ENERGY'].Today", "ENERGY.Today"),
        (r#" value_json["PM2.5"][1] | float(0) | round(1) "#, "PM2.5.1"),
    ] {
        assert_eq!(field(inner).as_deref(), Some(expected));
    }
    for inner in [
        "value * 2",
        "value_json.a | round(1) * 10",
        "value_json.a if value_json.b else 0",
        "value_json.a }}{{ value_json.b",
        "value_json.a.split(' ')[0]",
        "value_json['a' + 'b']",
        "value_json[-1]",
        "value_json.",
        "value | int(base=16)",
    ] {
        assert_eq!(field(inner), None, "{inner}");
    }
}

#[test]
fn valves_covers_locks_fans_and_thermostats_use_their_own_payloads() {
    let plain = json!({"stat_t": "state", "cmd_t": "set"});
    let all = entities(json!({
        "ha/valve/d/valve/config": plain,
        "ha/valve/d/mixer/config": {"stat_t": "state", "cmd_t": "set", "reports_position": true},
        "ha/cover/d/cover/config": {"stat_t": "state", "cmd_t": "set", "pl_open": "UP", "state_closed": "DOWN"},
        "ha/lock/d/lock/config": plain,
        "ha/fan/d/fan/config": {"stat_t": "state", "cmd_t": "set", "state_value_template": "{{ value_json.fan }}"},
        "ha/switch/d/led/config": {"stat_t": "state", "cmd_t": "set", "payload_on": "true", "payload_off": "false",
            "value_template": "{% if value_json.led %} true {% else %} false {% endif %}"},
        "ha/climate/d/radiator/config": {"modes": ["off", "auto", "heat"], "mode_stat_t": "state", "mode_cmd_t": "set",
            "curr_temp_t": "state", "curr_temp_tpl": "{{ value_json.local }}", "temp_stat_t": "target", "avty_t": "up"},
    }));
    for (name, commands, reports) in [
        ("valve", ["OPEN", "CLOSE"], ["open", "closed"]),
        ("mixer", ["100", "0"], ["100", "0"]),
        ("cover", ["UP", "CLOSE"], ["open", "DOWN"]),
        ("lock", ["LOCK", "UNLOCK"], ["LOCKED", "OPEN"]),
        ("fan", ["ON", "OFF"], [r#"{"fan": "ON"}"#, r#"{"fan": "OFF"}"#]),
        ("led", ["true", "false"], [r#"{"led": true}"#, r#"{"led": false}"#]),
        ("mode", ["heat", "off"], ["auto", "off"]),
    ] {
        let Input { command, field, map, .. } = all[&format!("d/{name}")].input.clone().unwrap();
        assert_eq!([true, false].map(|on| command.as_ref().unwrap().payload(on)), commands);
        let values =
            reports.map(|report| crate::payload::number(report.as_bytes(), field.as_deref(), &map));
        assert_eq!(values, [Ok(Some(1.0)), Ok(Some(0.0))], "{name}");
    }
    let measured = all["d/temperature"].input.clone().unwrap();
    assert_eq!(
        (measured.field.unwrap().as_str(), measured.availability[0].topic.as_str()),
        ("local", "up")
    );
    assert_eq!(all["d/target"].input.clone().unwrap().unit, "°C");
}

#[test]
fn off_delay_is_kept_and_last_will_is_ignored_for_sleeping_devices() {
    let all = entities(json!({
        "ha/binary_sensor/hall/motion/config": {"stat_t": "motion", "off_dly": 30},
        "tasmota/discovery/A1/config": {"dn": "Shed", "t": "t", "ft": "%prefix%/%topic%/", "tp": ["c", "s", "t"], "dslp": 1},
        "tasmota/discovery/A1/sensors": {"sn": {"AM2301": {"Humidity": 60}}},
    }));
    assert_eq!(all["hall/motion"].input.clone().unwrap().off_delay_s, Some(30));
    assert_eq!(all["shed/am2301-humidity"].input.clone().unwrap().availability, []);
}
