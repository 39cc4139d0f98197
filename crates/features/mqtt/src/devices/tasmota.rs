//! Translates Tasmota's discovery format, which consists of device settings and a sample sensor message.

use super::config::ALSO;
use althing_readings::PLUGIN_SERIES_MAX;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;

pub(super) const DISCOVERY: &str = "tasmota/discovery/";
/// Maximum nesting depth of a sensor value, as in `TX23.Speed.Act`.
const DEPTH_MAX: usize = 3;

/// A Tasmota device's topics and payloads.
struct Tasmota<'a> {
    command: String,
    state: String,
    telemetry: String,
    on: &'a str,
    off: &'a str,
}

/// Converts the device settings at `topic` to a Home Assistant discovery topic and message.
pub(super) fn translate(topic: &str, all: &BTreeMap<String, Value>) -> Option<(String, Value)> {
    let mac = topic.strip_prefix(DISCOVERY)?.strip_suffix("/config")?;
    let settings = all.get(topic)?;
    // Limit the length so that placeholder expansion stays small.
    let text = |pointer: &str| settings.pointer(pointer)?.as_str().filter(|it| it.len() <= 128);
    let full = text("/ft")?.trim_end_matches('/').replace("%topic%", text("/t")?);
    let full = full.replace("%hostname%", text("/hn").unwrap_or_default());
    let full = full.replace("%id%", mac.get(6..12).unwrap_or_default());
    let [command, state, telemetry] = [text("/tp/0")?, text("/tp/1")?, text("/tp/2")?]
        .map(|prefix| full.replacen("%prefix%", prefix, 1));
    let on = text("/state/1").unwrap_or("ON");
    let off = text("/state/0").unwrap_or("OFF");
    let tasmota = Tasmota { command, state, telemetry, on, off };

    let mut components = Map::new();
    // 1 is a relay, and 2 a light.
    let relays = (1..=32_usize).filter(|n| matches!(settings["rl"][n - 1].as_u64(), Some(1 | 2)));
    let relays: Vec<usize> = relays.collect();
    for n in &relays {
        let key = if relays == [1] { "POWER".to_owned() } else { format!("POWER{n}") };
        let relay = tasmota.relay(&key);
        components.insert(key, relay);
    }
    let sample = &all.get(&format!("{DISCOVERY}{mac}/sensors")).unwrap_or(&Value::Null)["sn"];
    for (sensor, fields) in sample.as_object().into_iter().flatten() {
        let is_contact = sensor.strip_prefix("Switch").is_some_and(|n| n.parse::<u8>().is_ok());
        if fields.is_object() {
            add_numbers(&mut components, &[sensor.as_str()], fields, sample);
        } else if is_contact && components.len() < PLUGIN_SERIES_MAX {
            components.insert(sensor.clone(), tasmota.contact(sensor));
        }
    }
    // A healthy device in deep sleep mode reports offline after every reading.
    let sleeps = settings["dslp"] == 1;
    let device = json!({
        "dev": {"ids": mac, "name": settings["dn"]},
        "stat_t": format!("{}/SENSOR", tasmota.telemetry),
        "avty_t": (!sleeps).then(|| format!("{}/LWT", tasmota.telemetry)),
        "pl_avail": text("/onln").unwrap_or("Online"),
        "pl_not_avail": text("/ofln").unwrap_or("Offline"),
        "cmps": components,
    });
    Some((format!("device/{mac}/config"), device))
}

impl Tasmota<'_> {
    /// With `SetOption26`, a single relay is `POWER1`. With `SetOption90`, a relay reports only in JSON.
    fn relay(&self, key: &str) -> Value {
        let keys = if key == "POWER" { vec![key, "POWER1"] } else { vec![key] };
        let mut also = Vec::new();
        for topic in [format!("{}/RESULT", self.state), format!("{}/STATE", self.telemetry)] {
            also.extend(keys.iter().map(|key| json!({"topic": topic, "field": key})));
        }
        json!({
            "p": "switch",
            "stat_t": format!("{}/{key}", self.state),
            "cmd_t": format!("{}/{key}", self.command),
            "pl_on": self.on,
            "pl_off": self.off,
            ALSO: also,
        })
    }

    /// Builds a contact's config. With `SetOption114`, changes are published on the `RESULT` topic.
    fn contact(&self, key: &str) -> Value {
        json!({
            "p": "binary_sensor",
            "val_tpl": format!("{{{{ value_json['{key}'] }}}}"),
            "pl_on": self.on,
            "pl_off": self.off,
            ALSO: [{"topic": format!("{}/RESULT", self.state), "field": format!("{key}.Action")}],
        })
    }
}

/// Adds a sensor for each number in `value`, the subtree of `sample` at `path`.
fn add_numbers(components: &mut Map<String, Value>, path: &[&str], value: &Value, sample: &Value) {
    // Multi-channel meters report an array.
    let indices = match value {
        Value::Object(fields) if path.len() < DEPTH_MAX => {
            for (field, value) in fields {
                add_numbers(components, &[path, &[field.as_str()]].concat(), value, sample);
            }
            return;
        }
        Value::Number(_) | Value::Null => vec![String::new()],
        Value::Array(list) => (0..list.len()).map(|n| format!("[{n}]")).collect(),
        _ => return,
    };
    let keys = String::from_iter(path.iter().map(|key| format!("['{key:.128}']")));
    let name = path.iter().map(|key| format!("{key:.24}")).collect::<Vec<_>>().join(" ");
    let unit = path.get(1).and_then(|field| unit(field, sample));
    for index in indices.iter().take(PLUGIN_SERIES_MAX.saturating_sub(components.len())) {
        let template = format!("{{{{ value_json{keys}{index} }}}}");
        let config = json!({"p": "sensor", "val_tpl": template, "unit_of_meas": unit});
        components.insert(format!("{name}{index}"), config);
    }
}

/// Infers a field's unit. Tasmota only sends units for temperature and pressure.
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
