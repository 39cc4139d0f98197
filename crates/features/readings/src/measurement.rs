//! Measurements and their validation.

use crate::run::{Head, Point, Run};
use crate::series::{HOUR_US, MINUTE_US, NAME_BYTES_MAX, is_name, shown};
use althing_protocol::{Error, Result};

/// Maximum length of a unit.
pub(crate) const UNIT_BYTES_MAX: usize = 16;
/// Valid measurement intervals. The minimum lets an hour of values fit in one key, and the maximum is a month.
pub(crate) const INTERVAL_US: std::ops::RangeInclusive<u64> = 100_000..=31 * 24 * HOUR_US;
/// Older measurements are rejected.
const AGE_US_MAX: u64 = HOUR_US;
/// The maximum skew between two clocks on one machine.
pub const AHEAD_US_MAX: u64 = 10_000_000;

/// A value that a plugin measured, or the reason why there is none.
#[derive(Clone, Debug, PartialEq)]
pub struct Measurement {
    /// The plugin, such as `bme680`.
    pub plugin: String,
    /// The name within the plugin, such as `temperature`.
    pub name: String,
    /// The value. It is ignored if the quality is bad.
    pub value: Option<f64>,
    /// The unit, such as `°C`.
    pub unit: String,
    /// Whether the value can be trusted.
    pub quality: Quality,
    /// Time of the measurement, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// Time until the next measurement, in microseconds.
    pub interval_us: u64,
    /// Whether the value came from a simulated device.
    pub simulated: bool,
}

/// Whether a value can be trusted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Quality {
    /// The value can be trusted.
    Good,
    /// The value was correct at an unknown time. Its timestamp is the time of arrival.
    Undated,
    /// The value may be inaccurate, for the given reason.
    Uncertain(String),
    /// There is no value, for this reason.
    Bad(String),
    /// There is no value because the device is confirmed offline, as opposed to a read having failed.
    Offline,
}

impl Measurement {
    /// Reconstructs a good measurement from `point`.
    pub(crate) fn of(plugin: &str, name: &str, head: &Head, point: Point) -> Self {
        let Head { unit, interval_us, simulated } = head.clone();
        let plugin = plugin.into();
        let name = name.into();
        let value = Some(point.value);
        let time_us = point.time_us;
        Self { plugin, name, value, unit, quality: Quality::Good, time_us, interval_us, simulated }
    }

    /// The value, if there is one.
    pub(crate) fn present(&self) -> Option<f64> {
        self.value.filter(|_| !matches!(self.quality, Quality::Bad(_) | Quality::Offline))
    }

    /// Converts the measurement to a history point, if it has a value.
    pub(crate) fn point(&self) -> Option<Run<Point>> {
        let unit = self.unit.clone();
        let interval_us = self.interval_us;
        let head = Head { unit, interval_us, simulated: self.simulated };
        Some(Run { head, items: vec![Point { time_us: self.time_us, value: self.present()? }] })
    }

    /// Checks everything that does not depend on the realm.
    ///
    /// # Errors
    /// `invalid`, naming the measurement and the rule that it breaks.
    pub(crate) fn check(&self, now_us: u64) -> Result<()> {
        if !is_name(&self.plugin) || !is_name(&self.name) {
            let plugin = shown(&self.plugin);
            let name = shown(&self.name);
            return Err(Error::invalid(format!(
                "measurement {name} of plugin {plugin}: names must have 1 to {NAME_BYTES_MAX} characters from \
                 a-z 0-9 - _"
            )));
        }
        self.fault(now_us).map_or(Ok(()), |fault| {
            Err(Error::invalid(format!("measurement {}/{}: {fault}", self.plugin, self.name)))
        })
    }

    fn fault(&self, now_us: u64) -> Option<String> {
        if let Some(fault) = crate::unit::fault(&self.unit) {
            return Some(fault);
        }
        if !INTERVAL_US.contains(&self.interval_us) {
            let (least, most) = INTERVAL_US.into_inner();
            let us = self.interval_us;
            return Some(format!("interval of {us} µs: expected {least} to {most}"));
        }
        if self.time_us > now_us.saturating_add(AHEAD_US_MAX) {
            return Some("its time is ahead of this machine's clock".into());
        }
        if self.time_us.saturating_add(AGE_US_MAX) < now_us {
            let most = AGE_US_MAX / MINUTE_US;
            return Some(format!(
                "it was measured more than {most} minutes ago, which is too late"
            ));
        }
        match (&self.quality, self.value) {
            (Quality::Bad(_) | Quality::Offline, _) => None,
            (_, Some(value)) if value.is_finite() => None,
            (_, Some(value)) => Some(format!("the value {value} is not a finite number")),
            (_, None) => Some("it has no value, but its quality is not `bad`".into()),
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) const NOW_US: u64 = 1_790_000_000_000_000;

    pub(crate) fn measured(plugin: &str, name: &str, value: f64) -> Measurement {
        Measurement {
            plugin: plugin.into(),
            name: name.into(),
            value: Some(value),
            unit: "°C".into(),
            quality: Quality::Good,
            time_us: NOW_US,
            interval_us: 5_000_000,
            simulated: false,
        }
    }

    #[test]
    fn invalid_measurement_is_rejected_with_a_reason() {
        type Change = fn(&mut Measurement);
        let cases: [(Change, &str); 10] = [
            (|m| m.name = "Luft".into(), "names must have"),
            (|m| m.plugin = "a/b".into(), "names must have"),
            (|m| m.unit = "x".repeat(17), "16 bytes"),
            (|m| m.unit = "\u{7}".into(), "plain text"),
            (|m| m.time_us = 0, "too late"),
            (|m| m.time_us = 4_070_908_800_000_000, "ahead of this machine's clock"),
            (|m| m.interval_us = 0, "interval"),
            (|m| m.value = Some(f64::NAN), "NaN"),
            (|m| m.value = Some(f64::INFINITY), "inf"),
            (|m| m.value = None, "no value"),
        ];
        let good = measured("bme680", "temperature", 21.4);
        good.check(NOW_US).unwrap();
        for (change, reason) in cases {
            let mut bad = good.clone();
            change(&mut bad);
            let error = bad.check(NOW_US).unwrap_err();
            assert!(error.message.contains(reason), "{error}");
        }
        let failed = Measurement { value: None, quality: Quality::Bad("gone".into()), ..good };
        failed.check(NOW_US).unwrap();
        assert_eq!(failed.point(), None);
    }
}
