//! Splits a thermostat, which is one entity with many topics, into two series and a switch.

use super::config::Config;
use crate::Broker;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

/// Althing-specific keys. `PART` marks translated entities, and `ALSO_ON` lists extra payloads that mean "on".
pub(super) const PART: &str = "althing_part";
pub(super) const ALSO_ON: &str = "althing_also_on";
const THERMOSTATS_MAX: usize = 128;
/// Modes in order of preference. Switching on selects the first one that the thermostat supports.
const MODES: [&str; 6] = ["heat", "auto", "heat_cool", "cool", "dry", "fan_only"];

/// Converts each thermostat to a device announcement, as a topic and message.
pub(super) fn translate<'a>(
    broker: &'a Broker,
    messages: &'a BTreeMap<String, Value>,
) -> impl Iterator<Item = (String, Value)> + 'a {
    let configs = messages.iter().flat_map(|(topic, json)| Config::all(broker, topic, json));
    configs.filter(|config| config.kind() == "climate").take(THERMOSTATS_MAX).map(|config| {
        let [_, node, object] = config.levels;
        let mut device: Map<String, Value> = config.shared();
        device.insert(PART.into(), true.into());
        device.insert("cmps".into(), parts(&config));
        (format!("device/{node}/{object}/config"), device.into())
    })
}

fn parts(config: &Config<'_>) -> Value {
    let is_fahrenheit = config.text(&["temperature_unit", "temp_unit"]) == Some("F");
    let unit = if is_fahrenheit { "°F" } else { "°C" };
    let template =
        |keys: &[&str]| config.text(keys).or(config.text(&["value_template", "val_tpl"]));
    let offered = config.get(&["modes"]).and_then(Value::as_array);
    let on = MODES.into_iter().find(|mode| offered.is_none_or(|all| all.contains(&json!(mode))));
    let can_switch = offered.is_none_or(|all| all.contains(&json!("off")))
        && config.get(&["mode_command_template", "mode_cmd_tpl"]).is_none();
    let id = |part: &str| format!("{part} {}", config.id());
    json!({
        "temperature": {
            "uniq_id": id("temperature"),
            "p": "sensor",
            "stat_t": config.topic(&["current_temperature_topic", "curr_temp_t"]),
            "val_tpl": template(&["current_temperature_template", "curr_temp_tpl"]),
            "unit_of_meas": unit,
        },
        "target": {
            "uniq_id": id("target"),
            "p": "number",
            "stat_t": config.topic(&["temperature_state_topic", "temp_stat_t"]),
            "val_tpl": template(&["temperature_state_template", "temp_stat_tpl"]),
            "cmd_t": config.topic(&["temperature_command_topic", "temp_cmd_t"]),
            "unit_of_meas": unit,
        },
        "mode": {
            "uniq_id": id("mode"),
            "p": "switch",
            "stat_t": config.topic(&["mode_state_topic", "mode_stat_t"]),
            "val_tpl": template(&["mode_state_template", "mode_stat_tpl"]),
            "cmd_t": config.topic(&["mode_command_topic", "mode_cmd_t"]).filter(|_| can_switch),
            "pl_on": on,
            "pl_off": "off",
            ALSO_ON: MODES,
        },
    })
}
