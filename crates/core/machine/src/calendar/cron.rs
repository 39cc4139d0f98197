//! Parses cron expressions and matches them against wall-clock times.

use super::Parsed;
use super::date::{self, DAY, HOUR, MINUTE};
use super::field::{DAYS, HOURS, LAST_DAY, MINUTES, MONTHS, SECONDS, Set, WEEKDAYS};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Cron {
    seconds: Set,
    minutes: Set,
    hours: Set,
    days: Set,
    months: Set,
    weekdays: Set,
    /// Whether matching either day or weekday suffices. As in crontab(5), true if neither starts with `*`.
    is_either_day: bool,
    pub(super) follows_real_time: bool,
}

impl Cron {
    pub(super) fn parse(text: &str) -> Parsed<Self> {
        let mut fields: Vec<&str> = expand(text)?.split_ascii_whitespace().collect();
        if fields.len() == 5 {
            fields.insert(0, "0");
        }
        let [second, minute, hour, day, month, weekday] = fields[..] else {
            return Err(format!(
                "needs 5 fields and has {}; write minute, hour, day, month and weekday, like \
                 `30 2 * * *`; a sixth field in front gives the second",
                fields.len()
            ));
        };
        let has_star = |fields: &[&str]| fields.iter().any(|field| field.starts_with('*'));
        let hours = HOURS.parse(hour)?;
        let is_hourly = hours.at_least(0).count() == 24;
        let cron = Self {
            seconds: SECONDS.parse(second)?,
            minutes: MINUTES.parse(minute)?,
            hours,
            days: DAYS.parse(day)?,
            months: MONTHS.parse(month)?,
            weekdays: WEEKDAYS.parse(weekday)?,
            is_either_day: !has_star(&[day, weekday]),
            follows_real_time: is_hourly || has_star(&[second, minute, hour]),
        };
        if cron.first_from(0, super::HORIZON_SECONDS).is_none() {
            return Err("none of its months has such a day; for the last day, write `L`".into());
        }
        Ok(cron)
    }

    /// Returns the first match at or after `wall`, searching to the end of the year containing `horizon`.
    pub(super) fn first_from(&self, wall: i64, horizon: i64) -> Option<i64> {
        let today = wall.div_euclid(DAY);
        (date::year_of(today)..=date::year_of(horizon / DAY))
            .flat_map(|year| self.months.at_least(1).map(move |month| (year, month)))
            .flat_map(|(year, month)| self.days_from(today, year, month))
            .find_map(|day| Some(day * DAY + self.time_from(wall - day * DAY)?))
    }

    /// The matching days of one month, from `today` on.
    fn days_from(&self, today: i64, year: i64, month: i64) -> impl Iterator<Item = i64> {
        let first = date::first_of(year, month);
        let last = first + date::days_in(year, month) - 1;
        (first.max(today)..=last).filter(move |&day| {
            let by_date =
                self.days.has(day - first + 1) || (day == last && self.days.has(LAST_DAY));
            let by_weekday = self.weekdays.has(date::weekday(day));
            if self.is_either_day { by_date || by_weekday } else { by_date && by_weekday }
        })
    }

    /// Returns the first matching second of the day at or after `least`, which may be negative.
    fn time_from(&self, least: i64) -> Option<i64> {
        let parts = |set: Set, start: i64, unit: i64| {
            set.at_least((least - start) / unit).map(move |value| start + value * unit)
        };
        parts(self.hours, 0, HOUR)
            .flat_map(|hour| parts(self.minutes, hour, MINUTE))
            .find_map(|minute| parts(self.seconds, minute, 1).next())
    }
}

fn expand(text: &str) -> Parsed<&str> {
    match text.to_ascii_lowercase().as_str() {
        "@hourly" => Ok("0 * * * *"),
        "@daily" | "@midnight" => Ok("0 0 * * *"),
        "@weekly" => Ok("0 0 * * sun"),
        "@monthly" => Ok("0 0 1 * *"),
        "@yearly" | "@annually" => Ok("0 0 1 1 *"),
        other if other.starts_with('@') => {
            Err("not known; use @hourly, @daily, @weekly, @monthly, @yearly or five fields".into())
        }
        _ => Ok(text),
    }
}
