//! Dates and times as loggers and spreadsheets write them, and their time zones.

use super::words;
use crate::series::DAY_US;
use chrono::{Datelike, FixedOffset, NaiveDate, NaiveDateTime, NaiveTime, TimeDelta, TimeZone};
use chrono_tz::{TZ_VARIANTS, Tz};
use std::{fmt, ops::Range};

/// A number counts from the Unix epoch if it stands for a time in these seconds: the years 2000 to 2099.
const EPOCH_S: Range<i64> = 946_684_800..4_102_444_800;
const NAMED_MONTHS: [&str; 5] = ["%d-%B-%Y", "%d %B %Y", "%d. %B %Y", "%B %d, %Y", "%B %d %Y"];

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

/// A time as a file has it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Stamp {
    /// The date in each [`Order`]. A date with one meaning has that meaning in all three.
    dates: Dates,
    pub(super) clock: Clock,
}

impl Stamp {
    /// A date, with or without a time of day.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (dates, rest) = numbered_date(text).or_else(|| named_date(text))?;
        let mut clock = match rest.trim_start_matches([' ', ',', 'T', 't', '_']) {
            "" => Clock::default(),
            clock => Clock::parse(clock)?,
        };
        // ISO 8601 has no such ranges.
        clock.end_minute.take_if(|_| rest.starts_with('T') && clock.zone.is_some());
        Some(Self { dates, clock })
    }

    /// Seconds, milliseconds, microseconds or nanoseconds since the Unix epoch.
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
        Some(Self { dates: [Some(time.date_naive()); 3], clock })
    }

    pub(super) fn local(&self, order: Order) -> Option<NaiveDateTime> {
        let midnight = self.dates[order as usize]?.and_time(NaiveTime::MIN);
        midnight.checked_add_signed(TimeDelta::microseconds(self.clock.us))
    }
}

type Dates = [Option<NaiveDate>; 3];

fn numbered_date(text: &str) -> Option<(Dates, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit() && !"-./".contains(c));
    let (date, rest) = text.split_at(end.unwrap_or(text.len()));
    let [a, b, c] = date.split(['-', '.', '/']).collect::<Vec<_>>()[..] else { return None };
    let of = |year: &str, month: &str, day: &str| {
        let century = [(2, 2000), (4, 0)].into_iter().find(|(len, _)| *len == year.len())?.1;
        let year = year.parse::<i32>().ok()? + century;
        NaiveDate::from_ymd_opt(year, month.parse().ok()?, day.parse().ok()?)
    };
    let dates = match a.len() {
        4 => [of(a, b, c); 3],
        // No country writes the month first between dots.
        _ if date.contains('.') => [of(c, b, a); 3],
        _ => [of(c, b, a), of(c, a, b), of(a, b, c)],
    };
    dates.iter().any(Option::is_some).then_some((dates, rest))
}

fn named_date(text: &str) -> Option<(Dates, &str)> {
    let read = |format: &&str| NaiveDate::parse_and_remainder(text, format).ok();
    let (date, rest) = NAMED_MONTHS.iter().find_map(read)?;
    let date = if date.year() < 100 { date.with_year(2000 + date.year())? } else { date };
    Some(([Some(date); 3], rest))
}

/// A time of day.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct Clock {
    /// Since midnight. `24:00` is a whole day.
    pub(super) us: i64,
    pub(super) zone: Option<Zone>,
    /// An abbreviation with several meanings, or with none that we know, follows the time.
    pub(super) has_unknown_zone: bool,
    /// The second time in `04:00-05:00`. Only the whole column tells a range from an offset.
    pub(super) end_minute: Option<u16>,
}

impl Clock {
    /// `14:10:05.5`, `14.10`, `14h10`, `2:10 PM` or `14 Uhr`, perhaps with a zone or a second time.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (before, text) = text.split_at(text.find(|c: char| c.is_ascii_digit())?);
        let ([hour, minute, second], rest) = clock_numbers(text)?;
        let (has_minute, mut rest) = (text.len() - rest.len() > 2, rest.trim());
        let mut follows =
            |list| words::behind(list, rest).map(|behind| rest = behind.trim()).is_some();
        let [am, pm] = ["am", "pm"].map(|half| words::is(half, before.trim()) || follows(half));
        let is_clock = follows("o-clock") || has_minute;
        let hour = match am || pm {
            true if hour <= 12.0 => hour % 12.0 + if pm { 12.0 } else { 0.0 },
            false if before.is_empty() && is_clock => hour,
            _ => (pm && hour < 24.0).then_some(hour)?,
        };
        let seconds = hour * 3600.0 + minute * 60.0 + second;
        if minute >= 60.0 || second >= 61.0 || seconds > 86_400.0 {
            return None;
        }
        let end = rest.strip_prefix(['-', '–', '~']).filter(|end| end.contains([':', '.']));
        let end = end.and_then(|end| clock_numbers(end.trim())).filter(|(_, rest)| rest.is_empty());
        let end_minute = end.map(|([hour, minute, _], _)| (hour * 60.0 + minute) as u16);
        // `CET` behind a time may stand for the whole year, or only for the winter.
        let zone = Some(rest).filter(|rest| rest.contains('/')).and_then(|it| it.parse().ok());
        let zone = offset(rest).map(Zone::Fixed).or(zone.map(Zone::Named));
        let has_unknown_zone = zone.is_none() && is_abbreviation(rest);
        let us = (seconds * 1e6).round() as i64;
        let is_understood = rest.is_empty() || zone.is_some() || has_unknown_zone || end.is_some();
        is_understood.then_some(Self { us, zone, has_unknown_zone, end_minute })
    }
}

/// The hour, the minute and the second at the beginning of `text`, and the rest.
fn clock_numbers(text: &str) -> Option<([f64; 3], &str)> {
    let digits = |text: &str| text.bytes().take_while(u8::is_ascii_digit).count();
    let (hour, mut rest) = text.split_at(digits(text));
    let mut numbers = [hour.parse::<u8>().ok()?.into(), 0.0, 0.0];
    for (at, number) in numbers.iter_mut().enumerate().skip(1) {
        let Some(part) = rest.strip_prefix([':', '.', 'h', '時', '时', '分']) else { break };
        let mut end = digits(part);
        // `14.5` may be half past two.
        if end != 2 && !(end == 1 && rest.starts_with(':')) {
            break;
        }
        if let Some(fraction) = part[end..].strip_prefix(['.', ',']).filter(|_| at == 2) {
            end += 1 + digits(fraction);
        }
        (*number, rest) = (part[..end].replace(',', ".").parse().ok()?, &part[end..]);
    }
    Some((numbers, rest))
}

/// Whether `word` looks like the abbreviation of a zone.
fn is_abbreviation(word: &str) -> bool {
    let is_capitals = (3..=5).contains(&word.len()) && word.bytes().all(|b| b.is_ascii_uppercase());
    is_capitals && word.ends_with(['T', 'Z', 'K']) && !words::is("no-zone", word)
}

/// `Z`, `UTC`, `+01:00`, `-0500` or `GMT+1`.
fn offset(text: &str) -> Option<FixedOffset> {
    let text = text.to_ascii_uppercase().replace('−', "-");
    let bare = ["UTC", "GMT", "Z"].iter().find_map(|name| text.strip_prefix(name));
    if bare == Some("") {
        return FixedOffset::east_opt(0);
    }
    let signed = bare.unwrap_or(&text).trim_start();
    let digits = signed.strip_prefix(['+', '-'])?;
    let joined = || digits.split_at_checked(2).filter(|_| digits.len() == 4);
    let (hours, minutes) = digits.split_once(':').or_else(joined).unwrap_or((digits, "0"));
    let seconds =
        i32::from(hours.parse::<u8>().ok()?) * 3600 + i32::from(minutes.parse::<u8>().ok()?) * 60;
    FixedOffset::east_opt(if signed.starts_with('-') { -seconds } else { seconds })
}

/// The zone of times that name no offset.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Zone {
    /// The same offset all year.
    Fixed(FixedOffset),
    /// A zone of the IANA tables.
    Named(Tz),
}

impl Zone {
    /// Reads a name or an offset.
    pub fn parse(text: &str) -> Result<Self, String> {
        let named = || TZ_VARIANTS.into_iter().find(|zone| zone.name().eq_ignore_ascii_case(text));
        let zone = offset(text).map(Self::Fixed).or_else(|| named().map(Self::Named));
        Ok(zone.ok_or("wants a name like Europe/Berlin or UTC, or an offset like +01:00")?)
    }

    /// The zone in a title like `time (UTC)` or `Date Time, GMT+01:00`. An error if the title tells of a zone
    /// that we do not know.
    pub(super) fn in_title(title: &str) -> Option<Result<Self, &str>> {
        let joined = title.replace("UTC ", "UTC").replace("GMT ", "GMT");
        let marks = [' ', '(', ')', '[', ']', ','];
        // A shorter word may be the name of a zone by chance, like `GB`.
        let words = title.split(marks).chain(joined.split(marks)).filter(|word| word.len() > 2);
        let suffix = title.rsplit('_').next().filter(|word| word.eq_ignore_ascii_case("utc"));
        let known = words.chain(suffix).rev().find_map(|word| Self::parse(word).ok());
        let is_hint = |word: &str| is_abbreviation(word) || words::is("zone-hint", word);
        known.map(Ok).or_else(|| words::of(title).any(is_hint).then_some(Err(title)))
    }

    /// The first and the last moment at which clocks show `local`, in microseconds since the Unix epoch. They
    /// differ in the hour that autumn repeats. None for the hour that spring leaves out.
    pub(super) fn moments(self, local: NaiveDateTime) -> Option<[i64; 2]> {
        let found = match self {
            Self::Fixed(offset) => offset.from_local_datetime(&local).map(|at| at.to_utc()),
            Self::Named(zone) => zone.from_local_datetime(&local).map(|at| at.to_utc()),
        };
        Some([found.earliest()?, found.latest()?].map(|at| at.timestamp_micros()))
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Fixed(offset) if offset.local_minus_utc() == 0 => f.write_str("UTC"),
            Self::Fixed(offset) => write!(f, "UTC{offset}"),
            Self::Named(zone) => f.write_str(zone.name()),
        }
    }
}
