//! Reading lookups for features that compare values with thresholds. These functions block on disk I/O.

use crate::measurement::AHEAD_US_MAX;
use crate::newest::{Newest, QualityShown, Reading};
use crate::run::{self, Point, Run};
use crate::series::{HOUR_US, Level, Series};
use crate::unit::convert;
use crate::{cycle, list, store};
use althing_protocol::Result;
use althing_realm::View;
use std::ops::ControlFlow;

/// The newest reading of `series`. None if its key is missing, or holds no reading.
pub fn reading(view: &View, series: &Series) -> Result<Option<Reading>> {
    let stored = store::get(view, &series.newest_key())?;
    let newest = stored.and_then(|stored| Newest::parse(&stored.value));
    Ok(newest.map(|newest| Reading::new(series.clone(), newest, store::now_us())))
}

/// The newest readings of `node`.
pub fn readings_of(view: &View, node: &str) -> Result<Vec<Reading>> {
    let mut readings = Vec::new();
    let now_us = store::now_us();
    list::each(view, node, |series, newest, _| {
        readings.push(Reading::new(series, newest, now_us));
        Ok(())
    })?;
    Ok(readings)
}

/// Calls `take` for each series that has a reading, in order.
pub fn each_series(view: &View, mut take: impl FnMut(Series)) -> Result<()> {
    list::each(view, "", |series, _, _| {
        take(series);
        Ok(())
    })
}

impl Reading {
    /// Parses a write from the log. Returns `None` unless it stores the newest reading of a series.
    pub fn of_write(key: &[u8], value: &[u8]) -> Option<Self> {
        Some(Self::new(Series::of_newest(key)?, Newest::parse(value)?, store::now_us()))
    }

    /// Returns the series' values after `after_us`, oldest first, going back at most an hour from this reading.
    pub fn values_since(&self, view: &View, after_us: u64) -> Result<Vec<Self>> {
        let after_us = after_us.max(self.time_us.saturating_sub(HOUR_US));
        let series = Series {
            node: self.node.clone(),
            plugin: self.plugin.clone(),
            name: self.name.clone(),
        };
        // Ignore corrupt data so that alarms and automations keep running. The history query reports it.
        let mut closed = Vec::new();
        for hour in after_us / HOUR_US..=self.time_us / HOUR_US {
            if let Some(stored) = store::get(view, &Level::Raw.key(&series, hour * HOUR_US))? {
                closed.extend(run::decode::<Point>(&stored.value).unwrap_or_default());
            }
        }
        let mut open = Vec::new();
        let name = format!("{}/{}", self.plugin, self.name);
        // Start early, since a point's time may be slightly later than its cycle's number.
        let start = cycle::key(&self.node, after_us.saturating_sub(AHEAD_US_MAX));
        store::each(view, &cycle::prefix(&self.node), Some(&start), |_, stored| {
            let _ = cycle::decode(&stored.value, Some(&name), |_, run| open.push(run));
            Ok(ControlFlow::Continue(()))
        })?;

        let mut values = Vec::new();
        for Run { head, items } in run::merge(closed, open) {
            for Point { time_us, value } in items {
                if after_us < time_us && time_us <= self.time_us {
                    values.push(Self {
                        value: Some(value),
                        unit: head.unit.clone(),
                        quality: QualityShown::Good,
                        reason: None,
                        time_us,
                        stale: false,
                        offline: false,
                        ..self.clone()
                    });
                }
            }
        }
        Ok(values)
    }

    /// Converts the value to `unit`. Returns `None` if there is no value or the units are incompatible.
    pub fn value_in(&self, unit: &str) -> Option<f64> {
        convert(self.value?, &self.unit, unit)
    }
}
