//! A series that was read from a file.

use super::{name, quoted};
use crate::series::{HOUR_US, MINUTE_US};
use crate::{import::VALUES_MAX, unit, unit::Conversion};
use althing_operations::shown;

/// Values that loggers commonly write when they have no measurement.
const GAP_MARKERS: [f64; 2] = [-999.0, -9999.0];

/// Values in one unit. A series that changes its unit appears once for each unit.
#[derive(Debug, Default, PartialEq)]
pub struct Series {
    /// The title in the file.
    pub column: String,
    /// `NODE/PLUGIN/NAME`.
    pub name: String,
    /// The title from the file, without the unit. `None` if it adds nothing to the name.
    pub title: Option<String>,
    /// The unit, which may be empty.
    pub unit: String,
    /// The values in chronological order.
    pub values: Vec<Value>,
}

/// A data point parsed from one cell or row.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Value {
    /// Microseconds since the Unix epoch.
    pub time_us: u64,
    /// The measured value, or the mean of several.
    pub mean: f64,
    /// The minimum and the maximum.
    pub range: [f64; 2],
}

impl Value {
    /// Creates a value whose range includes `extremes` and `mean`, since rounding can push a mean just outside them.
    pub(super) fn new(time_us: u64, mean: f64, extremes: &[f64]) -> Self {
        let min = extremes.iter().copied().fold(mean, f64::min);
        let max = extremes.iter().copied().fold(mean, f64::max);
        Self { time_us, mean, range: [min, max] }
    }

    /// Converts to another unit, rounding so that 1.35 kW becomes exactly 1350 W.
    pub(super) fn converted(self, to: Conversion) -> Self {
        let of = |value| format!("{:.12e}", to.of(value)).parse().unwrap_or(value);
        Self { mean: of(self.mean), range: self.range.map(of), ..self }
    }

    /// Only checks the range, since it always contains the mean.
    fn is_finite(&self) -> bool {
        self.range.into_iter().all(f64::is_finite)
    }

    fn is_mean(&self) -> bool {
        self.range != [self.mean; 2]
    }
}

impl Series {
    /// Whether `name`, as the user typed it, refers to this series.
    pub(super) fn is_called(&self, name: &str) -> bool {
        let last = self.name.rsplit('/').next();
        [&self.column, &self.name].iter().any(|own| own.to_lowercase() == name.to_lowercase())
            || last == Some(name::of(name).as_str())
    }

    /// Sorts the values by time and removes duplicates.
    pub(super) fn sort(&mut self) {
        self.values.sort_by_key(|value| value.time_us);
        self.values.dedup();
    }

    /// Checks the sorted values against the realm's limits, so that no import fails halfway. `time_flags`
    /// select the time columns that were used.
    pub(super) fn check(&self, time_flags: &str) -> Result<(), String> {
        let column = quoted(&self.column);
        if let Some(problem) = unit::fault(&self.unit) {
            return Err(format!("{column}: {problem}; use --unit {}=UNIT", self.name));
        }
        // Each cell is finite, but converting its unit can overflow.
        if let Some(value) = self.values.iter().find(|value| !value.is_finite()) {
            return Err(format!(
                "{column} has a value for {} that is too large to convert to {}; correct or clear the cell",
                shown::time(value.time_us),
                self.unit
            ));
        }
        if let Some(pair) = self.values.windows(2).find(|pair| pair[0].time_us == pair[1].time_us) {
            return Err(format!(
                "{column} has different values for {}; if a column identifies the sensor, use --by COLUMN; if \
                 one holds part of the time, use {time_flags} --time COLUMN; otherwise delete one of the rows",
                shown::time(pair[0].time_us)
            ));
        }
        if let Some(hour) = hours(&self.values).find(|hour| hour.len() > VALUES_MAX) {
            return Err(format!(
                "{column} has more than {VALUES_MAX} values in the hour of {}; keep at most ten per second",
                shown::time(hour[0].time_us)
            ));
        }
        Ok(())
    }

    /// Returns non-fatal warnings about the sorted values.
    pub(super) fn warnings(&self) -> Vec<String> {
        let column = quoted(&self.column);
        let mut warnings = Vec::new();
        if let Some(Value { mean, .. }) =
            self.values.iter().find(|it| GAP_MARKERS.contains(&it.mean))
        {
            warnings.push(format!(
                "{column} contains {mean}; if that marks a missing value, clear those cells"
            ));
        }
        if self.values[self.means()..].iter().any(Value::is_mean) {
            warnings.push(format!(
                "{column} has averages over less than a minute; their min and max are not imported"
            ));
        }
        warnings
    }

    /// The number of leading values that are per-minute or hourly means. An export has these for the period
    /// whose raw values have expired.
    pub fn means(&self) -> usize {
        let mut seen = 0;
        let mut means = 0;
        for hour in hours(&self.values) {
            if !hour.iter().all(|value| value.time_us.is_multiple_of(MINUTE_US)) {
                break;
            }
            seen += hour.len();
            if hour.iter().any(Value::is_mean) {
                means = seen;
            }
        }
        means
    }

    /// Returns the typical interval between values.
    pub fn interval_us(&self) -> u64 {
        let mut steps: Vec<_> =
            self.values.windows(2).map(|two| two[1].time_us - two[0].time_us).collect();
        match steps.len() {
            0 => HOUR_US,
            count => *steps.select_nth_unstable(count / 2).1,
        }
    }

    /// The first and the last time.
    pub fn span(&self) -> (u64, u64) {
        let time = |value: Option<&Value>| value.map_or(0, |value| value.time_us);
        (time(self.values.first()), time(self.values.last()))
    }

    /// The minimum and the maximum.
    pub fn extremes(&self) -> (f64, f64) {
        let ranges = self.values.iter().map(|value| value.range);
        ranges.fold((f64::MAX, f64::MIN), |(min, max), [low, high]| (min.min(low), max.max(high)))
    }
}

/// Groups `values` by hour.
pub fn hours(values: &[Value]) -> impl Iterator<Item = &[Value]> {
    values.chunk_by(|a, b| a.time_us / HOUR_US == b.time_us / HOUR_US)
}
