//! Exact amounts of money.

use serde::{Deserialize, Serialize};
use std::{
    fmt,
    iter::Sum,
    ops::{Add, Neg, Sub},
    str::FromStr,
};

/// Maximum digits before the decimal point, chosen so that sums cannot overflow.
const DIGITS_MAX: usize = 12;

/// An amount in thousandths, since some currencies have three decimals. Serialized as a string.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(into = "String", try_from = "String")]
pub struct Money(i128);

impl Money {
    pub(crate) const ZERO: Self = Self(0);

    pub(crate) fn abs(self) -> Self {
        Self(self.0.abs())
    }

    /// Whether the amounts differ by at most `cents`.
    pub(crate) fn is_near(self, other: Self, cents: i128) -> bool {
        (self.0 - other.0).abs() <= cents * 10
    }

    pub(crate) fn is_multiple_of(self, cents: i128) -> bool {
        self.0 % (cents * 10) == 0
    }

    /// A fraction of this amount, for plausibility checks.
    pub(crate) fn times(self, factor: f64) -> Self {
        Self((self.0 as f64 * factor) as i128)
    }
}

impl FromStr for Money {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let wrong = || "wants an amount like 1234.50 or -3".to_owned();
        let (sign, digits) = text.strip_prefix('-').map_or((1, text), |digits| (-1, digits));
        let (whole, part) = digits.split_once('.').unwrap_or((digits, ""));
        let part = part.trim_end_matches('0');
        let fits = (1..=DIGITS_MAX).contains(&whole.len()) && part.len() <= 3;
        if !fits || !whole.bytes().chain(part.bytes()).all(|byte| byte.is_ascii_digit()) {
            return Err(wrong());
        }
        format!("{whole}{part:0<3}").parse().map(|n: i128| Self(sign * n)).map_err(|_| wrong())
    }
}

impl fmt::Display for Money {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.0 < 0 { "-" } else { "" };
        match (self.0.abs() / 1000, self.0.abs() % 1000) {
            (whole, part) if part % 10 == 0 => write!(f, "{sign}{whole}.{:02}", part / 10),
            (whole, part) => write!(f, "{sign}{whole}.{part:03}"),
        }
    }
}

impl From<Money> for String {
    fn from(money: Money) -> Self {
        money.to_string()
    }
}

impl TryFrom<String> for Money {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl Add for Money {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self(self.0 + other.0)
    }
}

impl Sub for Money {
    type Output = Self;

    fn sub(self, other: Self) -> Self {
        Self(self.0 - other.0)
    }
}

impl Neg for Money {
    type Output = Self;

    fn neg(self) -> Self {
        Self(-self.0)
    }
}

impl Sum for Money {
    fn sum<I: Iterator<Item = Self>>(amounts: I) -> Self {
        amounts.fold(Self::ZERO, Add::add)
    }
}
