//! Adds values from elsewhere, such as a logger's file, to the history of a series.
//!
//! An import never changes a value that is there. So it does no harm to repeat one that was cut short.

mod plan;

use crate::measurement::{AHEAD_US_MAX, INTERVAL_US};
use crate::newest::Reading;
use crate::run::{Head, Row};
use crate::series::{HOUR_US, MINUTE_US, Series};
use crate::{api, history, store, submit};
use althing_operations::{Context, Freshness, GrantNeeded, Need, Operation, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::Realm;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// The reason in the newest reading of a series that only imports have written.
const REASON: &str = "imported from a file";
/// Values of one request, and of one hour. So many fit into the key of an hour.
pub(crate) const VALUES_MAX: usize = 36_000;
/// Hours with values in one request. Each hour is a key that the node holds in memory meanwhile.
const HOURS_MAX: usize = 200;

/// Values of one series. The lists have one length.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ImportInput {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The unit of all values.
    #[serde(default)]
    pub unit: String,
    /// The usual time between two values, in microseconds. A chart shows a gap after three of them.
    pub interval_us: u64,
    /// Rising times, in microseconds since the Unix epoch: at most 36,000, in at most 200 different hours.
    pub times_us: Vec<u64>,
    /// The value at each time.
    pub values: Vec<f64>,
    /// The least and the greatest value at each time, if the values are means. Each time is a whole minute
    /// then, and a request has all values of its hours.
    pub ranges: Option<Vec<[f64; 2]>>,
}

/// The result of an import.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Imported {
    /// Values that are new in the history.
    pub added: u64,
    /// Values that were left out, because the history has a value of their millisecond, or only means of
    /// their hour.
    pub known: u64,
}

impl Reading {
    /// Whether the reading is the last value of a file. No next value will come.
    pub fn is_imported(&self) -> bool {
        self.reason.as_deref() == Some(REASON)
    }
}

/// An input that keeps all rules.
struct Values {
    series: Series,
    head: Head,
    rows: Vec<Row>,
    are_means: bool,
}

pub(crate) fn operation(realm: &Arc<Realm>) -> Operation {
    Operation::local_action(
        api::READINGS_IMPORT,
        "Adds past values to the history of a series. Values that are there stay as they are.",
        GrantNeeded::new(SYS, "put").at("series"),
        |input: &ImportInput| Ok(history::need("put", &input.series.parse()?)),
        with(realm, import),
    )
    .example(json!({
        "series": "cellar/logger/temperature", "unit": "°C", "interval_us": 600_000_000,
        "times_us": [1_767_225_600_000_000_u64, 1_767_226_200_000_000_u64], "values": [11.5, 11.4],
    }))
}

async fn import(realm: Arc<Realm>, context: Context, input: ImportInput) -> Result<Imported> {
    let values = input.checked(store::now_us())?;
    // All grants first: an import must not end half done for lack of the last one.
    context.allow(&history::need("get", &values.series)).await?;
    for method in ["get", "put"] {
        context.allow(&Need::new(SYS, method).at(values.series.newest_key())).await?;
    }
    let view = realm.view(Freshness::Linearizable).await?;
    let (writes, imported) = store::blocking(move || plan::plan(&view, &values)).await?;
    for transaction in store::transactions(writes) {
        let outcomes = context.authority.submit(&context.caller, vec![transaction]).await?;
        outcomes.iter().try_for_each(submit::check)?;
    }
    Ok(imported)
}

impl ImportInput {
    fn checked(self, now_us: u64) -> Result<Values> {
        let series: Series = self.series.parse()?;
        if let Some(fault) = self.fault_of_size().or_else(|| self.fault_of_values(now_us)) {
            return Err(Error::invalid(format!("import into {series}: {fault}")));
        }
        let row = |(at, (&time_us, &mean)): (usize, (&u64, &f64))| {
            let [min, max] = self.ranges.as_ref().map_or([mean; 2], |ranges| ranges[at]);
            Row { time_us, mean, min, max, count: 1 }
        };
        let rows = self.times_us.iter().zip(&self.values).enumerate().map(row).collect();
        let (least, most) = INTERVAL_US.into_inner();
        let interval_us = self.interval_us.clamp(least, most);
        let head = Head { unit: self.unit, interval_us, simulated: false };
        Ok(Values { series, head, rows, are_means: self.ranges.is_some() })
    }

    fn fault_of_size(&self) -> Option<String> {
        let count = self.times_us.len();
        if self.values.len() != count || self.ranges.as_ref().is_some_and(|all| all.len() != count)
        {
            return Some("the lists differ in length; give one value for each time".into());
        }
        let hours = self.times_us.chunk_by(|a, b| a / HOUR_US == b / HOUR_US).count();
        (count > VALUES_MAX || hours > HOURS_MAX).then(|| {
            format!(
                "has {count} values in {hours} hours; send at most {VALUES_MAX} values and {HOURS_MAX} \
                 hours at once"
            )
        })
    }

    fn fault_of_values(&self, now_us: u64) -> Option<String> {
        if let Some(fault) = crate::unit::fault(&self.unit) {
            return Some(fault);
        }
        if !self.times_us.is_sorted_by(|a, b| a < b) {
            return Some("the times do not rise; sort them, and give each time once".into());
        }
        if self.times_us.last().is_some_and(|&us| us > now_us.saturating_add(AHEAD_US_MAX)) {
            return Some("a time is ahead of the node's clock; check the time zone".into());
        }
        let ranges = self.ranges.as_ref()?;
        if self.times_us.iter().any(|time_us| time_us % MINUTE_US != 0) {
            return Some("with ranges, each time must be a whole minute".into());
        }
        let is_outside = |(value, [min, max]): (&f64, &[f64; 2])| !(min..=max).contains(&value);
        let has_outsider = self.values.iter().zip(ranges).any(is_outside);
        has_outsider.then(|| "a value lies outside its range".into())
    }
}
