//! The time at which a picture was taken.

use chrono::{DateTime, Datelike, NaiveDate, NaiveDateTime, TimeDelta, Utc};
use serde::{Deserialize, Serialize};
use std::{fmt, ops::RangeInclusive, str::FromStr};

/// Plausible years for a photograph. Also stops `01-02-03` from parsing as the year 1.
const YEARS: RangeInclusive<i32> = 1800..=9999;
const FORMAT: &str = "%Y-%m-%dT%H:%M:%S";

/// A capture time, formatted as `2019-07-01T12:30:00` with a trailing `Z` for UTC.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Moment {
    /// Wall-clock time where the picture was taken. Never converted, so an evening photo shows as evening in any zone.
    Local(NaiveDateTime),
    /// A UTC instant whose local time zone is unknown.
    Utc(DateTime<Utc>),
}

impl Moment {
    /// The time `seconds` after the Unix epoch, if it is [plausible](Self::plausible).
    pub fn of_unix(seconds: i64) -> Option<Self> {
        Self::Utc(DateTime::from_timestamp(seconds, 0)?).plausible()
    }

    /// Filters out impossible years and the zero timestamps written by devices with no clock set.
    pub fn plausible(self) -> Option<Self> {
        /// The MP4 epoch, 1904-01-01, as a Unix timestamp.
        const MP4_EPOCH: i64 = -2_082_844_800;
        let is_unset = matches!(self, Self::Utc(time) if matches!(time.timestamp(), 0 | MP4_EPOCH));
        (!is_unset && YEARS.contains(&self.on_clock(TimeDelta::zero()).year())).then_some(self)
    }

    /// Returns the display time for a viewer at UTC offset `offset`.
    pub fn on_clock(self, offset: TimeDelta) -> NaiveDateTime {
        match self {
            Self::Local(time) => time,
            Self::Utc(time) => time.naive_utc() + offset,
        }
    }
}

impl FromStr for Moment {
    type Err = String;

    /// Accepts only formats that begin with the year, because the order of day and month would be a guess.
    fn from_str(text: &str) -> Result<Self, String> {
        let spelled = text.trim().to_uppercase().replacen(' ', "T", 1);
        let in_utc = spelled.strip_suffix('Z');
        let clock = in_utc.unwrap_or(&spelled);
        let noon = || NaiveDate::from_str(clock).ok()?.and_hms_opt(12, 0, 0);
        let time = [FORMAT, "%Y-%m-%dT%H:%M"]
            .iter()
            .find_map(|format| NaiveDateTime::parse_from_str(clock, format).ok())
            .or_else(noon);
        let moment = time.map(|time| match in_utc {
            Some(_) => Self::Utc(time.and_utc()),
            None => Self::Local(time),
        });
        moment.and_then(Self::plausible).ok_or_else(|| {
            format!("{text:?} is not a date; write it like 1965-06-01 or 1965-06-01T14:30")
        })
    }
}

impl fmt::Display for Moment {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local(time) => write!(formatter, "{}", time.format(FORMAT)),
            Self::Utc(time) => write!(formatter, "{}Z", time.format(FORMAT)),
        }
    }
}

impl TryFrom<String> for Moment {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Moment> for String {
    fn from(moment: Moment) -> Self {
        moment.to_string()
    }
}
