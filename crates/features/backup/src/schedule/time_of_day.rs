//! The time of day at which a backup begins.

use althing_protocol::{Error, Result};
use chrono::{DateTime, Local, NaiveDate, NaiveTime, TimeDelta, TimeZone};
use chrono_tz::{TZ_VARIANTS, Tz};
use std::time::Duration;

const DAY: Duration = Duration::from_hours(24);

/// A wall-clock time that recurs every N days.
#[derive(Clone, Copy, Debug)]
pub struct TimeOfDay {
    time: NaiveTime,
    /// The time zone, or `None` for the system's.
    zone: Option<Tz>,
    days: usize,
}

impl TimeOfDay {
    /// Parses the schedule settings. An empty `zone` selects the system time zone.
    ///
    /// # Errors
    /// `invalid`, naming the setting.
    pub fn parse(at: &str, zone: &str, interval: Duration) -> Result<Self> {
        let time = NaiveTime::parse_from_str(at, "%H:%M").map_err(|_| {
            Error::invalid(format!(
                "backup.at {at:?}: is not a time of day; write it like \"03:00\""
            ))
        })?;
        let named = TZ_VARIANTS.iter().find(|it| it.name().eq_ignore_ascii_case(zone));
        if named.is_none() && !zone.is_empty() {
            return Err(Error::invalid(format!(
                "backup.zone {zone:?}: is not a known time zone; write it like \"Europe/Berlin\""
            )));
        }
        if !interval.as_nanos().is_multiple_of(DAY.as_nanos()) {
            return Err(Error::invalid(
                "backup.at: requires a backup.interval of whole days; write that like \"24h\" or \"7d\"",
            ));
        }
        Ok(Self { time, zone: named.copied(), days: (interval.as_secs() / DAY.as_secs()) as usize })
    }

    /// The start of the next backup after `last_us`. None if the date is out of range.
    pub(super) fn next_us(self, last_us: u64) -> Option<u64> {
        match self.zone {
            Some(zone) => self.next_in(&zone, last_us),
            None => self.next_in(&Local, last_us),
        }
    }

    fn next_in(self, zone: &impl TimeZone, last_us: u64) -> Option<u64> {
        let last = DateTime::from_timestamp_micros(last_us.try_into().ok()?)?.with_timezone(zone);
        let start_on = |day: NaiveDate| {
            let (wall, real) =
                (day.and_time(self.time), |wall| zone.from_local_datetime(&wall).earliest());
            // If DST skips this time, start an hour later.
            real(wall).or_else(|| real(wall.checked_add_signed(TimeDelta::hours(1))?))
        };
        let mut starts = last.date_naive().iter_days().filter_map(start_on).filter(|it| *it > last);
        starts.nth(self.days.saturating_sub(1))?.timestamp_micros().try_into().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backup_starts_once_per_night_across_dst_changes() {
        let us = |time| DateTime::parse_from_rfc3339(time).unwrap().timestamp_micros() as u64;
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
