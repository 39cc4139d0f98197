//! The events of schedules and sensors.

use serde::{Deserialize, Serialize};

/// One of the manifest's `schedules` is due.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Firing {
    /// The schedule's name.
    pub name: String,
    /// The scheduled time, in microseconds since the Unix epoch.
    pub due_us: u64,
    /// Stays the same if the firing is delivered again. Use it as an idempotency key.
    pub id: String,
}

impl Firing {
    pub(super) const TOPIC: &str = "schedule";

    /// Creates a firing for a test.
    pub fn new(name: &str, due_us: u64) -> Self {
        Self { name: name.into(), due_us, id: format!("{name}-{due_us}") }
    }
}

/// A new measurement in one of the manifest's `readings`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Reading {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The value, unless the quality is `bad`.
    pub value: Option<f64>,
    /// The unit.
    pub unit: String,
    /// `good`, `uncertain` or `bad`.
    pub quality: String,
    /// The time of the measurement, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// Whether three measurements have been missed since this one.
    pub stale: bool,
    /// Whether the age of the value is unknown, as with a retained MQTT message.
    #[serde(default)]
    pub undated: bool,
}

impl Reading {
    pub(super) const TOPIC: &str = "reading";

    /// Creates a fresh reading for a test. `None` stands for a faulty sensor.
    pub fn new(series: &str, value: Option<f64>, time_us: u64) -> Self {
        Self {
            series: series.into(),
            value,
            unit: String::new(),
            quality: if value.is_some() { "good" } else { "bad" }.into(),
            time_us,
            stale: false,
            undated: false,
        }
    }
}
