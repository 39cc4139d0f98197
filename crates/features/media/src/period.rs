//! A year, month or day used as a search filter.

use althing_protocol::{Error, Result};
use chrono::{Datelike, NaiveDate};
use std::str::FromStr;

/// A year, month or day, written as `2022`, `2022-08` or `2022-08-14`.
#[derive(Clone, Copy, Debug)]
pub struct Period {
    year: i32,
    month: Option<u32>,
    day: Option<u32>,
}

impl Period {
    /// Whether the period is a single day.
    pub fn is_day(self) -> bool {
        self.day.is_some()
    }

    pub(crate) fn contains(self, date: NaiveDate) -> bool {
        self.year == date.year()
            && self.month.is_none_or(|month| month == date.month())
            && self.day.is_none_or(|day| day == date.day())
    }

    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.trim().splitn(3, ['-', '/', '.']);
        let year = parts.next().filter(|year| year.len() == 4)?.parse().ok()?;
        let month = parts.next().map(str::parse).transpose().ok()?;
        let day = parts.next().map(str::parse).transpose().ok()?;
        NaiveDate::from_ymd_opt(year, month.unwrap_or(1), day.unwrap_or(1))?;
        Some(Self { year, month, day })
    }
}

impl FromStr for Period {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        Self::parse(text).ok_or_else(|| {
            Error::invalid(format!(
                "taken: {text:?} is not a year, a month or a day; write it like 2022, 2022-08 or 2022-08-14"
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn period_must_start_with_the_year() {
        let day = NaiveDate::from_ymd_opt(2022, 8, 14).unwrap();
        let contains = |text| Period::parse(text).map(|period| period.contains(day));
        for text in ["2022", "2022-8", " 2022-08-14", "2022/08/14"] {
            assert_eq!(contains(text), Some(true), "{text}");
        }
        for text in ["2021", "2022-09", "2022-08-1"] {
            assert_eq!(contains(text), Some(false), "{text}");
        }
        for text in ["", "22", "14.08.2022", "2022-02-30", "2022-08-14-1"] {
            assert_eq!(contains(text), None, "{text}");
        }
    }
}
