//! A time zone as a POSIX rule, with the extensions that the last line of a TZif file may use.

use std::ops::RangeInclusive;

use super::Parsed;
use super::date::{self, DAY, HOUR, MINUTE};

/// Upper bound on any UTC offset: a rule may say 24:59:59, and daylight saving time adds an hour.
pub(super) const OFFSET_SECONDS_MAX: i64 = 26 * HOUR;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Zone {
    /// Seconds east of UTC. POSIX TZ strings use the opposite sign.
    offset: i64,
    summer: Option<Summer>,
}

/// The zone's DST rule. In Ireland, this offset is the lower one and applies in winter.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Summer {
    offset: i64,
    start: Change,
    end: Change,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Change {
    day: Day,
    /// Local time of the transition, in the offset before it. May be up to a week either side of the day's midnight.
    time: i64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Day {
    /// Day of the year ignoring 29 February, so `J60` is always 1 March.
    Julian(i64),
    /// Zero-based day of the year, including 29 February.
    Ordinal(i64),
    /// The nth weekday of a month. Week 5 means the last.
    InMonth { month: i64, week: i64, weekday: i64 },
}

/// A UTC offset and the time of the next transition.
pub(super) struct Span {
    pub(super) offset: i64,
    pub(super) end: i64,
}

impl Zone {
    pub(super) fn parse(text: &str) -> Parsed<Self> {
        let mut reader = Reader(if text == "UTC" { "UTC0" } else { text });
        reader.zone().filter(|_| reader.0.is_empty()).ok_or_else(|| {
            let reason = match reader.0 {
                "" => "the rule is incomplete".to_owned(),
                rest => format!("the rule is malformed at `{rest}`"),
            };
            format!("{reason}; write a POSIX rule like `UTC0` or `CET-1CEST,M3.5.0,M10.5.0/3`")
        })
    }

    pub(super) fn span(&self, at: i64) -> Span {
        let mut span = Span { offset: self.offset, end: i64::MAX };
        let Some(summer) = &self.summer else { return span };
        let year = date::year_of(at.div_euclid(DAY));
        let mut latest = i64::MIN;
        // A year's transitions may fall in the previous or next year.
        for year in year - 2..=year + 2 {
            let start = (summer.start.wall(year) - self.offset, summer.offset);
            let end = (summer.end.wall(year) - summer.offset, self.offset);
            for (change, offset) in [start, end] {
                if change > at {
                    span.end = span.end.min(change);
                } else if change >= latest {
                    // In a tie the later year wins, so `0/0,J365/25` means permanent daylight saving time.
                    (latest, span.offset) = (change, offset);
                }
            }
        }
        span
    }

    /// The latest time that the wall clock has shown up to `now`.
    pub(super) fn highest_wall(&self, now: i64) -> i64 {
        let mut at = now - 2 * OFFSET_SECONDS_MAX;
        let mut highest = i64::MIN;
        while at <= now {
            let span = self.span(at);
            highest = highest.max(now.min(span.end - 1) + span.offset);
            at = span.end;
        }
        highest
    }

    /// Returns the first instant at which the wall clock reaches or passes `wall`.
    pub(super) fn first_reaching(&self, wall: i64) -> i64 {
        let mut at = wall - OFFSET_SECONDS_MAX;
        loop {
            let span = self.span(at);
            if wall - span.offset < span.end {
                return at.max(wall - span.offset);
            }
            at = span.end;
        }
    }
}

impl Change {
    fn wall(&self, year: i64) -> i64 {
        let day = match self.day {
            Day::Julian(day) => {
                date::first_of(year, 1) + day - 1 + i64::from(day >= 60 && date::is_leap(year))
            }
            Day::Ordinal(day) => date::first_of(year, 1) + day,
            Day::InMonth { month, week, weekday } => {
                let first = date::first_of(year, month);
                let days = (weekday - date::weekday(first)).rem_euclid(7) + 7 * (week - 1);
                first + if days < date::days_in(year, month) { days } else { days - 7 }
            }
        };
        day * DAY + self.time
    }
}

/// The unparsed rest of a rule. After a failure, it starts at the error.
struct Reader<'a>(&'a str);

impl<'a> Reader<'a> {
    fn zone(&mut self) -> Option<Zone> {
        self.name()?;
        let offset = -self.time(24)?;
        let summer = if self.0.is_empty() { None } else { Some(self.summer(offset)?) };
        Some(Zone { offset, summer })
    }

    /// Both transitions are required, because POSIX leaves their default to the implementation.
    fn summer(&mut self, standard: i64) -> Option<Summer> {
        self.name()?;
        let offset = if self.0.starts_with(',') { standard + HOUR } else { -self.time(24)? };
        Some(Summer { offset, start: self.change()?, end: self.change()? })
    }

    fn name(&mut self) -> Option<()> {
        let is_quoted = self.eat('<');
        let (name, rest) = self.split(|c| {
            c.is_ascii_alphabetic() || (is_quoted && matches!(c, '0'..='9' | '+' | '-'))
        });
        self.0 = (name.len() >= 3).then_some(rest)?;
        if is_quoted { self.require('>') } else { Some(()) }
    }

    fn change(&mut self) -> Option<Change> {
        self.require(',')?;
        let day = if self.eat('M') {
            let month = self.number(1..=12)?;
            self.require('.')?;
            let week = self.number(1..=5)?;
            self.require('.')?;
            Day::InMonth { month, week, weekday: self.number(0..=6)? }
        } else if self.eat('J') {
            Day::Julian(self.number(1..=365)?)
        } else {
            Day::Ordinal(self.number(0..=365)?)
        };
        Some(Change { day, time: if self.eat('/') { self.time(167)? } else { 2 * HOUR } })
    }

    /// Parses `[+-]h[:m[:s]]` into seconds.
    fn time(&mut self, hours_max: i64) -> Option<i64> {
        let is_negative = !self.eat('+') && self.eat('-');
        let mut seconds = self.number(0..=hours_max)? * HOUR;
        for unit in [MINUTE, 1] {
            if self.eat(':') {
                seconds += self.number(0..=59)? * unit;
            }
        }
        Some(if is_negative { -seconds } else { seconds })
    }

    fn number(&mut self, range: RangeInclusive<i64>) -> Option<i64> {
        let (digits, rest) = self.split(|c| c.is_ascii_digit());
        let number = digits.parse().ok().filter(|number| range.contains(number))?;
        self.0 = rest;
        Some(number)
    }

    fn split(&self, belongs: impl Fn(char) -> bool) -> (&'a str, &'a str) {
        self.0.split_at(self.0.find(|c| !belongs(c)).unwrap_or(self.0.len()))
    }

    fn require(&mut self, sign: char) -> Option<()> {
        self.0 = self.0.strip_prefix(sign)?;
        Some(())
    }

    fn eat(&mut self, sign: char) -> bool {
        self.require(sign).is_some()
    }
}
