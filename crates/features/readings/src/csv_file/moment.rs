//! Parses dates, times and time zones in the formats used by loggers and spreadsheets.

use super::{List, words};
use crate::series::DAY_US;
use althing_context::tzdata;
use chrono::{Datelike, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta};
use jiff::{
    Timestamp,
    tz::{AmbiguousOffset, Offset, TimeZone},
};
use std::{fmt, ops::Range};

/// A number is read as a Unix timestamp if it falls in this range: the years 2000 to 2099.
const EPOCH_S: Range<i64> = 946_684_800..4_102_444_800;
const NAMED_MONTHS: [&str; 5] = ["%d-%B-%Y", "%d %B %Y", "%d. %B %Y", "%B %d, %Y", "%B %d %Y"];
const ZONE_AREAS: &str = "Africa America Antarctica Arctic Asia Atlantic Australia Brazil Canada Chile Etc \
     Europe Indian Mexico Pacific US";

/// The order of the parts of a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Order {
    /// Day, month, year
    Dmy,
    /// Month, day, year
    Mdy,
    /// Year, month, day
    Ymd,
}

impl Order {
    pub(super) const ALL: [Self; 3] = [Self::Dmy, Self::Mdy, Self::Ymd];

    /// The option that selects this order.
    pub(super) fn flag(self) -> &'static str {
        match self {
            Self::Dmy => "--dates dmy",
            Self::Mdy => "--dates mdy",
            Self::Ymd => "--dates ymd",
        }
    }
}

/// A time as it is written in a file.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Stamp {
    dates: Dates,
    pub(super) clock: Clock,
}

impl Stamp {
    /// Parses a date with an optional time of day.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (dates, rest) = numbered_date(text).or_else(|| named_date(text))?;
        let mut clock = match rest.trim_start_matches([' ', ',', 'T', 't', '_']) {
            "" => Clock::default(),
            clock => Clock::parse(clock)?,
        };
        // In ISO 8601, `T04:00-05:00` has an offset and is never a range.
        if rest.starts_with('T') && clock.zone.is_some() {
            clock.end_minute = None;
        }
        Some(Self { dates, clock })
    }

    /// Parses a Unix timestamp in seconds, milliseconds, microseconds or nanoseconds.
    pub(super) fn of_epoch(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, "0"));
        let whole = whole.parse::<i64>().ok()?;
        let mut scales = [1, 1_000, 1_000_000, 1_000_000_000].into_iter();
        let scale = scales.find(|scale| EPOCH_S.contains(&(whole / scale)))?;
        let fraction = format!("0.{fraction}").parse::<f64>().ok()?;
        let part_us = ((whole % scale) as f64 + fraction) * 1e6 / scale as f64;
        let us = (whole / scale * 1_000_000).checked_add(part_us.round() as i64)?;
        let time = chrono::DateTime::from_timestamp_micros(us)?;
        let zone = FixedOffset::east_opt(0).map(Zone::Fixed);
        let clock = Clock { us: us % DAY_US.cast_signed(), zone, ..Clock::default() };
        Some(Self { dates: Dates::unambiguous(Some(time.date_naive())), clock })
    }

    /// Whether the date has a form like `24.06.11` or `24-Jun-11`.
    pub(super) fn is_usually_day_first(&self) -> bool {
        self.dates.is_usually_day_first
    }

    /// Whether the date is only valid in an order that is unusual for its form, like `10.15.30`.
    pub(super) fn needs_unusual_order(&self) -> bool {
        self.dates.is_usually_day_first && self.dates.dmy.is_none()
    }

    /// Keeps only the day-first interpretation, if that is the convention for this date format.
    pub(super) fn assume_usual_order(&mut self) {
        if self.dates.is_usually_day_first {
            self.dates = Dates::unambiguous(self.dates.dmy);
        }
    }

    pub(super) fn local(&self, order: Order) -> Option<NaiveDateTime> {
        let midnight = self.dates.in_order(order)?.and_time(NaiveTime::MIN);
        midnight.checked_add_signed(TimeDelta::microseconds(self.clock.us))
    }
}

/// A date's interpretation in each [`Order`], where valid.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Dates {
    dmy: Option<NaiveDate>,
    mdy: Option<NaiveDate>,
    ymd: Option<NaiveDate>,
    is_usually_day_first: bool,
}

impl Dates {
    fn unambiguous(date: Option<NaiveDate>) -> Self {
        Self { dmy: date, mdy: date, ymd: date, is_usually_day_first: false }
    }

    fn in_order(&self, order: Order) -> Option<NaiveDate> {
        match order {
            Order::Dmy => self.dmy,
            Order::Mdy => self.mdy,
            Order::Ymd => self.ymd,
        }
    }
}

/// Parses a date like `2026-01-20` at the beginning of `text`, and returns the rest too.
fn numbered_date(text: &str) -> Option<(Dates, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit() && !"-./".contains(c));
    let (date, rest) = text.split_at(end.unwrap_or(text.len()));
    let [a, b, c] = date.split(['-', '.', '/']).collect::<Vec<_>>()[..] else { return None };
    let dates = if a.len() == 4 {
        Dates::unambiguous(date_of(a, b, c))
    } else {
        Dates {
            dmy: date_of(c, b, a),
            mdy: date_of(c, a, b),
            ymd: date_of(a, b, c),
            is_usually_day_first: date.contains('.'),
        }
    };
    let is_valid = dates.dmy.is_some() || dates.mdy.is_some() || dates.ymd.is_some();
    is_valid.then_some((dates, rest))
}

fn date_of(year: &str, month: &str, day: &str) -> Option<NaiveDate> {
    let century = match year.len() {
        2 => 2000,
        4 => 0,
        _ => return None,
    };
    let year = century + year.parse::<i32>().ok()?;
    NaiveDate::from_ymd_opt(year, month.parse().ok()?, day.parse().ok()?)
}

/// Parses a date like `Jan 20, 2026` at the beginning of `text`, and returns the rest too.
fn named_date(text: &str) -> Option<(Dates, &str)> {
    let read = |format: &&str| NaiveDate::parse_and_remainder(text, format).ok();
    let (date, rest) = NAMED_MONTHS.iter().find_map(read)?;
    if date.year() >= 100 {
        return Some((Dates::unambiguous(Some(date)), rest));
    }
    let mut dates = Dates::unambiguous(Some(date.with_year(2000 + date.year())?));
    // In `24-Jun-11`, either number can be the year.
    if text.starts_with(|c: char| c.is_ascii_digit()) {
        let year = 2000 + date.day().cast_signed();
        dates.ymd = NaiveDate::from_ymd_opt(year, date.month(), date.year().cast_unsigned());
        dates.is_usually_day_first = true;
    }
    Some((dates, rest))
}

/// A time of day.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Clock {
    /// Microseconds since midnight. `24:00` is a full day.
    pub(super) us: i64,
    pub(super) zone: Option<Zone>,
    /// The time is followed by an unknown or ambiguous zone.
    pub(super) has_unknown_zone: bool,
    /// The possible range end in `04:00-05:00`. Telling a range from a UTC offset requires the entire column.
    pub(super) end_minute: Option<u16>,
}

impl Clock {
    /// Parses `14:10:05.5`, `14.10`, `14h10`, `2:10 PM` or `14 Uhr`, with an optional zone or range end.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (before, text) = text.split_at(text.find(|c: char| c.is_ascii_digit())?);
        let (numbers, rest) = ClockNumbers::parse(text)?;
        let has_minute = text.len() - rest.len() > 2;
        let mut rest = rest.trim();
        let is_am = List::Am.contains(before.trim()) || skip_word(List::Am, &mut rest);
        let is_pm = List::Pm.contains(before.trim()) || skip_word(List::Pm, &mut rest);
        let has_o_clock = skip_word(List::OClock, &mut rest);

        let hour = if is_pm {
            hour_after_noon(numbers.hour)?
        } else if is_am {
            hour_before_noon(numbers.hour)?
        } else if before.is_empty() && (has_minute || has_o_clock) {
            numbers.hour
        } else {
            return None;
        };
        let seconds = hour * 3600.0 + numbers.minute * 60.0 + numbers.second;
        if numbers.minute >= 60.0 || numbers.second >= 61.0 || seconds > 86_400.0 {
            return None;
        }

        let end_minute = range_end_minute(rest);
        let zone = zone_after_time(rest);
        let has_unknown_zone = zone.is_none() && (is_abbreviation(rest) || has_zone_area(rest));
        let is_understood =
            rest.is_empty() || zone.is_some() || has_unknown_zone || end_minute.is_some();
        let us = (seconds * 1e6).round() as i64;
        is_understood.then_some(Self { us, zone, has_unknown_zone, end_minute })
    }
}

/// Advances `text` past a leading word from `list`. Returns whether there was one.
fn skip_word(list: List, text: &mut &str) -> bool {
    let Some(rest) = list.strip_from(text) else { return false };
    *text = rest.trim();
    true
}

fn hour_before_noon(hour: f64) -> Option<f64> {
    (hour <= 12.0).then_some(hour % 12.0)
}

/// Converts a PM hour to 24-hour time. Also accepts the redundant `14:10 PM`.
fn hour_after_noon(hour: f64) -> Option<f64> {
    (hour < 24.0).then_some(hour % 12.0 + 12.0)
}

/// The minute of the day in a suffix like `-05:00`, read as the end of a range.
fn range_end_minute(suffix: &str) -> Option<u16> {
    let end = suffix.strip_prefix(['-', '–', '~'])?;
    if !end.contains([':', '.']) {
        return None;
    }
    let (numbers, rest) = ClockNumbers::parse(end.trim())?;
    rest.is_empty().then_some((numbers.hour * 60.0 + numbers.minute) as u16)
}

fn zone_after_time(suffix: &str) -> Option<Zone> {
    if let Some(offset) = offset(suffix) {
        return Some(Zone::Fixed(offset));
    }
    // Only names like `Europe/Berlin` are unambiguous. `CET` may or may not include DST.
    if !suffix.contains('/') {
        return None;
    }
    tzdata::named(suffix).ok().map(Zone::Named)
}

/// The numbers of a time of day, as written and not yet checked.
struct ClockNumbers {
    hour: f64,
    minute: f64,
    second: f64,
}

impl ClockNumbers {
    /// Parses the beginning of `text`, and returns the rest too.
    fn parse(text: &str) -> Option<(Self, &str)> {
        let (hour, rest) = text.split_at(leading_digits(text));
        let hour = f64::from(hour.parse::<u8>().ok()?);

        let Some((part, len)) = next_clock_part(rest) else {
            return Some((Self { hour, minute: 0.0, second: 0.0 }, rest));
        };
        let (minute, rest) = part.split_at(len);
        let minute = minute.parse().ok()?;

        let Some((part, mut len)) = next_clock_part(rest) else {
            return Some((Self { hour, minute, second: 0.0 }, rest));
        };
        if let Some(fraction) = part[len..].strip_prefix(['.', ',']) {
            len += 1 + leading_digits(fraction);
        }
        let (second, rest) = part.split_at(len);
        let second = second.replace(',', ".").parse().ok()?;
        Some((Self { hour, minute, second }, rest))
    }
}

/// If `text` begins with a separator and minutes or seconds, returns the text after the separator and the
/// number of digits.
fn next_clock_part(text: &str) -> Option<(&str, usize)> {
    let part = text.strip_prefix([':', '.', 'h', '時', '时', '分'])?;
    let len = leading_digits(part);
    // A single digit is only unambiguous after a colon: `14.5` may mean 14:30.
    let is_clear = len == 2 || (len == 1 && text.starts_with(':'));
    is_clear.then_some((part, len))
}

fn leading_digits(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_digit).count()
}

/// Whether `word` looks like the abbreviation of a zone.
fn is_abbreviation(word: &str) -> bool {
    let is_capitals = (3..=5).contains(&word.len()) && word.bytes().all(|b| b.is_ascii_uppercase());
    is_capitals && word.ends_with(['T', 'Z', 'K']) && !List::NoZone.contains(word)
}

/// Whether `text` begins like the name of a zone. Such a name must not be ignored where tzdata lacks it.
pub(super) fn has_zone_area(text: &str) -> bool {
    text.split_once('/').is_some_and(|(area, _)| ZONE_AREAS.split(' ').any(|it| it == area))
}

/// Parses a UTC offset such as `Z`, `UTC`, `+01:00`, `-0500` or `GMT+1`.
fn offset(text: &str) -> Option<FixedOffset> {
    let text = text.to_ascii_uppercase().replace('−', "-");
    let bare = ["UTC", "GMT", "Z"].iter().find_map(|name| text.strip_prefix(name));
    if bare == Some("") {
        return FixedOffset::east_opt(0);
    }
    let signed = bare.unwrap_or(&text).trim_start();
    let digits = signed.strip_prefix(['+', '-'])?;
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "0"),
    };
    let hours = i32::from(hours.parse::<u8>().ok()?);
    let minutes = i32::from(minutes.parse::<u8>().ok()?);
    let seconds = hours * 3600 + minutes * 60;
    FixedOffset::east_opt(if signed.starts_with('-') { -seconds } else { seconds })
}

/// The instants that a local time can mean, in microseconds since the Unix epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moments {
    pub(super) earliest_us: i64,
    pub(super) latest_us: i64,
}

impl Moments {
    /// Returns whether the time falls in the hour repeated when DST ends.
    pub(super) fn is_ambiguous(&self) -> bool {
        self.earliest_us != self.latest_us
    }
}

/// The time zone found in a column title.
pub(super) enum TitleZone {
    Known(Zone),
    /// The title appears to contain a zone, but it is unknown or ambiguous.
    Unclear,
    Absent,
}

/// The zone for times that have no offset.
#[derive(Clone, Debug, PartialEq)]
pub enum Zone {
    /// The same offset all year.
    Fixed(FixedOffset),
    /// An IANA time zone.
    Named(TimeZone),
}

impl Zone {
    /// Parses a zone name or UTC offset.
    pub fn parse(text: &str) -> Result<Self, String> {
        if let Some(offset) = offset(text) {
            return Ok(Self::Fixed(offset));
        }
        let refused = |error| format!("{error}. An offset like +01:00 works too");
        tzdata::named(text).map(Self::Named).map_err(|error| refused(error.message))
    }

    /// The zone in a title like `time (UTC)` or `Date Time, GMT+01:00`.
    pub(super) fn in_title(title: &str) -> TitleZone {
        let joined = title.replace("UTC ", "UTC").replace("GMT ", "GMT");
        let marks = [' ', '(', ')', '[', ']', ','];
        // Skip short words, which may match a zone name such as `GB` by accident.
        let words = title.split(marks).chain(joined.split(marks)).filter(|word| word.len() > 2);
        let suffix = title.rsplit('_').next().filter(|word| word.eq_ignore_ascii_case("utc"));
        if let Some(zone) = words.chain(suffix).rev().find_map(|word| Self::parse(word).ok()) {
            TitleZone::Known(zone)
        } else if title.split(marks).any(has_zone_area)
            || words::split(title).any(|it| is_abbreviation(it) || List::ZoneHint.contains(it))
        {
            TitleZone::Unclear
        } else {
            TitleZone::Absent
        }
    }

    /// Resolves a local time to its possible instants. Returns `None` in the hour skipped when DST starts.
    pub(super) fn moments(&self, local: NaiveDateTime) -> Option<Moments> {
        let local = local.and_utc();
        let (earlier_s, later_s) = match self {
            Self::Fixed(offset) => (offset.local_minus_utc(), offset.local_minus_utc()),
            Self::Named(zone) => {
                let civil =
                    Offset::UTC.to_datetime(Timestamp::from_second(local.timestamp()).ok()?);
                match zone.to_ambiguous_timestamp(civil).offset() {
                    AmbiguousOffset::Unambiguous { offset } => (offset.seconds(), offset.seconds()),
                    AmbiguousOffset::Fold { before, after } => (before.seconds(), after.seconds()),
                    AmbiguousOffset::Gap { .. } => return None,
                }
            }
        };
        let utc_us = |offset_s: i32| local.timestamp_micros() - i64::from(offset_s) * 1_000_000;
        Some(Moments { earliest_us: utc_us(earlier_s), latest_us: utc_us(later_s) })
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fixed(offset) if offset.local_minus_utc() == 0 => f.write_str("UTC"),
            Self::Fixed(offset) => write!(f, "UTC{offset}"),
            Self::Named(zone) => f.write_str(zone.iana_name().unwrap_or_default()),
        }
    }
}
