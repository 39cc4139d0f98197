//! Tracks a node's series, their latest readings, and which have stopped reporting.

use crate::newest::Newest;
use crate::series::shown;
use althing_protocol::{Error, Result};
use std::collections::BTreeMap;

/// Maximum series per plugin.
pub const PLUGIN_SERIES_MAX: usize = 64;
/// Maximum series per node.
pub const NODE_SERIES_MAX: usize = 1_024;

/// The series of a node, by `PLUGIN/NAME`.
#[derive(Default)]
pub(crate) struct Sensors(BTreeMap<String, Sensor>);

struct Sensor {
    newest: Newest,
    is_silent: bool,
}

impl Sensors {
    /// Adds the readings stored before this node started.
    pub(crate) fn remember(&mut self, known: impl IntoIterator<Item = (String, Newest)>) {
        for (name, newest) in known {
            self.0.entry(name).or_insert(Sensor { newest, is_silent: false });
        }
    }

    /// Removes each series for which `exists` returns false.
    pub(crate) fn retain(&mut self, exists: impl Fn(&str) -> bool) {
        self.0.retain(|name, _| exists(name));
    }

    /// Checks that adding this series would not exceed a limit.
    ///
    /// # Errors
    /// Returns `exhausted` if the plugin or node has too many series.
    pub(crate) fn check_room(&self, plugin: &str, name: &str) -> Result<()> {
        if self.0.contains_key(&format!("{plugin}/{name}")) {
            return Ok(());
        }
        // `0` is the character after `/`, so this range has exactly the plugin's series.
        let of_plugin = self.0.range(format!("{plugin}/")..format!("{plugin}0")).count();
        let (who, most) = if of_plugin >= PLUGIN_SERIES_MAX {
            ("the plugin", PLUGIN_SERIES_MAX)
        } else if self.0.len() >= NODE_SERIES_MAX {
            ("the node", NODE_SERIES_MAX)
        } else {
            return Ok(());
        };
        Err(Error::exhausted(format!(
            "measurement {plugin}/{}: {who} already has {most} series; delete the keys of old ones below \
             /readings",
            shown(name)
        )))
    }

    /// Whether `newest` is newer than the known reading, so that a late one cannot make a series look fresh. A known
    /// time in the future came from a wrong clock, and is ignored.
    pub(crate) fn is_newest(&self, name: &str, newest: &Newest, now_us: u64) -> bool {
        let known = self.0.get(name).map(|sensor| &sensor.newest);
        known.is_none_or(|known| newest.time_us > known.time_us || known.time_us > now_us)
    }

    /// Stores the latest reading, and returns whether the series was previously silent.
    pub(crate) fn hear(&mut self, name: &str, newest: &Newest) -> bool {
        let before =
            self.0.insert(name.to_owned(), Sensor { newest: newest.clone(), is_silent: false });
        before.is_some_and(|sensor| sensor.is_silent)
    }

    /// Returns the series that went stale since the last call, each with its last reading's time.
    pub(crate) fn fallen_silent(&mut self, now_us: u64) -> Vec<(String, u64)> {
        let mut fallen = Vec::new();
        for (name, sensor) in &mut self.0 {
            if !sensor.is_silent && sensor.newest.stale_us() < now_us {
                sensor.is_silent = true;
                fallen.push((name.clone(), sensor.newest.time_us));
            }
        }
        fallen
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measurement::tests::{NOW_US, measured};

    fn newest(after_s: u64) -> Newest {
        let mut measured = measured("a", "x", 1.0);
        measured.time_us += after_s * 1_000_000;
        Newest::from(&measured)
    }

    #[test]
    fn silence_and_recovery_are_each_reported_once() {
        let mut sensors = Sensors::default();
        let at = |after_s: u64| NOW_US + after_s * 1_000_000;
        assert!(!sensors.hear("a/x", &newest(0)));
        assert_eq!(sensors.fallen_silent(at(15)), []);
        assert_eq!(sensors.fallen_silent(at(16)), [("a/x".to_owned(), NOW_US)]);
        assert_eq!(sensors.fallen_silent(at(17)), []);
        assert!(sensors.hear("a/x", &newest(20)));
        assert!(!sensors.hear("a/x", &newest(25)));
        assert_eq!(sensors.fallen_silent(at(30)), []);
    }

    #[test]
    fn a_late_reading_is_not_the_newest_unless_the_clock_was_wrong() {
        let mut sensors = Sensors::default();
        sensors.hear("a/x", &newest(60));
        let is_newest = |after_s: u64, now_s: u64| {
            sensors.is_newest("a/x", &newest(after_s), NOW_US + now_s * 1_000_000)
        };
        assert!(is_newest(61, 61) && !is_newest(60, 61) && !is_newest(10, 61));
        assert!(is_newest(10, 11));
    }

    #[test]
    fn the_number_of_series_is_limited() {
        let mut sensors = Sensors::default();
        for n in 0..PLUGIN_SERIES_MAX {
            sensors.check_room("a", &format!("x{n}")).unwrap();
            sensors.hear(&format!("a/x{n}"), &newest(0));
        }
        let error = sensors.check_room("a", "more").unwrap_err();
        assert!(error.message.contains("64 series"), "{error}");
        sensors.check_room("a", "x1").unwrap();
        sensors.check_room("a-b", "more").unwrap();
        sensors.retain(|name| name != "a/x1");
        sensors.check_room("a", "more").unwrap();
    }
}
