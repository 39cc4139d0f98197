//! The realm's topics and Home Assistant discovery messages.
//!
//! Ids are derived from the realm id and series name, so they are stable across nodes and restarts.

use crate::Broker;
use althing_operations::text::on_one_line;
use althing_protocol::{Hash, RealmId};
use althing_readings::{Reading, Series};
use serde_json::{Value, json};

pub(crate) const ONLINE: &str = "online";
pub(crate) const OFFLINE: &str = "offline";
/// Truncation limits, since anyone with a grant can write a reading with arbitrarily long strings.
const UNIT_CHARS_MAX: usize = 16;
const REASON_CHARS_MAX: usize = 200;

/// Maps units and a measurement name substring to a device class. The first match wins.
const CLASSES: &[(&[&str], &str, &str)] = &[
    (&["°C", "°F", "K"], "", "temperature"),
    (&["%"], "humid", "humidity"),
    (&["%"], "battery", "battery"),
    (&["%"], "moisture", "moisture"),
    (&["Pa", "hPa", "kPa", "mbar", "bar", "psi"], "", "pressure"),
    (&["lx"], "", "illuminance"),
    (&["V", "mV"], "", "voltage"),
    (&["A", "mA"], "", "current"),
    (&["W", "kW"], "", "power"),
    (&["Wh", "kWh", "MWh"], "", "energy"),
    (&["Hz", "kHz", "MHz", "GHz"], "", "frequency"),
    (&["ppm"], "co2", "carbon_dioxide"),
    (&["µg/m³"], "pm25", "pm25"),
    (&["µg/m³"], "pm10", "pm10"),
    (&["dBm"], "", "signal_strength"),
    (&["s", "min", "h", "d"], "", "duration"),
    (&["mm", "cm", "m", "km"], "", "distance"),
    (&["m/s", "km/h"], "", "speed"),
    (&["B", "kB", "MB", "GB", "KiB", "MiB", "GiB"], "", "data_size"),
    (&[""], "iaq", "aqi"),
];

/// The topics of one realm at one broker.
pub(crate) struct Topics {
    base: String,
    discovery: String,
    /// The client id: 23 alphanumeric characters, the longest that every broker must accept.
    pub(crate) id: String,
}

impl Topics {
    pub(crate) fn new(realm: &RealmId, broker: &Broker) -> Self {
        let id = format!("althing{:.16}", realm.to_string());
        Self { base: broker.topic.clone(), discovery: broker.discovery.clone(), id }
    }

    /// Returns the status topic, which is `online` while any node is connected.
    pub(crate) fn status(&self) -> String {
        format!("{}/status", self.base)
    }

    /// Returns the topic for probes that the realm sends to itself.
    pub(crate) fn probe(&self) -> String {
        format!("{}/probe", self.base)
    }

    /// A topic that nobody subscribes to.
    pub(crate) fn unused(&self) -> String {
        format!("{}/unused", self.base)
    }

    /// Returns the topic on which Home Assistant publishes `online` at startup.
    pub(crate) fn birth(&self) -> String {
        format!("{}/status", self.discovery)
    }

    pub(crate) fn state(&self, series: &str) -> String {
        format!("{}/readings/{series}", self.base)
    }

    pub(crate) fn availability(&self, series: &str) -> String {
        format!("{}/availability", self.state(series))
    }

    pub(crate) fn config(&self, series: &str) -> String {
        self.config_of(&object(series))
    }

    /// Returns a topic filter that matches all of this realm's discovery configs.
    pub(crate) fn configs(&self) -> String {
        self.config_of("+")
    }

    /// Whether `topic` matches [`Self::configs`].
    pub(crate) fn is_config(&self, topic: &str) -> bool {
        topic.rsplit('/').nth(1).is_some_and(|object| self.config_of(object) == topic)
    }

    fn config_of(&self, object: &str) -> String {
        format!("{}/sensor/{}/{object}/config", self.discovery, self.id)
    }

    /// Returns the series that a config describes, if this realm published it.
    pub(crate) fn announced(&self, topic: &str, payload: &[u8]) -> Option<String> {
        let config: Value = serde_json::from_slice(payload).ok()?;
        let (_, series) = config["unique_id"].as_str()?.split_once('/')?;
        let series = series.parse::<Series>().ok()?.to_string();
        (self.config(&series) == topic).then_some(series)
    }

    /// Builds a sensor's Home Assistant config. Each plugin on each machine appears as a device.
    pub(crate) fn describe(&self, reading: &Reading) -> Value {
        let Reading { series, node, plugin, name, .. } = reading;
        let class = class(name, &reading.unit);
        let mut config = json!({
            "name": name.replace(['-', '_'], " "),
            "unique_id": format!("{}/{series}", self.id),
            "state_topic": self.state(series),
            // When a sensor is removed, its empty state may arrive before its empty config.
            "value_template": "{{ value_json.value if value_json is defined else None }}",
            "state_class": if class == Some("energy") { "total_increasing" } else { "measurement" },
            "availability": [{"topic": self.status()}, {"topic": self.availability(series)}],
            "availability_mode": "all",
            "device": {
                "identifiers": [format!("{}/{node}/{plugin}", self.id)],
                "name": format!("{node} {plugin}"),
                "model": plugin,
            },
            "origin": {"name": "Althing"},
        });
        if let Some(class) = class {
            config["device_class"] = class.into();
        }
        if !reading.unit.is_empty() {
            config["unit_of_measurement"] = on_one_line(&reading.unit, UNIT_CHARS_MAX).into();
        }
        config
    }
}

/// Builds the state message for a reading.
pub(crate) fn state(reading: &Reading) -> Value {
    json!({
        "value": reading.value,
        "unit": on_one_line(&reading.unit, UNIT_CHARS_MAX),
        "quality": reading.quality,
        "reason": reading.reason.as_ref().map(|reason| on_one_line(reason, REASON_CHARS_MAX)),
        "time_us": reading.time_us,
        "simulated": reading.simulated,
    })
}

/// Encodes a series as one topic level. Every character that Home Assistant allows may also occur in names, so a hash
/// is needed to distinguish `a_b/c/d` from `a/b_c/d`.
fn object(series: &str) -> String {
    format!("{}_{:.8}", series.replace('/', "_"), Hash::of(series.as_bytes()).to_string())
}

fn class(name: &str, unit: &str) -> Option<&'static str> {
    let found =
        CLASSES.iter().find(|(units, word, _)| units.contains(&unit) && name.contains(word));
    found.map(|(_, _, class)| *class)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_series_never_share_a_topic() {
        assert_ne!(object("a_b/c/d"), object("a/b_c/d"));
    }
}
