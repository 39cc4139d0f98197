//! Series monitoring and read permission checks, and the alarms that build on them.

pub(crate) mod migration;
pub(crate) mod record;
mod shown;
pub(crate) mod store;
pub(crate) mod watch;

use crate::rule::{Cause, Condition};
use althing_operations::{Context, RequiredGrant, text::on_one_line};
use althing_protocol::{Error, Result, SYS};
use althing_readings::{QualityShown, Reading, Series};
use althing_realm::{Freshness, Realm, View, access::ReadCheck, blocking};
use std::sync::Arc;

pub use crate::words::amount;

/// Grace period for machines to boot and plugins to load after a power cut.
const STARTUP_MS: u64 = 120_000;
/// Cap on the delay before a series counts as silent. The delay is two intervals, to tolerate a failed read or clock
/// step.
const SILENCE_DELAY_MS_MAX: u64 = 60_000;
/// Length limit for units, which are arbitrary text from a reading's writer.
pub(crate) const UNIT_CHARS_MAX: usize = 32;
/// How many series an error suggests for a misspelt one.
const SUGGESTIONS_MAX: usize = 3;
/// A series is suggested if it shares at least this fraction of its letters.
const SIMILARITY_MIN: f64 = 0.5;

/// The current monotonic time and log time.
#[derive(Clone, Copy, Debug)]
pub struct Now {
    /// Monotonic time since monitoring started. Used for durations.
    pub watched_ms: u64,
    /// The replicated log's time.
    pub log_ms: u64,
}

/// What is known about a series at one moment.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Observation {
    /// The current value.
    Value(f64),
    /// The series has stopped reporting values.
    Silent,
    /// The series is a button, and this is the value of one press.
    Pressed(f64),
    /// The series is a button with no pending press.
    Released,
    /// There is no value, but a restart or a single failed read may explain that.
    Unknown,
}

impl Observation {
    /// Represents "true" for a boolean input, such as whether a problem exists.
    pub const PRESENT: Self = Self::Value(1.0);
    /// The opposite of [`Self::PRESENT`].
    pub const ABSENT: Self = Self::Value(0.0);
}

/// How one reading compares with the condition of an alarm.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Assessment {
    Within(f64),
    Beyond(Cause, f64),
    /// No value is available. Holds the reason, if known.
    Missing(Option<String>),
    /// The value has a unit that cannot be compared with the limits.
    WrongUnit(String),
}

impl Assessment {
    pub(crate) fn of(reading: Option<&Reading>, condition: &Condition) -> Self {
        let Some(reading) = reading else {
            return Self::Missing(Some("it has never reported, or its reading was deleted".into()));
        };
        if reading.stale {
            return Self::Missing(None);
        }
        let Some(measured) = reading.value.filter(|_| reading.quality != QualityShown::Bad) else {
            return Self::Missing(reading.reason.clone());
        };
        let Condition { above, below, unit, .. } = condition;
        match reading.value_in(unit).filter(|value| value.is_finite()) {
            Some(value) if above.is_some_and(|limit| value > limit) => {
                Self::Beyond(Cause::Above, value)
            }
            Some(value) if below.is_some_and(|limit| value < limit) => {
                Self::Beyond(Cause::Below, value)
            }
            Some(value) => Self::Within(value),
            None if above.is_none() && below.is_none() => Self::Within(measured),
            None => Self::WrongUnit(format!(
                "its unit is \"{}\" now, and the limits are in \"{unit}\"; set the alarm again",
                on_one_line(&reading.unit, 16)
            )),
        }
    }
}

/// Monitors one series, distinguishing outages from brief gaps.
#[derive(Debug, Default)]
pub struct SeriesObserver {
    /// Timestamp of the reading found by the first poll.
    initial_reading_us: Option<u64>,
    /// Whether a value has arrived since the first poll. Until then, a gap may be due to a restart.
    has_received_value: bool,
    /// When the current gap in usable values began.
    missing_since_ms: Option<u64>,
}

impl SeriesObserver {
    /// Call this at every poll. The value is converted to `unit`; one that cannot be converted counts as silence.
    pub fn observe(&mut self, unit: &str, reading: Option<&Reading>, now: Now) -> Observation {
        // Use an unreachable limit, since units are only checked when a limit is set.
        let any_value = Condition {
            series: String::new(),
            unit: unit.into(),
            above: Some(f64::INFINITY),
            below: None,
            silent: true,
            is_state: false,
        };
        match self.assess(&any_value, reading, now) {
            Some(Assessment::Within(value)) => Observation::Value(value),
            Some(_) => Observation::Silent,
            None => Observation::Unknown,
        }
    }

    /// Compares `reading` with `condition`. Returns `None` while a missing value is inconclusive.
    pub(crate) fn assess(
        &mut self,
        condition: &Condition,
        reading: Option<&Reading>,
        now: Now,
    ) -> Option<Assessment> {
        let assessment = Assessment::of(reading, condition);
        let time_us = reading.map_or(0, |reading| reading.time_us);
        let interval_ms = reading.map_or(0, |reading| reading.interval_us / 1_000);
        let is_new = *self.initial_reading_us.get_or_insert(time_us) != time_us;
        if is_new && !matches!(assessment, Assessment::Missing(_)) {
            self.has_received_value = true;
        }
        let is_trouble = match assessment {
            Assessment::Within(_) | Assessment::Beyond(..) => {
                self.missing_since_ms = None;
                return Some(assessment);
            }
            Assessment::Missing(_) if reading.is_some_and(|reading| reading.offline) => {
                return condition.silent.then_some(assessment);
            }
            Assessment::Missing(_) => {
                let is_past_startup = now.watched_ms >= STARTUP_MS + interval_ms;
                condition.silent && (self.has_received_value || is_past_startup)
            }
            // Always report a wrong unit, which would otherwise silently disable the alarm.
            Assessment::WrongUnit(_) => true,
        };
        let missing_ms = now.watched_ms - *self.missing_since_ms.get_or_insert(now.watched_ms);
        let has_lasted = missing_ms >= (2 * interval_ms).min(SILENCE_DELAY_MS_MAX);
        (is_trouble && has_lasted).then_some(assessment)
    }
}

/// Returns a test for whether the caller may read a series.
pub fn read_filter(realm: &Arc<Realm>, context: &Context) -> Result<impl Fn(&str) -> bool + use<>> {
    let check = ReadCheck::of(realm, context, althing_readings::need(""))?;
    Ok(move |series: &str| check.present(althing_readings::need(series).path).is_some())
}

/// Fails unless the caller may read `series`.
pub async fn check_readable(realm: &Arc<Realm>, context: &Context, series: &str) -> Result<()> {
    let required = althing_readings::need(series);
    context.allow(&required).await?;
    if read_filter(realm, context)?(series) {
        return Ok(());
    }
    // Check `get`, so that the error names the reserved method.
    context.allow(&RequiredGrant::new(SYS, "get").at(required.path)).await
}

/// The current unit of `series`.
///
/// # Errors
/// `not-found` if the series has no reading. The error suggests similar series that the caller may read.
pub async fn current_unit(realm: &Arc<Realm>, context: &Context, series: Series) -> Result<String> {
    let view = realm.view(Freshness::Linearizable).await?;
    let may_read = read_filter(realm, context)?;
    blocking(move || {
        let Some(reading) = althing_readings::reading(&view, &series)? else {
            let similar = similar_series(&view, &series.to_string(), may_read)?.join(" or ");
            let hint = if similar.is_empty() { similar } else { format!("did you mean {similar}? ") };
            return Err(Error::not_found(format!(
                "series {series}: has no reading; {hint}`althing readings list` shows all series"
            )));
        };
        if on_one_line(&reading.unit, UNIT_CHARS_MAX) != reading.unit {
            return Err(Error::invalid(format!(
                "series {series}: its unit is not a single line of up to {UNIT_CHARS_MAX} characters; fix the program that \
                 writes the series"
            )));
        }
        Ok(reading.unit)
    })
    .await
}

/// Finds readable series with similar names, best match first. Blocking.
fn similar_series(
    view: &View,
    wanted: &str,
    may_read: impl Fn(&str) -> bool,
) -> Result<Vec<String>> {
    let mut best: Vec<(f64, String)> = Vec::new();
    althing_readings::each_series(view, |series| {
        let name = series.to_string();
        let similarity = strsim::normalized_damerau_levenshtein(wanted, &name);
        if similarity >= SIMILARITY_MIN && may_read(&name) {
            best.push((similarity, name));
            best.sort_by(|(a, _), (b, _)| b.total_cmp(a));
            best.truncate(SUGGESTIONS_MAX);
        }
    })?;
    Ok(best.into_iter().map(|(_, name)| name).collect())
}
