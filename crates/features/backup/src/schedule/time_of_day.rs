//! The time of day at which a backup begins.

use althing_context::tzdata;
use althing_protocol::{Error, Result};
use jiff::{Timestamp, ToSpan, civil::Time, tz::TimeZone};
use std::time::Duration;

const DAY: Duration = Duration::from_hours(24);

/// A wall-clock time that recurs every N days.
#[derive(Clone, Debug)]
pub struct TimeOfDay {
    time: Time,
    /// The name of the time zone, or empty for the system's.
    zone_name: String,
    zone_at_start: TimeZone,
    days: usize,
}

impl TimeOfDay {
    /// Parses the schedule settings. An empty `zone` selects the system time zone.
    ///
    /// # Errors
    /// `invalid`, naming the setting.
    pub fn parse(at: &str, zone: &str, interval: Duration) -> Result<Self> {
        let time = Time::strptime("%H:%M", at).map_err(|_| {
            Error::invalid(format!(
                "backup.at {at:?}: is not a time of day; write it like \"03:00\""
            ))
        })?;
        let zone_at_start = find_zone(zone).map_err(|error| error.at("backup.zone"))?;
        if !interval.as_nanos().is_multiple_of(DAY.as_nanos()) {
            return Err(Error::invalid(
                "backup.at: requires a backup.interval of whole days; write that like \"24h\" or \"7d\"",
            ));
        }
        let days = (interval.as_secs() / DAY.as_secs()) as usize;
        Ok(Self { time, zone_name: zone.into(), zone_at_start, days })
    }

    /// The start of the next backup after `last_us`. None if the date is out of range.
    pub(super) fn next_us(&self, last_us: u64) -> Option<u64> {
        // An update of tzdata applies without a restart, but its removal must not stop the backups.
        let zone = find_zone(&self.zone_name).unwrap_or_else(|_| self.zone_at_start.clone());
        let last = Timestamp::from_microsecond(last_us.try_into().ok()?).ok()?;
        let days = zone.to_datetime(last).date().series(1.day());
        // A time that DST skips moves forward by the gap, and one that it repeats is the earlier.
        let starts = days.filter_map(|day| zone.to_timestamp(day.to_datetime(self.time)).ok());
        let next = starts.filter(|start| *start > last).nth(self.days.saturating_sub(1))?;
        next.as_microsecond().try_into().ok()
    }
}

fn find_zone(name: &str) -> Result<TimeZone> {
    if name.is_empty() { tzdata::of_machine() } else { tzdata::named(name) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backup_starts_once_per_night_across_dst_changes() {
        let us = |time| str::parse::<Timestamp>(time).unwrap().as_microsecond() as u64;
        for (days, last, next) in [
            (1, "2026-01-10T12:00:00+01:00", "2026-01-11T02:30:00+01:00"),
            (1, "2026-01-10T01:00:00+01:00", "2026-01-10T02:30:00+01:00"),
            (1, "2026-03-28T02:30:00+01:00", "2026-03-29T03:30:00+02:00"),
            (1, "2026-10-25T02:30:01+02:00", "2026-10-26T02:30:00+01:00"),
            (7, "2026-10-22T02:30:01+02:00", "2026-10-29T02:30:00+01:00"),
        ] {
            let at = TimeOfDay::parse("2:30", "europe/berlin", DAY * days).unwrap();
            assert_eq!(at.next_us(us(last)), Some(us(next)), "{last}");
        }
    }

    #[test]
    fn leading_zeros_and_spaces_are_optional() {
        for at in ["03:05", "3:5", " 3:05"] {
            assert_eq!(TimeOfDay::parse(at, "UTC", DAY).unwrap().next_us(0), Some(11_100_000_000));
        }
    }

    #[test]
    fn errors_name_the_invalid_setting() {
        for (at, zone, interval, words) in [
            ("24:00", "", DAY, "backup.at"),
            ("03:00", "Berlin", DAY, "backup.zone"),
            ("03:00", "", DAY / 4, "whole days"),
        ] {
            assert!(TimeOfDay::parse(at, zone, interval).unwrap_err().message.contains(words));
        }
    }
}
