//! A series that was read from a file.

use super::{quoted, title};
use crate::series::{HOUR_US, MINUTE_US};
use crate::{import::VALUES_MAX, unit, unit::Conversion};
use althing_operations::shown;

/// Values of one unit. If a series changes its unit, it is there once for each unit.
#[derive(Debug, Default, PartialEq)]
pub struct Series {
    /// The title in the file.
    pub column: String,
    /// `NODE/PLUGIN/NAME`.
    pub name: String,
    /// May be empty.
    pub unit: String,
    /// In order of time.
    pub values: Vec<Value>,
}

/// One cell or row of the file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Value {
    /// Since the Unix epoch.
    pub time_us: u64,
    /// The measured value, or the mean of several.
    pub mean: f64,
    /// The least and the greatest value.
    pub range: [f64; 2],
}

impl Value {
    /// The range takes in `ends` and the mean, because the last digit of a mean of means may lie outside.
    pub(super) fn new(time_us: u64, mean: f64, ends: &[f64]) -> Self {
        let range = [f64::min, f64::max].map(|end| ends.iter().copied().fold(mean, end));
        Self { time_us, mean, range }
    }

    /// Rounds, so that 1.35 kW are 1350 W to the last digit.
    pub(super) fn converted(self, to: Conversion) -> Self {
        let of = |value| format!("{:.12e}", to.of(value)).parse().unwrap_or(value);
        Self { mean: of(self.mean), range: self.range.map(of), ..self }
    }

    fn is_mean(&self) -> bool {
        self.range != [self.mean; 2]
    }
}

impl Series {
    /// Whether the user may mean this series by `name`.
    pub(super) fn is_called(&self, name: &str) -> bool {
        let last = self.name.rsplit('/').next();
        [&self.column, &self.name].iter().any(|own| own.eq_ignore_ascii_case(name))
            || last == Some(&title::plain(name))
    }

    /// Sorts the values, and checks them against the limits of the realm, so that no import ends half done.
    /// `time` has the flags that name the columns of the time.
    pub(super) fn settle(&mut self, time: &str, notes: &mut Vec<String>) -> Result<(), String> {
        let column = quoted(&self.column);
        if let Some(fault) = unit::fault(&self.unit) {
            return Err(format!("{column}: {fault}; give --unit {}=UNIT", self.name));
        }
        self.values.sort_by_key(|value| value.time_us);
        self.values.dedup();
        if let Some(two) = self.values.windows(2).find(|two| two[0].time_us == two[1].time_us) {
            return Err(format!(
                "{column} has different values for {}; if a column says whose row it is, give --by COLUMN; if \
                 one holds a part of the time, give {time} --time COLUMN; else delete one of the rows",
                shown::time(two[0].time_us)
            ));
        }
        if let Some(odd) = self.values.iter().find(|it| [-999.0, -9999.0].contains(&it.mean)) {
            notes
                .push(format!("{column} has {}; if that marks a gap, empty these cells", odd.mean));
        }
        if self.values[self.means()..].iter().any(Value::is_mean) {
            notes.push(format!("{column} has means of less than a minute; min and max are lost"));
        }
        match hours(&self.values).find(|hour| hour.len() > VALUES_MAX) {
            Some(hour) => Err(format!(
                "{column} has more than {VALUES_MAX} values in the hour of {}; keep ten a second at most",
                shown::time(hour[0].time_us)
            )),
            None => Ok(()),
        }
    }

    /// The number of values at the beginning that are means of minutes or hours. An export has them for the
    /// time whose measured values have expired.
    pub fn means(&self) -> usize {
        let is_whole =
            |hour: &&[Value]| hour.iter().all(|value| value.time_us.is_multiple_of(MINUTE_US));
        let (mut seen, mut means) = (0, 0);
        for hour in hours(&self.values).take_while(is_whole) {
            seen += hour.len();
            if hour.iter().any(Value::is_mean) {
                means = seen;
            }
        }
        means
    }

    /// The usual time between two values.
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

    /// The least and the greatest value.
    pub fn extremes(&self) -> (f64, f64) {
        let ranges = self.values.iter().map(|value| value.range);
        ranges.fold((f64::MAX, f64::MIN), |(min, max), [low, high]| (min.min(low), max.max(high)))
    }
}

/// The values of each hour.
pub fn hours(values: &[Value]) -> impl Iterator<Item = &[Value]> {
    values.chunk_by(|a, b| a.time_us / HOUR_US == b.time_us / HOUR_US)
}
