//! Announcements in the layouts of Zigbee2MQTT, Tasmota and ESPHome. The values are made up.
#![allow(clippy::unwrap_used)]

use super::*;
use serde_json::json;

/// A line for each entity: name, then topic, field, unit, map and command topic, or the reason.
fn found(messages: Value) -> Vec<String> {
    let broker = json!({"address": "", "topic": "house", "discovery": "ha", "lease_s": 90});
    let found = devices(
        &serde_json::from_value(broker).unwrap(),
        serde_json::from_value(messages).unwrap(),
    );
    let line = |(name, entity): (String, Entity)| {
        let Some(Input { topic, field, unit, map, .. }) = entity.input else {
            return format!("{name}: {}", entity.reason.unwrap());
        };
        let map = map.iter().map(|(word, number)| Some(format!("{word}={number}")));
        let parts = [Some(name), Some(topic), field, Some(unit)].into_iter().chain(map);
        let parts = parts.chain([entity.command_topic]).flatten().filter(|it| !it.is_empty());
        Vec::from_iter(parts).join(" ")
    };
    found.entities.into_iter().map(line).collect()
}

#[test]
fn long_and_short_keys_and_whole_devices_are_read() {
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
fn two_tasmotas_with_one_name_stay_apart() {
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
fn only_a_template_that_picks_a_value_is_understood() {
    let field = |inner: &str| config::keys(&format!("{{{{{inner}}}}}")).map(|keys| keys.join("."));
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
