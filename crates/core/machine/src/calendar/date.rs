//! Gregorian calendar arithmetic. Days are counted from 1 January 1970.

pub(super) const MINUTE: i64 = 60;
pub(super) const HOUR: i64 = 60 * MINUTE;
pub(super) const DAY: i64 = 24 * HOUR;

pub(super) fn is_leap(year: i64) -> bool {
    year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
}

/// Returns the number of days in `month` (January is 1).
pub(super) fn days_in(year: i64, month: i64) -> i64 {
    match month {
        2 => 28 + i64::from(is_leap(year)),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// The day on which a month begins.
pub(super) fn first_of(year: i64, month: i64) -> i64 {
    let leaps_through = |year: i64| year / 4 - year / 100 + year / 400;
    let new_year = (year - 1970) * 365 + leaps_through(year - 1) - leaps_through(1969);
    new_year + (1..month).map(|earlier| days_in(year, earlier)).sum::<i64>()
}

pub(super) fn year_of(day: i64) -> i64 {
    // 400 years have 146,097 days, so the guess is at most one year off.
    let guess = 1970 + (day * 400).div_euclid(146_097);
    guess - i64::from(day < first_of(guess, 1)) + i64::from(day >= first_of(guess + 1, 1))
}

/// Returns the day of the week (Sunday is 0). Day 0 was a Thursday.
pub(super) fn weekday(day: i64) -> i64 {
    (day + 4).rem_euclid(7)
}
