//! Models a daily time window across a DST transition.

use std::time::{SystemTime, UNIX_EPOCH};

const HOUR: i64 = 3_600;
const DAY: i64 = 24 * HOUR;

/// A daily time window in a time zone with a DST transition at a chosen instant.
#[derive(Clone, Copy, Debug)]
pub(super) struct Window {
    /// Start time, such as `02:10`.
    pub(super) from: &'static str,
    pub(super) to: &'static str,
    /// Time of the DST transition, in seconds since the Unix epoch.
    pub(super) change: i64,
    pub(super) is_spring: bool,
}

pub(super) fn now() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs().cast_signed()
}

impl Window {
    /// Returns the POSIX TZ string. The transition is at 02:00 standard time, so the clock jumps from 02:00 to 03:00 or
    /// back.
    pub(super) fn zone(&self) -> String {
        let offset = (14 * HOUR - self.change).rem_euclid(DAY) - 12 * HOUR;
        let date = chrono::DateTime::from_timestamp(self.change + offset, 0).unwrap();
        let today = chrono::Datelike::ordinal0(&date);
        let other = (today + 180) % 365;
        let (start, end) = if self.is_spring { (today, other) } else { (other, today) };
        // POSIX reverses the sign.
        let sign = if offset > 0 { '-' } else { '+' };
        let size = offset.abs();
        format!("STD{sign}{}:{}:{}DST,{start}/2,{end}/3", size / HOUR, size / 60 % 60, size % 60)
    }

    /// Returns whether the window is open now. Skipped times take effect right after the gap and repeated times only
    /// once, so only the latest local time reached matters.
    pub(super) fn is_open(&self) -> bool {
        let since = now() - self.change;
        let latest = match (self.is_spring, since < 0) {
            (true, true) => 2 * HOUR + since,
            (true, false) | (false, true) => 3 * HOUR + since,
            (false, false) => (3 * HOUR - 1).max(2 * HOUR + since),
        };
        let clock = format!("{:02}:{:02}", latest / HOUR, latest / 60 % 60);
        let has_begun = self.from <= clock.as_str();
        let has_not_ended = clock.as_str() < self.to;
        if self.from < self.to { has_begun && has_not_ended } else { has_begun || has_not_ended }
    }
}
