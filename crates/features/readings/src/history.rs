//! Queries a series' history, downsampled for charts.

use crate::api;
use crate::chart::Stretch;
use crate::cycle;
use crate::gaps::{self, Gap};
use crate::run::{self, Item, Point, Row, Run};
use crate::series::{DAY_US, HISTORY, HOUR_US, Level, MINUTE_US, Series};
use crate::store;
use crate::varint::Damaged;
use althing_operations::{Context, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Realm, access::ReadCheck};
use althing_state::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;

const POINTS_DEFAULT: u64 = 600;
const POINTS_MAX: u64 = 5_000;
/// Maximum number of stored values read for one chart. Enough for a century of hourly values.
const ROWS_MAX: usize = 1_000_000;

/// A series and a time range.
#[derive(Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct HistoryInput {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The start, in microseconds since the Unix epoch. Default: one day before the end.
    pub from_us: Option<u64>,
    /// The end. Default: now.
    pub to_us: Option<u64>,
    /// The maximum number of values, up to 5,000, not counting those that mark a gap. Default: 600.
    pub points: Option<u64>,
    /// Return the first `points` values as they are stored, instead of merging the whole period into that many.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paged: bool,
}

/// Values of a series over time. The four lists have the same length. A row of nulls marks the start of a gap.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct HistoryOutput {
    /// `NODE/PLUGIN/NAME`.
    pub series: String,
    /// The unit of all values.
    pub unit: String,
    /// Whether some of the values come from a simulated device.
    pub simulated: bool,
    /// The longest period that one value covers.
    pub step_us: u64,
    /// Whether some row combines several stored values. Request a shorter period to get them one by one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub merged: bool,
    /// The time of each row, in microseconds since the Unix epoch.
    pub times_us: Vec<u64>,
    /// The mean of each row.
    pub mean: Vec<Option<f64>>,
    /// The minimum of each row.
    pub min: Vec<Option<f64>>,
    /// The maximum of each row.
    pub max: Vec<Option<f64>>,
    /// Periods in which no node was listening, so device messages may have been lost.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub gaps: Vec<Gap>,
    /// With `paged`: the `from_us` of the next page, if the period has more values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_us: Option<u64>,
}

pub(crate) fn operation(realm: &Arc<Realm>) -> Operation {
    Operation::query(
        api::READINGS_HISTORY,
        "Returns the history of a series, reduced to as many values as a chart can show.",
        GrantTemplate::new(SYS, "list").at("series"),
        |input: &HistoryInput| Ok(need("list", &input.series.parse()?)),
        with(realm, |realm, context, input: HistoryInput| async move {
            let view = realm.view(context.read).await?;
            let series = input.series.parse()?;
            check_is_open(&realm, &context, &series)?;
            store::blocking(move || history(&view, &series, &input)).await
        }),
    )
    .example(json!({"series": "kitchen/bme680/temperature", "points": 100}))
}

/// The grant for `method` on the history of `series`.
pub(crate) fn need(method: &str, series: &Series) -> RequiredGrant {
    RequiredGrant::new(SYS, method).at(series.history().trim_end_matches('/'))
}

/// Checks private folder access. A series' history is private whenever its latest reading is.
fn check_is_open(realm: &Realm, context: &Context, series: &Series) -> Result<()> {
    let privacy = realm.privacy()?;
    for path in [series.newest_key(), series.history()] {
        if privacy.is_private(path.as_bytes())
            && ReadCheck::of_list(realm, context, path.as_str())?.present(&path).is_none()
        {
            return Err(Error::denied(format!(
                "series {series}: an exclusive grant reserves it for others; `althing access {path}` names them"
            )));
        }
    }
    Ok(())
}

fn history(view: &View, series: &Series, input: &HistoryInput) -> Result<HistoryOutput> {
    let now_us = store::now_us();
    let span = Span::of(input, now_us)?;
    let reader = Reader { view, series, found: Vec::new(), rows: 0, page_rows: span.page_rows };
    let mut stretches = reader.read(&span)?;
    let next_us = span.page_rows.and_then(|rows| end_page(&mut stretches, rows));
    let to_us = next_us.unwrap_or(span.to_us);
    let mut chart = HistoryOutput::of(&stretches, span.step_us, to_us.min(now_us));
    chart.mark(gaps::within(view, series, span.from_us..to_us)?);
    Ok(HistoryOutput { series: series.to_string(), step_us: span.step_us, next_us, ..chart })
}

/// Keeps the first `rows` rows, as long as they have one unit. Returns the time of the first row that it drops.
fn end_page(stretches: &mut Vec<Stretch>, mut rows: usize) -> Option<u64> {
    let unit = stretches.first()?.head.unit.clone();
    for (place, stretch) in stretches.iter_mut().enumerate() {
        let kept = if stretch.head.unit == unit { rows } else { 0 };
        if let Some(next_us) = stretch.rows.get(kept).map(|row| row.time_us) {
            stretch.rows.truncate(kept);
            stretches.truncate(place + usize::from(kept > 0));
            return Some(next_us);
        }
        rows -= stretch.rows.len();
    }
    None
}

/// The time range of a chart.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Span {
    from_us: u64,
    to_us: u64,
    step_us: u64,
    /// The history resolution to read from.
    level: Level,
    /// The size of a page of stored values. `None` for a chart.
    page_rows: Option<usize>,
}

impl Span {
    fn of(input: &HistoryInput, now_us: u64) -> Result<Self> {
        let to_us = input.to_us.unwrap_or(now_us);
        let from_us = input.from_us.unwrap_or(to_us.saturating_sub(DAY_US));
        let points = input.points.unwrap_or(POINTS_DEFAULT);
        if from_us >= to_us {
            return Err(Error::invalid(format!(
                "from_us {from_us}: expected a time before {to_us}"
            )));
        }
        if !(1..=POINTS_MAX).contains(&points) {
            return Err(Error::invalid(format!("points {points}: expected 1 to {POINTS_MAX}")));
        }
        if input.paged {
            let page_rows = Some(points as usize);
            return Ok(Self { from_us, to_us, step_us: 1, level: Level::Raw, page_rows });
        }
        // Align steps to multiples of their width, so that live charts are stable. The first and last may be partial.
        let step_us = (to_us - from_us).div_ceil(points.saturating_sub(1).max(1)).max(1);
        let (level, step_us) = match step_us {
            0..MINUTE_US => (Level::Raw, step_us),
            MINUTE_US..HOUR_US => (Level::Minute, step_us.next_multiple_of(MINUTE_US)),
            _ => (Level::Hour, step_us.checked_next_multiple_of(HOUR_US).unwrap_or(u64::MAX)),
        };
        // Include the minute or hour in which the range starts.
        let from_us = from_us - from_us % level.row_us().max(1);
        Ok(Self { from_us, to_us, step_us, level, page_rows: None })
    }
}

struct Reader<'a> {
    view: &'a View,
    series: &'a Series,
    found: Vec<Stretch>,
    rows: usize,
    page_rows: Option<usize>,
}

impl Reader<'_> {
    /// Reads all values in `span` chronologically, each at the finest resolution still stored.
    fn read(mut self, span: &Span) -> Result<Vec<Stretch>> {
        let mut from_us = span.from_us;
        // Hours that are not compacted yet are incomplete without their cycle keys.
        for (hour, newer) in self.open(span)? {
            let begin_us = hour * HOUR_US;
            if from_us < begin_us {
                self.level(span.level, from_us, begin_us)?;
            }
            let key = Level::Raw.key(self.series, begin_us);
            let older = match store::get(self.view, &key)? {
                Some(stored) => run::decode(&stored.value).map_err(|Damaged| damaged(&key))?,
                None => Vec::new(),
            };
            self.add(Level::Raw, run::merge(older, newer), from_us..span.to_us)?;
            from_us = begin_us + HOUR_US;
        }
        if from_us < span.to_us {
            self.level(span.level, from_us, span.to_us)?;
        }
        Ok(self.found)
    }

    /// Returns the points from uncompacted cycles, grouped by hour.
    fn open(&self, span: &Span) -> Result<BTreeMap<u64, Vec<Run<Point>>>> {
        let mut hours: BTreeMap<u64, Vec<Run<Point>>> = BTreeMap::new();
        let name = format!("{}/{}", self.series.plugin, self.series.name);
        let hours_wanted = span.from_us / HOUR_US..=span.to_us / HOUR_US;
        store::each(self.view, &cycle::prefix(&self.series.node), None, |key, stored| {
            let read = cycle::decode(&stored.value, Some(&name), |_, run| {
                for point in run.items {
                    let hour = point.time_us / HOUR_US;
                    if hours_wanted.contains(&hour) {
                        run::push(hours.entry(hour).or_default(), &run.head, point);
                    }
                }
            });
            read.map_err(|Damaged| damaged(&String::from_utf8_lossy(&key)))?;
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(hours)
    }

    /// Adds the values at `level`, falling back to the next coarser level where they have expired.
    fn level(&mut self, level: Level, from_us: u64, to_us: u64) -> Result<()> {
        let prefix = level.prefix(self.series);
        let first = store::first(self.view, &prefix, prefix.as_bytes())?;
        let begin_us = first.and_then(|key| Level::begin_us(&key)).unwrap_or(u64::MAX);
        if let Some(coarser) = level.coarser().filter(|_| begin_us > from_us) {
            self.level(coarser, from_us, to_us.min(begin_us))?;
        }
        let start = level.key(self.series, from_us.max(begin_us));
        store::each(self.view, &prefix, Some(&start), |key, stored| {
            if Level::begin_us(&key).is_none_or(|us| us >= to_us) || self.has_page() {
                return Ok(ControlFlow::Break(()));
            }
            let failed = |Damaged| damaged(&String::from_utf8_lossy(&key));
            let value = &stored.value;
            let times = from_us..to_us;
            match level {
                Level::Raw => self.add(level, run::decode::<Point>(value).map_err(failed)?, times),
                _ => self.add(level, run::decode::<Row>(value).map_err(failed)?, times),
            }?;
            Ok(ControlFlow::Continue(()))
        })
    }

    /// Whether a whole page has been read, and the start of the next.
    fn has_page(&self) -> bool {
        self.page_rows.is_some_and(|rows| self.rows > rows)
    }

    fn add(&mut self, level: Level, runs: Vec<Run<impl Item>>, times: Range<u64>) -> Result<()> {
        if self.has_page() {
            return Ok(());
        }
        for Run { head, items } in runs {
            let within = items.into_iter().filter(|item| times.contains(&item.time_us()));
            let rows: Vec<Row> = within.map(Into::into).collect();
            self.rows += rows.len();
            if self.rows > ROWS_MAX {
                return Err(Error::exhausted(format!(
                    "history of {}: has more than {ROWS_MAX} values in this period; request a shorter period",
                    self.series
                )));
            }
            if !rows.is_empty() {
                self.found.push(Stretch { head, width_us: level.row_us(), rows });
            }
        }
        Ok(())
    }
}

fn damaged(key: &str) -> Error {
    Error::internal(format!(
        "history at {key}: is damaged; to delete it, run: althing kv del '{HISTORY}{}'",
        key.strip_prefix(HISTORY).unwrap_or(key)
    ))
}

impl From<Point> for Row {
    fn from(Point { time_us, value }: Point) -> Self {
        Self { time_us, mean: value, min: value, max: value, count: 1 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::Head;

    #[test]
    fn a_page_ends_at_its_size_or_where_the_unit_changes() {
        let stretch = |(unit, times): (&str, Range<u64>)| Stretch {
            head: Head { unit: unit.into(), simulated: false, interval_us: 1 },
            width_us: 0,
            rows: times.map(|time_us| Point { time_us, value: 1.0 }.into()).collect(),
        };
        for (size, next_us) in [(2, Some(2)), (3, Some(3)), (4, Some(4)), (9, Some(5))] {
            let mut page = Vec::from([("°C", 0..3), ("°C", 3..5), ("%", 5..7)].map(stretch));
            assert_eq!(end_page(&mut page, size), next_us);
            let times = page.iter().flat_map(|it| &it.rows).map(|row| row.time_us);
            assert!(times.eq(0..next_us.unwrap()));
        }
        assert_eq!(end_page(&mut vec![stretch(("°C", 0..3))], 3), None);
    }
}
