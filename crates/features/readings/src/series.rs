//! Names of series, and the keys under which their readings and history are stored.

use althing_protocol::{Error, Result};
use std::{fmt, str::FromStr};

/// The newest reading of each series is stored at `/readings/NODE/PLUGIN/NAME`.
pub(crate) const READINGS: &str = "/readings/";
/// A series' history is stored under `/readings-history/NODE/PLUGIN/NAME/`.
pub(crate) const HISTORY: &str = "/readings-history/";

/// Maximum length of a node, plugin or measurement name.
pub(crate) const NAME_BYTES_MAX: usize = 64;

const SECOND_US: u64 = 1_000_000;
pub(crate) const MINUTE_US: u64 = 60 * SECOND_US;
pub(crate) const HOUR_US: u64 = 60 * MINUTE_US;
pub(crate) const DAY_US: u64 = 24 * HOUR_US;

/// Identifies a series by node, plugin and measurement name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Series {
    /// The machine that takes the measurements.
    pub node: String,
    /// The plugin that takes the measurements.
    pub plugin: String,
    /// The name within the plugin.
    pub name: String,
}

impl Series {
    /// The key of the newest reading.
    pub(crate) fn newest_key(&self) -> String {
        format!("{READINGS}{self}")
    }

    /// The key prefix of the history.
    pub(crate) fn history(&self) -> String {
        format!("{HISTORY}{self}/")
    }

    /// The series whose newest reading is stored at `key`, if any.
    pub(crate) fn of_newest(key: &[u8]) -> Option<Self> {
        std::str::from_utf8(key).ok()?.strip_prefix(READINGS)?.parse().ok()
    }
}

impl fmt::Display for Series {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.node, self.plugin, self.name)
    }
}

impl FromStr for Series {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let parts: Vec<&str> = text.splitn(4, '/').collect();
        match parts[..] {
            [node, plugin, name] if parts.iter().all(|part| is_name(part)) => {
                Ok(Self { node: node.into(), plugin: plugin.into(), name: name.into() })
            }
            _ => Err(Error::invalid(format!(
                "series {}: expected NODE/PLUGIN/NAME; `althing readings list` shows all series",
                shown(text)
            ))),
        }
    }
}

/// Returns whether `name` is a valid series name component.
pub fn is_name(name: &str) -> bool {
    let fits = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-' || b == b'_';
    (1..=NAME_BYTES_MAX).contains(&name.len()) && name.bytes().all(fits)
}

/// Truncates and quotes untrusted text for an error.
pub(crate) fn shown(text: &str) -> String {
    format!("{:?}", althing_operations::text::on_one_line(text, NAME_BYTES_MAX))
}

/// The resolution of a history key's values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    /// The measured values.
    Raw,
    /// The mean, minimum and maximum per minute.
    Minute,
    /// The mean, minimum and maximum per hour.
    Hour,
}

impl Level {
    pub(crate) const ALL: [Self; 3] = [Self::Raw, Self::Minute, Self::Hour];

    fn name(self) -> &'static str {
        match self {
            Self::Raw => "raw",
            Self::Minute => "minute",
            Self::Hour => "hour",
        }
    }

    /// The period that one value covers; 0 for raw values.
    pub(crate) fn row_us(self) -> u64 {
        match self {
            Self::Raw => 0,
            Self::Minute => MINUTE_US,
            Self::Hour => HOUR_US,
        }
    }

    /// The period that one key covers.
    pub(crate) fn key_us(self) -> u64 {
        match self {
            Self::Raw => HOUR_US,
            Self::Minute => DAY_US,
            Self::Hour => 30 * DAY_US,
        }
    }

    /// The next coarser level.
    pub(crate) fn coarser(self) -> Option<Self> {
        match self {
            Self::Raw => Some(Self::Minute),
            Self::Minute => Some(Self::Hour),
            Self::Hour => None,
        }
    }

    /// The key prefix of this level.
    pub(crate) fn prefix(self, series: &Series) -> String {
        format!("{}{}/", series.history(), self.name())
    }

    /// The key that holds the values for `time_us`. It ends with the start of its period, in seconds.
    pub(crate) fn key(self, series: &Series, time_us: u64) -> String {
        let begins_us = time_us / self.key_us() * self.key_us();
        format!("{}{:010}", self.prefix(series), begins_us / SECOND_US)
    }

    /// The time at which the values of `key` begin.
    pub(crate) fn begin_us(key: &[u8]) -> Option<u64> {
        let (_, second) = std::str::from_utf8(key).ok()?.rsplit_once('/')?;
        second.parse::<u64>().ok()?.checked_mul(SECOND_US)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn series_name_requires_three_valid_components() {
        let series: Series = "kitchen/bme680/temperature".parse().unwrap();
        assert_eq!(series.newest_key(), "/readings/kitchen/bme680/temperature");
        assert_eq!(Series::of_newest(series.newest_key().as_bytes()), Some(series));
        let long = format!("a/b/{}", "x".repeat(65));
        for text in ["", "a/b", "a/b/", "a/b/c/d", "A/b/c", "a/b/ü", "a/../c", "a/b/c\n", &long] {
            let error = text.parse::<Series>().unwrap_err();
            assert!(error.message.starts_with("series \"") && error.message.len() < 250, "{error}");
        }
    }

    #[test]
    fn history_keys_sort_chronologically() {
        let series: Series = "a/b/c".parse().unwrap();
        let time_us = 1_790_003_999 * SECOND_US;
        let key = Level::Raw.key(&series, time_us);
        assert_eq!(key, "/readings-history/a/b/c/raw/1790002800");
        assert_eq!(Level::begin_us(key.as_bytes()), Some(1_790_002_800 * SECOND_US));
        assert!(Level::Raw.key(&series, 5) < key);
        assert_eq!(
            Level::Minute.key(&series, time_us),
            "/readings-history/a/b/c/minute/1789948800"
        );
    }
}
