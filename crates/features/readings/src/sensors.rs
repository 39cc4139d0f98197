//! The series of one node: which there are, when each was measured last, and which are silent.

use crate::newest::Newest;
use crate::series::shown;
use althing_protocol::{Error, Result};
use std::collections::BTreeMap;

/// Series of one plugin.
pub const PLUGIN_SERIES_MAX: usize = 64;
/// Series of one node.
pub const NODE_SERIES_MAX: usize = 1_024;

/// The series of a node, by `PLUGIN/NAME`: the newest reading, and whether the series is silent.
#[derive(Default)]
pub(crate) struct Sensors(BTreeMap<String, (Newest, bool)>);

impl Sensors {
    /// Adds what the realm knows from before this node was started.
    pub(crate) fn remember(&mut self, known: impl IntoIterator<Item = (String, Newest)>) {
        for (name, newest) in known {
            self.0.entry(name).or_insert((newest, false));
        }
    }

    /// Forgets the series that `exists` no longer.
    pub(crate) fn retain(&mut self, exists: impl Fn(&str) -> bool) {
        self.0.retain(|name, _| exists(name));
    }

    /// Whether there is room for this series.
    ///
    /// # Errors
    /// `exhausted`, when the plugin or the node has too many.
    pub(crate) fn check_room(&self, plugin: &str, name: &str) -> Result<()> {
        if self.0.contains_key(&format!("{plugin}/{name}")) {
            return Ok(());
        }
        // The sign after a slash ends what begins with the plugin's name.
        let of_plugin = self.0.range(format!("{plugin}/")..format!("{plugin}0")).count();
        let (who, most) = match () {
            () if of_plugin >= PLUGIN_SERIES_MAX => ("the plugin", PLUGIN_SERIES_MAX),
            () if self.0.len() >= NODE_SERIES_MAX => ("the node", NODE_SERIES_MAX),
            () => return Ok(()),
        };
        Err(Error::exhausted(format!(
            "measurement {plugin}/{}: {who} has {most} series already; delete the keys of old ones below \
             /readings",
            shown(name)
        )))
    }

    /// Whether `newest` is the newest reading of the series: a late one makes no reading fresh. A time
    /// that lies in the future is that of a clock which was wrong, and counts for nothing.
    pub(crate) fn is_newest(&self, name: &str, newest: &Newest, now_us: u64) -> bool {
        let known = self.0.get(name);
        known.is_none_or(|(known, _)| newest.time_us > known.time_us || known.time_us > now_us)
    }

    /// Notes a newest reading. True if the series was silent before.
    pub(crate) fn hear(&mut self, name: &str, newest: &Newest) -> bool {
        let before = self.0.insert(name.to_owned(), (newest.clone(), false));
        before.is_some_and(|(_, is_silent)| is_silent)
    }

    /// The series that fell silent since the last time, each with the time of its last reading.
    pub(crate) fn fallen_silent(&mut self, now_us: u64) -> Vec<(String, u64)> {
        let fell = |(name, (newest, is_silent)): (&String, &mut (Newest, bool))| {
            let fell = !*is_silent && newest.stale_us() < now_us;
            *is_silent |= fell;
            fell.then(|| (name.clone(), newest.time_us))
        };
        self.0.iter_mut().filter_map(fell).collect()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::measurement::tests::{NOW_US, measured};

    fn newest(after_s: u64) -> Newest {
        let mut measured = measured("a", "x", 1.0);
        measured.time_us += after_s * 1_000_000;
        Newest::from(&measured)
    }

    #[test]
    fn a_silence_is_reported_once_and_so_is_its_end() {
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
    fn there_is_room_for_so_many_series() {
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
