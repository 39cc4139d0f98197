//! Plans the writes for an import.

use super::{Batch, Imported, REASON, VALUES_MAX, ValueKind};
use crate::chart::both;
use crate::cycle;
use crate::draft::{Draft, replace_hour};
use crate::measurement::{Measurement, Quality};
use crate::newest::{Newest, Reading};
use crate::run::{self, Item, Point, Row, Run};
use crate::series::{HOUR_US, Level, Series};
use crate::store::{self, Write};
use althing_protocol::{Error, Result};
use althing_state::View;
use std::collections::BTreeSet;
use std::ops::ControlFlow;

/// Resolution for detecting duplicates. Exports use milliseconds, while the history uses microseconds.
const SAME_US: u64 = 1_000;

pub(super) struct Plan {
    pub(super) writes: Vec<Write>,
    pub(super) imported: Imported,
}

pub(super) fn plan(view: &View, batch: &Batch) -> Result<Plan> {
    let open = open_times(view, &batch.series)?;
    let mut draft = Draft::new(view.clone());
    let mut added = 0;
    for rows in batch.rows.chunk_by(|a, b| a.time_us / HOUR_US == b.time_us / HOUR_US) {
        let hour = Hour::read(view, &batch.series, rows[0].time_us, &open)?;
        added += match batch.kind {
            ValueKind::Means => hour.add_means(&mut draft, batch, rows)?,
            ValueKind::Measured => hour.add_points(&mut draft, batch, rows)?,
        };
    }
    let mut writes = store::changing(view, draft.writes())?;
    // Raw values go first. If the import is interrupted, the next one computes the means from them.
    writes.reverse();
    writes.extend(newest(view, batch)?);
    let known = batch.rows.len() - added;
    Ok(Plan { writes, imported: Imported { added: added as u64, known: known as u64 } })
}

/// One hour of a series, as it is stored.
struct Hour {
    begin_us: u64,
    measured: Vec<Run<Point>>,
    /// Timestamps, in milliseconds, that already have a measured value.
    taken: BTreeSet<u64>,
    has_mean: bool,
}

impl Hour {
    fn read(view: &View, series: &Series, time_us: u64, open: &BTreeSet<u64>) -> Result<Self> {
        let begin_us = time_us / HOUR_US * HOUR_US;
        let measured = runs::<Point>(view, &Level::Raw.key(series, begin_us))?;
        let times = measured.iter().flat_map(|run| &run.items).map(|point| point.time_us);
        let times = times.chain(open.range(begin_us..begin_us + HOUR_US).copied());
        let taken = times.map(|time_us| time_us / SAME_US).collect();
        let means = runs::<Row>(view, &Level::Hour.key(series, begin_us))?;
        let has_mean = means.iter().flat_map(|run| &run.items).any(|row| row.time_us == begin_us);
        Ok(Self { begin_us, measured, taken, has_mean })
    }

    /// Returns the number of new values.
    fn add_points(self, draft: &mut Draft<View>, batch: &Batch, rows: &[Row]) -> Result<usize> {
        // Adding points would recompute the hour's means without the raw values that have expired.
        if self.has_mean && self.measured.is_empty() {
            return Ok(0);
        }
        let new = rows.iter().filter(|row| !self.taken.contains(&(row.time_us / SAME_US)));
        let items: Vec<_> =
            new.map(|row| Point { time_us: row.time_us, value: row.mean }).collect();
        let added = items.len();
        if added > 0 && added + self.taken.len() > VALUES_MAX {
            return Err(Error::exhausted(format!(
                "import into {}: one hour would have more than {VALUES_MAX} values; import fewer values",
                batch.series
            )));
        }
        let mut points = self.measured;
        points.push(Run { head: batch.head.clone(), items });
        draft.add(&batch.series, points)?;
        Ok(added)
    }

    /// Returns the number of new values.
    fn add_means(self, draft: &mut Draft<View>, batch: &Batch, rows: &[Row]) -> Result<usize> {
        if self.has_mean || !self.taken.is_empty() {
            return Ok(0);
        }
        let Some(whole) = rows.iter().copied().reduce(|a, b| both(&a, &b)) else { return Ok(0) };
        let whole = [Row { time_us: self.begin_us, ..whole }];
        for (level, items) in [(Level::Minute, rows), (Level::Hour, &whole)] {
            let run = Run { head: batch.head.clone(), items: items.to_vec() };
            let key = level.key(&batch.series, self.begin_us);
            draft.edit(&key, |older| replace_hour(older, self.begin_us, vec![run]))?;
        }
        Ok(rows.len())
    }
}

/// Reads the runs at `key`. Like [`Draft`], treats corrupt values as missing.
fn runs<T: Item>(view: &View, key: &str) -> Result<Vec<Run<T>>> {
    let stored = store::get(view, key)?;
    Ok(stored.and_then(|stored| run::decode(&stored.value).ok()).unwrap_or_default())
}

/// Returns the timestamps of values in uncompacted cycles.
fn open_times(view: &View, series: &Series) -> Result<BTreeSet<u64>> {
    let name = format!("{}/{}", series.plugin, series.name);
    let mut times = BTreeSet::new();
    store::each(view, &cycle::prefix(&series.node), None, |_, stored| {
        // Ignore corrupt cycles, which the recording node will discard.
        let _ = cycle::decode(&stored.value, Some(&name), |_, run| {
            times.extend(run.items.iter().map(|point| point.time_us));
        });
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(times)
}

/// Builds the latest-reading write that makes the series appear in lists and the web UI. Never replaces a real sensor's
/// reading.
fn newest(view: &View, batch: &Batch) -> Result<Option<Write>> {
    let Batch { series, head, rows, .. } = batch;
    let Some(last) = rows.last() else { return Ok(None) };
    let key = series.newest_key();
    let stored = store::get(view, &key)?;
    let is_older_import = |value: &[u8]| {
        let reading = Newest::parse(value).map(|newest| Reading::new(series.clone(), newest, 0));
        reading.is_some_and(|old| old.is_imported() && old.time_us < last.time_us)
    };
    if stored.as_ref().is_some_and(|stored| !is_older_import(&stored.value)) {
        return Ok(None);
    }
    let point = Point { time_us: last.time_us, value: last.mean };
    let mut measured = Measurement::of(&series.plugin, &series.name, head, point);
    measured.quality = Quality::Uncertain(REASON.into());
    let after = Some(stored.map_or(0, |stored| stored.modify));
    Ok(Some(Write { key, value: Some(Newest::from(&measured).to_json()), after }))
}
