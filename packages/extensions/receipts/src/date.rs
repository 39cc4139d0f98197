//! Calendar dates.

use serde::{Deserialize, Serialize};
use std::{fmt, str::FromStr};

/// A valid date, serialized as `2026-03-04`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Date {
    year: u32,
    month: u32,
    day: u32,
}

impl Date {
    pub(crate) fn new(year: u32, month: u32, day: u32) -> Option<Self> {
        let days = match month {
            // The simple leap year rule is exact for the supported range of years.
            2 if year.is_multiple_of(4) => 29,
            2 => 28,
            4 | 6 | 9 | 11 => 30,
            1..=12 => 31,
            _ => return None,
        };
        let exists = (1970..2100).contains(&year) && (1..=days).contains(&day);
        exists.then_some(Self { year, month, day })
    }

    /// Year and month, like `2026-03`.
    pub(crate) fn month(self) -> String {
        format!("{}-{:02}", self.year, self.month)
    }
}

impl FromStr for Date {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts: Vec<_> = text.splitn(3, '-').map(str::parse).collect();
        let date = match parts[..] {
            [Ok(year), Ok(month), Ok(day)] => Self::new(year, month, day),
            _ => None,
        };
        date.ok_or_else(|| "wants a day from 1970 to 2099, like 2026-03-24".into())
    }
}

impl fmt::Display for Date {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{:02}", self.month(), self.day)
    }
}

impl From<Date> for String {
    fn from(date: Date) -> Self {
        date.to_string()
    }
}

impl TryFrom<String> for Date {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}
