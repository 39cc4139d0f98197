//! Tasmota's own format of discovery: the settings of a device, and a sample of its sensors' message.

use althing_readings::PLUGIN_SERIES_MAX;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

pub(super) const DISCOVERY: &str = "tasmota/discovery/";

/// The device whose settings lie at `topic`, as a topic and a message in Home Assistant's format.
pub(super) fn translate(topic: &str, all: &BTreeMap<String, Value>) -> Option<(String, Value)> {
    let mac = topic.strip_prefix(DISCOVERY)?.strip_suffix("/config")?;
    let settings = all.get(topic)?;
    // The bound keeps the replacements small.
    let text = |pointer: &str| settings.pointer(pointer)?.as_str().filter(|it| it.len() <= 128);
    let full = text("/ft")?.trim_end_matches('/').replace("%topic%", text("/t")?);
    let full = full.replace("%hostname%", text("/hn").unwrap_or_default());
    let full = full.replace("%id%", mac.get(6..12).unwrap_or_default());
    let [command, state, telemetry] = [text("/tp/0")?, text("/tp/1")?, text("/tp/2")?]
        .map(|prefix| full.replacen("%prefix%", prefix, 1));
    let mut components = Map::new();
    // 1 is a relay, and 2 a light.
    let relays = (1..=32_usize).filter(|n| matches!(settings["rl"][n - 1].as_u64(), Some(1 | 2)));
    let relays: Vec<usize> = relays.collect();
    for n in &relays {
        let power = if relays == [1] { "POWER".to_owned() } else { format!("POWER{n}") };
        let relay = json!({"p": "switch", "stat_t": format!("{state}/{power}"), "cmd_t": format!("{command}/{power}"),
            "pl_off": text("/state/0").unwrap_or("OFF"), "pl_on": text("/state/1").unwrap_or("ON")});
        components.insert(power, relay);
    }
    let sample = &all.get(&format!("{DISCOVERY}{mac}/sensors")).unwrap_or(&Value::Null)["sn"];
    for (sensor, fields) in sample.as_object().into_iter().flatten() {
        for (field, value) in fields.as_object().into_iter().flatten() {
            // A meter with several channels has a list.
            let indices = match value {
                Value::Number(_) | Value::Null => vec![String::new()],
                Value::Array(list) => (0..list.len()).map(|n| format!("[{n}]")).collect(),
                _ => continue,
            };
            for index in indices.iter().take(PLUGIN_SERIES_MAX - components.len()) {
                let path = format!("value_json['{sensor:.128}']['{field:.128}']{index}");
                let config = json!({"p": "sensor", "val_tpl": format!("{{{{ {path} }}}}"), "unit_of_meas": unit(field, sample)});
                components.insert(format!("{sensor:.24} {field:.24}{index}"), config);
            }
        }
    }
    let device = json!({"dev": {"ids": mac, "name": settings["dn"]}, "stat_t": format!("{telemetry}/SENSOR"), "cmps": components});
    Some((format!("device/{mac}/config"), device))
}

/// Tasmota sends no units but those of temperature and pressure.
fn unit(field: &str, sample: &Value) -> Option<String> {
    let unit = match field {
        "Temperature" | "DewPoint" => return Some(format!("°{:.1}", sample["TempUnit"].as_str()?)),
        "Pressure" | "SeaPressure" => sample["PressureUnit"].as_str()?,
        "Power" | "ActivePower" => "W",
        "Total" | "Today" | "Yesterday" => "kWh",
        "Voltage" => "V",
        "Current" => "A",
        "Humidity" => "%",
        "Illuminance" => "lx",
        _ => return None,
    };
    Some(format!("{unit:.16}"))
}
