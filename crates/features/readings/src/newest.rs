//! The stored and API representations of a series' latest reading.

use crate::chart::MISSED_INTERVALS;
use crate::measurement::{Measurement, Quality};
use crate::series::Series;
use althing_operations::text::on_one_line;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Maximum length of a reason, enough for one sentence.
const REASON_CHARS_MAX: usize = 200;

/// The value of the key `/readings/NODE/PLUGIN/NAME`, as JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Newest {
    value: Option<f64>,
    unit: String,
    quality: QualityShown,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    reason: Option<String>,
    pub(crate) time_us: u64,
    pub(crate) interval_us: u64,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    simulated: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    offline: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    undated: bool,
}

/// Whether a value can be trusted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum QualityShown {
    /// The value can be trusted.
    Good,
    /// The value may be inaccurate.
    Uncertain,
    /// There is no value.
    Bad,
}

impl From<&Measurement> for Newest {
    fn from(measured: &Measurement) -> Self {
        let (quality, reason) = match &measured.quality {
            Quality::Good | Quality::Undated => (QualityShown::Good, None),
            Quality::Uncertain(reason) => (QualityShown::Uncertain, Some(reason.as_str())),
            Quality::Bad(reason) => (QualityShown::Bad, Some(reason.as_str())),
            Quality::Offline => (QualityShown::Bad, Some("the device is offline")),
        };
        Self {
            value: measured.present(),
            unit: measured.unit.clone(),
            quality,
            reason: reason.map(|reason| on_one_line(reason, REASON_CHARS_MAX)),
            time_us: measured.time_us,
            interval_us: measured.interval_us,
            simulated: measured.simulated,
            offline: measured.quality == Quality::Offline,
            undated: measured.quality == Quality::Undated,
        }
    }
}

impl Newest {
    /// Parses a stored reading. It may be invalid, since anyone with a grant can write the key.
    pub(crate) fn parse(value: &[u8]) -> Option<Self> {
        serde_json::from_slice(value).ok()
    }

    pub(crate) fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// Converts this reading back to a measurement.
    pub(crate) fn measurement(self, plugin: &str, name: &str) -> Measurement {
        let Self {
            value,
            unit,
            quality,
            reason,
            time_us,
            interval_us,
            simulated,
            offline,
            undated,
        } = self;
        let quality = match quality {
            QualityShown::Good if undated => Quality::Undated,
            QualityShown::Good => Quality::Good,
            QualityShown::Uncertain => Quality::Uncertain(reason.unwrap_or_default()),
            QualityShown::Bad if offline => Quality::Offline,
            QualityShown::Bad => Quality::Bad(reason.unwrap_or_default()),
        };
        let plugin = plugin.into();
        let name = name.into();
        Measurement { plugin, name, value, unit, quality, time_us, interval_us, simulated }
    }

    /// When the reading becomes stale, unless a newer one arrives.
    pub(crate) fn stale_us(&self) -> u64 {
        self.time_us.saturating_add(self.interval_us.saturating_mul(MISSED_INTERVALS))
    }
}

/// The newest reading of a series.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Reading {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The machine that took the measurement.
    pub node: String,
    /// The plugin that took the measurement.
    pub plugin: String,
    /// The name within the plugin.
    pub name: String,
    /// The value. Null if the quality is `bad`.
    pub value: Option<f64>,
    /// The unit.
    pub unit: String,
    /// Whether the value can be trusted.
    pub quality: QualityShown,
    /// Why the value cannot be trusted, or why there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Time of the measurement, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// Time between two measurements, in microseconds.
    pub interval_us: u64,
    /// Whether the value comes from a simulated device.
    pub simulated: bool,
    /// Whether three measurements have been missed since this one.
    pub stale: bool,
    /// Whether the device is known to be offline. The quality is then `bad`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub offline: bool,
    /// Whether the age of the value is unknown, as with a retained MQTT message. `time_us` is then its arrival.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub undated: bool,
}

impl Reading {
    pub(crate) fn new(series: Series, newest: Newest, now_us: u64) -> Self {
        Self {
            stale: newest.stale_us() < now_us,
            series: series.to_string(),
            node: series.node,
            plugin: series.plugin,
            name: series.name,
            value: newest.value,
            unit: newest.unit,
            quality: newest.quality,
            reason: newest.reason,
            time_us: newest.time_us,
            interval_us: newest.interval_us,
            simulated: newest.simulated,
            offline: newest.offline,
            undated: newest.undated,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    #[test]
    fn a_reading_is_stored_as_plain_json() {
        let mut measured = Measurement {
            plugin: "bme680".into(),
            name: "temperature".into(),
            value: Some(21.43),
            unit: "°C".into(),
            quality: Quality::Good,
            time_us: 1_790_000_000_000_000,
            interval_us: 5_000_000,
            simulated: false,
        };
        let shown = |measured: &Measurement| -> Value {
            let newest = Newest::from(measured);
            assert_eq!(Newest::parse(&newest.to_json()), Some(newest.clone()));
            serde_json::from_slice(&newest.to_json()).unwrap()
        };
        let expected = json!({"value": 21.43, "unit": "°C", "quality": "good",
            "time_us": 1_790_000_000_000_000_u64, "interval_us": 5_000_000});
        assert_eq!(shown(&measured), expected);
        measured.quality = Quality::Bad("no device\nanswers".into());
        measured.simulated = true;
        let bad = shown(&measured);
        assert_eq!((&bad["value"], &bad["quality"]), (&Value::Null, &json!("bad")));
        assert_eq!(
            (&bad["reason"], &bad["simulated"]),
            (&json!("no device\u{fffd}answers"), &json!(true))
        );
        assert_eq!(Newest::parse(b"{\"value\": 1}"), None);
    }
}
