//! Computes when a schedule fires, from a cron expression and a time zone.
//!
//! Firings affect outcomes, so the zone is a POSIX rule from the state, never this machine's time zone database. Times
//! in this module are seconds since 1970, either real (`at`) or on the zone's wall clock (`wall`). A `u64` of
//! microseconds is less than 2^45 seconds, so no sum overflows.

mod cron;
mod date;
mod field;
mod zone;

use althing_protocol::limits::{CRON_BYTES_MAX, NAME_BYTES_MAX};
use althing_protocol::{Error, Result};

use cron::Cron;
use zone::{OFFSET_SECONDS_MAX, Zone};

const SECOND_US: u64 = 1_000_000;
/// The search limit. The rarest date, 29 February on a given weekday, recurs within 40 years.
const HORIZON_SECONDS: i64 = 41 * 366 * date::DAY;

/// The times at which a schedule fires.
///
/// If a time field starts with `*`, or every hour matches, the schedule fires whenever the wall clock matches. All
/// other schedules have fixed times: one that DST skips fires right after the gap, and one that DST repeats fires only
/// once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Calendar {
    cron: Cron,
    zone: Zone,
}

impl Calendar {
    /// Parses a cron expression such as `30 2 * * mon-fri` and a POSIX time zone such as `CET-1CEST,M3.5.0,M10.5.0/3`.
    ///
    /// # Errors
    /// `invalid` if either is malformed, or if the expression never matches a real date.
    pub fn parse(cron: &str, zone: &str) -> Result<Self> {
        Ok(Self {
            cron: read("cron expression", cron, CRON_BYTES_MAX, Cron::parse)?,
            zone: read("time zone", zone, NAME_BYTES_MAX, Zone::parse)?,
        })
    }

    /// The first firing that is strictly later than `us`. Both are microseconds since 1970.
    pub fn next_after(&self, us: u64) -> Option<u64> {
        let now = i64::try_from(us / SECOND_US).ok()?;
        let horizon = now + HORIZON_SECONDS;
        let at = if self.cron.follows_real_time {
            self.next_match(now + 1, horizon)?
        } else {
            let wall = self.cron.first_from(self.zone.highest_wall(now) + 1, horizon)?;
            self.zone.first_reaching(wall)
        };
        u64::try_from(at).ok()?.checked_mul(SECOND_US)
    }

    /// Returns the first instant at or after `at` when the wall clock matches.
    fn next_match(&self, mut at: i64, horizon: i64) -> Option<i64> {
        loop {
            let span = self.zone.span(at);
            let found = self.cron.first_from(at + span.offset, horizon)? - span.offset;
            if found < span.end {
                return Some(found);
            }
            // Close to `at`, a clock that is set back may match again. Further out, no offset can move a match much
            // earlier than `found`, so the search skips ahead.
            let slack = 2 * OFFSET_SECONDS_MAX;
            at = if span.end <= at + slack { span.end } else { span.end.max(found - slack) };
        }
    }
}

/// The parsed value, or a message that says what is wrong and how to fix it.
type Parsed<T> = std::result::Result<T, String>;

fn read<T>(thing: &str, text: &str, bytes_max: usize, parse: fn(&str) -> Parsed<T>) -> Result<T> {
    if text.len() > bytes_max {
        return Err(Error::invalid(format!("{thing}: longer than {bytes_max} bytes; shorten it")));
    }
    // Allow only printable ASCII, because errors quote the text and are printed to terminals.
    let text = text.trim_ascii().replace('\t', " ");
    if let Some(odd) = text.chars().find(|c| !matches!(c, ' '..='~')) {
        return Err(Error::invalid(format!(
            "{thing}: contains U+{:04X}; use printable ASCII only",
            u32::from(odd)
        )));
    }
    parse(&text).map_err(|reason| Error::invalid(format!("{thing} `{text}`: {reason}")))
}
