//! Dates and times as loggers and spreadsheets write them, and their time zones.

use chrono::{FixedOffset, LocalResult, NaiveDate, NaiveDateTime, NaiveTime, TimeZone};
use chrono_tz::{TZ_VARIANTS, Tz};
use std::{fmt, ops::Range};

/// A number counts from the Unix epoch if it stands for a time in these seconds: the years 2000 to 2099.
const EPOCH_S: Range<i64> = 946_684_800..4_102_444_800;
const NAMED_MONTHS: [&str; 5] = ["%d-%B-%Y", "%d %B %Y", "%d. %B %Y", "%B %d, %Y", "%B %d %Y"];
const CLOCKS: [&str; 4] = ["%I:%M:%S%.f %p", "%I:%M %p", "%H:%M:%S%.f", "%H:%M"];

/// The order of the parts of a date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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
}

/// A time as a file has it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Stamp {
    /// The date in each [`Order`]. A date with one meaning has that meaning in all three.
    dates: [Option<NaiveDate>; 3],
    time: NaiveTime,
    pub(super) offset: Option<FixedOffset>,
}

impl Stamp {
    /// A date, with or without a time of day.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (dates, rest) = numbered_date(text).or_else(|| named_date(text))?;
        let rest = rest.trim_start_matches([' ', ',', 'T', 't', '_']);
        let (time, offset) = if rest.is_empty() { (NaiveTime::MIN, None) } else { clock(rest)? };
        Some(Self { dates, time, offset })
    }

    /// Seconds, milliseconds, microseconds or nanoseconds since the Unix epoch.
    pub(super) fn of_epoch(text: &str) -> Option<Self> {
        let (whole, fraction) = text.split_once(['.', ',']).unwrap_or((text, "0"));
        let (whole, fraction) =
            (whole.parse::<i64>().ok()?, format!("0.{fraction}").parse::<f64>().ok()?);
        let mut scales = [1, 1_000, 1_000_000, 1_000_000_000].into_iter();
        let scale = scales.find(|scale| EPOCH_S.contains(&(whole / scale)))?;
        let part_us = ((whole % scale) as f64 + fraction) * 1e6 / scale as f64;
        let us = (whole / scale * 1_000_000).checked_add(part_us.round() as i64)?;
        let time = chrono::DateTime::from_timestamp_micros(us)?;
        Some(Self {
            dates: [Some(time.date_naive()); 3],
            time: time.time(),
            offset: FixedOffset::east_opt(0),
        })
    }

    pub(super) fn local(&self, order: Order) -> Option<NaiveDateTime> {
        Some(self.dates[order as usize]?.and_time(self.time))
    }
}

type Dates = [Option<NaiveDate>; 3];

fn numbered_date(text: &str) -> Option<(Dates, &str)> {
    let end = text.find(|c: char| !c.is_ascii_digit() && !"-./".contains(c));
    let (date, rest) = text.split_at(end.unwrap_or(text.len()));
    let [a, b, c] = date.split(['-', '.', '/']).collect::<Vec<_>>()[..] else { return None };
    let of = |year: &str, month: &str, day: &str| {
        let century = [(2, 2000), (4, 0)].into_iter().find(|(len, _)| *len == year.len())?.1;
        NaiveDate::from_ymd_opt(
            year.parse::<i32>().ok()? + century,
            month.parse().ok()?,
            day.parse().ok()?,
        )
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
    let year = chrono::Datelike::year(&date);
    let date = if year < 100 { chrono::Datelike::with_year(&date, 2000 + year)? } else { date };
    Some(([Some(date); 3], rest))
}

/// A time of day, and its offset from UTC if it names one.
pub(super) fn clock(text: &str) -> Option<(NaiveTime, Option<FixedOffset>)> {
    let text = text.replace(',', ".").replace('\u{202f}', " ");
    let formats = if text.contains(['m', 'M']) { &CLOCKS[..] } else { &CLOCKS[2..] };
    let (time, rest) =
        formats.iter().find_map(|format| NaiveTime::parse_and_remainder(&text, format).ok())?;
    match rest.trim() {
        "" => Some((time, None)),
        rest => Some((time, Some(offset(rest)?))),
    }
}

/// `Z`, `UTC`, `+01:00`, `-0500` or `GMT+1`.
fn offset(text: &str) -> Option<FixedOffset> {
    let text = text.to_ascii_uppercase();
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
        zone.ok_or_else(|| {
            "wants a name like Europe/Berlin or UTC, or an offset like +01:00".into()
        })
    }

    /// The zone in a title like `time (UTC)` or `Date Time, GMT+01:00`.
    pub(super) fn in_title(title: &str) -> Option<Self> {
        // A shorter word may be the name of a zone by chance, like `GB`.
        let words = title.split([' ', '(', ')', '[', ']', ',']).filter(|word| word.len() > 2);
        let suffix = title.rsplit('_').next().filter(|word| word.eq_ignore_ascii_case("utc"));
        words.chain(suffix).rev().find_map(|word| Self::parse(word).ok())
    }

    /// The first and the last moment at which clocks show `local`, in microseconds since the Unix epoch. They
    /// differ in the hour that autumn repeats. None for the hour that spring leaves out.
    pub(super) fn moments(self, local: NaiveDateTime) -> Option<[i64; 2]> {
        let found = match self {
            Self::Fixed(offset) => {
                offset.from_local_datetime(&local).map(|at| at.timestamp_micros())
            }
            Self::Named(zone) => zone.from_local_datetime(&local).map(|at| at.timestamp_micros()),
        };
        match found {
            LocalResult::Single(us) => Some([us; 2]),
            LocalResult::Ambiguous(first, last) => Some([first, last]),
            LocalResult::None => None,
        }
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
