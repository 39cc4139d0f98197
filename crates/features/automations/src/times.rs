//! Rule schedules: clock times, sunrise and sunset, and weekdays.

use crate::rule::Window;
use althing_context::words::quoted;
use althing_machine::Calendar;
use althing_protocol::{Error, Result};
use chrono::{DateTime, Datelike as _};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::str::FromStr;
use sunrise::{Coordinates, SolarDay, SolarEvent};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
const DAY_MINUTES: u32 = 1_440;
const OFFSET_MS_MAX: u64 = 6 * HOUR_MS;
/// Near a pole, the next sunrise may be months away.
const SEARCHED_DAYS: u64 = 370;

/// A day of the week.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "lowercase")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum Weekday {
    Mon,
    Tue,
    Wed,
    Thu,
    Fri,
    Sat,
    Sun,
}

impl Weekday {
    /// From Monday to Sunday.
    pub const ALL: [Self; 7] =
        [Self::Mon, Self::Tue, Self::Wed, Self::Thu, Self::Fri, Self::Sat, Self::Sun];

    /// Returns the full name, such as `Monday`.
    pub fn name(self) -> &'static str {
        ["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"]
            [self as usize]
    }
}

/// A geographic location, rounded to 0.1°. That is accurate enough for solar times without revealing the address.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "AutomationPlace")]
pub struct Place {
    /// Degrees north.
    pub latitude: f64,
    /// Degrees east.
    pub longitude: f64,
}

impl Place {
    pub(crate) fn is_on_earth(self) -> bool {
        Coordinates::new(self.latitude, self.longitude).is_some()
    }

    pub(crate) fn rounded(self) -> Self {
        let round = |degrees: f64| (degrees * 10.0).round() / 10.0;
        Self { latitude: round(self.latitude), longitude: round(self.longitude) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum TimeOfDay {
    Clock { minutes: u32 },
    Sun { is_rising: bool, offset_ms: i64 },
}

impl FromStr for TimeOfDay {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        if let Some((hour, minute)) = text.split_once(':')
            && let Ok(hour @ 0..24) = hour.parse::<u32>()
            && let Ok(minute @ 0..60) = minute.parse::<u32>()
        {
            return Ok(Self::Clock { minutes: hour * 60 + minute });
        }
        Self::of_sun(&text.to_lowercase().replace(' ', "")).ok_or_else(|| {
            let text = quoted(text);
            Error::invalid(format!("time {text}: write it like 18:30, sunrise or sunset-30m, with an offset of up to 6h"))
        })
    }
}

impl TimeOfDay {
    fn of_sun(text: &str) -> Option<Self> {
        let offset = text.strip_prefix("sunrise").or(text.strip_prefix("sunset"))?;
        let size = |text| {
            let ms = u64::try_from(humantime::parse_duration(text).ok()?.as_millis()).ok()?;
            (ms <= OFFSET_MS_MAX).then_some(ms.cast_signed())
        };
        let offset_ms = match offset.split_at_checked(1) {
            Some(("+", rest)) => size(rest)?,
            Some(("-", rest)) => -size(rest)?,
            _ => offset.is_empty().then_some(0)?,
        };
        Some(Self::Sun { is_rising: text.starts_with("sunrise"), offset_ms })
    }

    fn is_before_noon(self) -> bool {
        match self {
            Self::Clock { minutes } => minutes < DAY_MINUTES / 2,
            Self::Sun { is_rising, .. } => is_rising,
        }
    }
}

/// What a rule needs to resolve its times of day to timestamps.
#[derive(Clone, Copy)]
pub(crate) struct Schedule<'a> {
    /// A POSIX time zone rule.
    pub(crate) zone: &'a str,
    pub(crate) place: Option<Place>,
    /// Active weekdays. Empty means every day.
    pub(crate) days: &'a [Weekday],
}

impl Schedule<'_> {
    pub(crate) fn check_zone(zone: &str) -> Result<()> {
        Calendar::parse("0 0 * * *", zone).map(drop)
    }

    /// Returns the next occurrence of `time` on an active weekday.
    pub(crate) fn next_due_ms(self, time: &str, after_ms: u64) -> Option<u64> {
        self.occurrences(time.parse().ok()?, after_ms).take(15).find(|ms| self.is_on_a_day(*ms))
    }

    pub(crate) fn is_on_a_day(self, ms: u64) -> bool {
        // A day ends at 00:00 on the next day. Cron numbers weekdays from Sunday.
        let end_of =
            |day: &Weekday| self.next_firing(&format!("0 0 * * {}", (*day as u8 + 2) % 7), ms);
        self.days.is_empty()
            || self.days.iter().filter_map(end_of).min() == self.next_firing("0 0 * * *", ms)
    }

    pub(crate) fn is_inside(self, window: &Window, now_ms: u64) -> bool {
        let (Ok(from), Ok(to)) = (window.from.parse(), window.to.parse()) else { return false };
        // A day can last 25 hours when DST ends.
        let recent = self.occurrences(from, now_ms.saturating_sub(DAY_MS + 2 * HOUR_MS));
        let start_ms = recent.take_while(|ms| *ms <= now_ms).last();
        let is_open = match (from, to) {
            (
                TimeOfDay::Sun { is_rising: opens_at_dawn, .. },
                TimeOfDay::Sun { is_rising: closes_at_dawn, .. },
            ) if self.sun_ms(SolarEvent::Sunrise, now_ms).is_none() => {
                // The sun stays up or down all day.
                opens_at_dawn != closes_at_dawn && opens_at_dawn == self.is_summer(now_ms)
            }
            (TimeOfDay::Clock { .. }, TimeOfDay::Clock { .. })
            | (TimeOfDay::Sun { .. }, TimeOfDay::Sun { .. }) => {
                self.ends_before_it_starts(from, to, now_ms)
            }
            _ => start_ms.is_some_and(|start_ms| now_ms < self.end_ms(from, to, start_ms)),
        };
        is_open && self.is_on_a_day(start_ms.unwrap_or(now_ms))
    }

    /// Whether the window's next end precedes its next start, meaning it is open now. Works across midnight and DST
    /// changes.
    fn ends_before_it_starts(self, from: TimeOfDay, to: TimeOfDay, now_ms: u64) -> bool {
        let [start, end] = [from, to].map(|time| self.next_ms(time, now_ms));
        match (from, to) {
            // DST skips both times, mapping them to the same instant. Use their nominal order.
            (TimeOfDay::Clock { minutes: from }, TimeOfDay::Clock { minutes: to })
                if start == end =>
            {
                (1..DAY_MINUTES / 2).contains(&((from + DAY_MINUTES - to) % DAY_MINUTES))
            }
            _ => end < start,
        }
    }

    /// Returns the window's end. In summer, 06:30 to sunrise is empty instead of lasting until the next morning.
    fn end_ms(self, from: TimeOfDay, to: TimeOfDay, start_ms: u64) -> u64 {
        let longest_ms =
            if from.is_before_noon() == to.is_before_noon() { 12 * HOUR_MS } else { 22 * HOUR_MS };
        self.next_ms(to, start_ms)
            .filter(|end_ms| *end_ms <= start_ms + longest_ms)
            .unwrap_or(start_ms)
    }

    fn is_summer(self, ms: u64) -> bool {
        let month =
            DateTime::from_timestamp_millis(ms.cast_signed()).map_or(1, |time| time.month());
        (4..=9).contains(&month) == self.place.is_some_and(|place| place.latitude > 0.0)
    }

    fn occurrences(self, time: TimeOfDay, after_ms: u64) -> impl Iterator<Item = u64> {
        std::iter::successors(self.next_ms(time, after_ms), move |ms| self.next_ms(time, *ms))
    }

    fn next_ms(self, time: TimeOfDay, after_ms: u64) -> Option<u64> {
        match time {
            TimeOfDay::Clock { minutes } => {
                self.next_firing(&format!("{} {} * * *", minutes % 60, minutes / 60), after_ms)
            }
            TimeOfDay::Sun { is_rising, offset_ms } => {
                let event = if is_rising { SolarEvent::Sunrise } else { SolarEvent::Sunset };
                let first_ms = after_ms.saturating_sub(2 * DAY_MS);
                let on_day = |day| {
                    self.sun_ms(event, first_ms + day * DAY_MS)?.checked_add_signed(offset_ms)
                };
                (0..SEARCHED_DAYS).filter_map(on_day).find(|ms| *ms > after_ms)
            }
        }
    }

    /// The time of `event` on the date of `day_ms`, if the sun crosses the horizon on that day.
    fn sun_ms(self, event: SolarEvent, day_ms: u64) -> Option<u64> {
        let Place { latitude, longitude } = self.place?;
        let date = DateTime::from_timestamp_millis(day_ms.try_into().ok()?)?.date_naive();
        let time = SolarDay::new(Coordinates::new(latitude, longitude)?, date).event_time(event)?;
        time.timestamp_millis().try_into().ok()
    }

    fn next_firing(self, cron: &str, after_ms: u64) -> Option<u64> {
        Some(Calendar::parse(cron, self.zone).ok()?.next_after(after_ms * 1_000)? / 1_000)
    }
}
