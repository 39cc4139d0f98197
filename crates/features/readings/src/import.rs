//! Imports external values, such as a logger's file, into a series' history.
//!
//! An import never changes an existing value, so an interrupted import can safely be repeated.

mod plan;

use crate::measurement::{AHEAD_US_MAX, INTERVAL_US};
use crate::newest::Reading;
use crate::run::{Head, Row};
use crate::series::{HOUR_US, MINUTE_US, Series};
use crate::{api, history, store, submit};
use althing_operations::{Context, Freshness, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::Realm;
use plan::Plan;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{fmt, sync::Arc};

/// The `reason` that marks a series' latest reading as imported.
const REASON: &str = "imported from a file";
/// Maximum values per request and per hour. This many fit in one hour's key.
pub(crate) const VALUES_MAX: usize = 36_000;
/// Maximum distinct hours per request. The node holds one key in memory for each.
const HOURS_MAX: usize = 200;

/// Values for one series. All lists have the same length.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportInput {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The unit of all values.
    #[serde(default)]
    pub unit: String,
    /// The usual time between two values, in microseconds. A chart shows a gap after three such intervals.
    pub interval_us: u64,
    /// Ascending times, in microseconds since the Unix epoch: at most 36,000, in at most 200 different hours.
    pub times_us: Vec<u64>,
    /// The value at each time.
    pub values: Vec<f64>,
    /// The minimum and maximum at each time, if the values are means. In that case, each time must be a whole minute,
    /// and a request must contain all the values for each of its hours.
    pub ranges: Option<Vec<[f64; 2]>>,
}

/// The result of an import.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Imported {
    /// The number of values added to the history.
    pub added: u64,
    /// The number of values skipped because the history already has a value for that millisecond, or has only means
    /// for that hour.
    pub known: u64,
}

impl Reading {
    /// Whether the reading is the last value of an imported file, so that no further value is expected.
    pub fn is_imported(&self) -> bool {
        self.reason.as_deref() == Some(REASON)
    }
}

/// A validated [`ImportInput`].
struct Batch {
    series: Series,
    head: Head,
    rows: Vec<Row>,
    kind: ValueKind,
}

#[derive(Clone, Copy)]
enum ValueKind {
    Measured,
    /// Means of whole minutes or hours, each with its range.
    Means,
}

/// Why an [`ImportInput`] is rejected.
enum InvalidInput {
    LengthsDiffer,
    TooLarge { values: usize, hours: usize },
    Unit(String),
    TimesNotAscending,
    TimeInFuture,
    MeanNotOnMinute,
    MeanOutsideRange,
}

pub(crate) fn operation(realm: &Arc<Realm>) -> Operation {
    Operation::local_action(
        api::READINGS_IMPORT,
        "Adds past values to the history of a series. Existing values are not changed.",
        GrantTemplate::new(SYS, "put").at("series"),
        |input: &ImportInput| Ok(history::need("put", &input.series.parse()?)),
        with(realm, import),
    )
    .example(json!({
        "series": "cellar/logger/temperature", "unit": "°C", "interval_us": 600_000_000,
        "times_us": [1_767_225_600_000_000_u64, 1_767_226_200_000_000_u64], "values": [11.5, 11.4],
    }))
}

async fn import(realm: Arc<Realm>, context: Context, input: ImportInput) -> Result<Imported> {
    let batch = input.into_batch(store::now_us())?;
    // Check all grants first, so that a missing one cannot stop the import halfway.
    context.allow(&history::need("get", &batch.series)).await?;
    for method in ["get", "put"] {
        context.allow(&RequiredGrant::new(SYS, method).at(batch.series.newest_key())).await?;
    }
    let view = realm.view(Freshness::Linearizable).await?;
    let Plan { writes, imported } = store::blocking(move || plan::plan(&view, &batch)).await?;
    for transaction in store::transactions(writes) {
        let outcomes = context.authority.submit(&context.caller, vec![transaction]).await?;
        outcomes.iter().try_for_each(submit::check)?;
    }
    Ok(imported)
}

impl ImportInput {
    fn into_batch(self, now_us: u64) -> Result<Batch> {
        let series: Series = self.series.parse()?;
        if let Err(problem) = self.check_size().and_then(|()| self.check_values(now_us)) {
            return Err(Error::invalid(format!("import into {series}: {problem}")));
        }
        let mut rows = Vec::with_capacity(self.values.len());
        for (at, (&time_us, &mean)) in self.times_us.iter().zip(&self.values).enumerate() {
            let [min, max] = self.ranges.as_ref().map_or([mean, mean], |ranges| ranges[at]);
            rows.push(Row { time_us, mean, min, max, count: 1 });
        }
        let kind = if self.ranges.is_some() { ValueKind::Means } else { ValueKind::Measured };
        let interval_us = self.interval_us.clamp(*INTERVAL_US.start(), *INTERVAL_US.end());
        let head = Head { unit: self.unit, interval_us, simulated: false };
        Ok(Batch { series, head, rows, kind })
    }

    fn check_size(&self) -> Result<(), InvalidInput> {
        let count = self.times_us.len();
        let ranges_match = self.ranges.as_ref().is_none_or(|ranges| ranges.len() == count);
        if self.values.len() != count || !ranges_match {
            return Err(InvalidInput::LengthsDiffer);
        }
        let hours = self.times_us.chunk_by(|a, b| a / HOUR_US == b / HOUR_US).count();
        if count > VALUES_MAX || hours > HOURS_MAX {
            return Err(InvalidInput::TooLarge { values: count, hours });
        }
        Ok(())
    }

    fn check_values(&self, now_us: u64) -> Result<(), InvalidInput> {
        if let Some(problem) = crate::unit::fault(&self.unit) {
            return Err(InvalidInput::Unit(problem));
        }
        if !self.times_us.is_sorted_by(|a, b| a < b) {
            return Err(InvalidInput::TimesNotAscending);
        }
        if self.times_us.last().is_some_and(|&us| us > now_us.saturating_add(AHEAD_US_MAX)) {
            return Err(InvalidInput::TimeInFuture);
        }
        let Some(ranges) = &self.ranges else { return Ok(()) };
        if self.times_us.iter().any(|time_us| time_us % MINUTE_US != 0) {
            return Err(InvalidInput::MeanNotOnMinute);
        }
        for (mean, &[min, max]) in self.values.iter().zip(ranges) {
            if !(min..=max).contains(mean) {
                return Err(InvalidInput::MeanOutsideRange);
            }
        }
        Ok(())
    }
}

impl fmt::Display for InvalidInput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::LengthsDiffer => {
                f.write_str("the lists differ in length; give one value for each time")
            }
            Self::TooLarge { values, hours } => write!(
                f,
                "has {values} values in {hours} hours; send at most {VALUES_MAX} values and {HOURS_MAX} \
                 hours at once"
            ),
            Self::Unit(problem) => f.write_str(problem),
            Self::TimesNotAscending => f.write_str(
                "the times are not in ascending order; sort them, and give each time once",
            ),
            Self::TimeInFuture => {
                f.write_str("a time is ahead of the node's clock; check the time zone")
            }
            Self::MeanNotOnMinute => {
                f.write_str("values with a min and max must be timed on a whole minute")
            }
            Self::MeanOutsideRange => f.write_str("a value is outside its range"),
        }
    }
}
