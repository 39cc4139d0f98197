//! Single readings, for features that compare them with limits. These functions read the disk.

use crate::newest::{Newest, QualityShown, Reading};
use crate::series::Series;
use crate::unit::Conversion;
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

/// Hands each series that has a reading to `take`, in order.
pub fn each_series(view: &View, mut take: impl FnMut(Series)) -> Result<()> {
    list::each(view, "", |series, _, _| {
        take(series);
        Ok(())
    })
}

impl Reading {
    /// The last value of the series after `after_us` that `is_wanted`, among those of the open hour.
    pub fn find_since(
        &self,
        view: &View,
        after_us: u64,
        is_wanted: impl Fn(&Self) -> bool,
    ) -> Result<Option<Self>> {
        let name = format!("{}/{}", self.plugin, self.name);
        let mut found = None;
        let mut past = Self { quality: QualityShown::Good, stale: false, ..self.clone() };
        let start = cycle::key(&self.node, after_us);
        store::each(view, &cycle::prefix(&self.node), Some(&start), |_, stored| {
            // A damaged cycle must not stop the alarms. The history query reports it.
            let _ = cycle::decode(&stored.value, Some(&name), |_, run| {
                past.unit = run.head.unit;
                for point in run.items.iter().filter(|point| point.time_us > after_us) {
                    past.value = Some(point.value);
                    past.time_us = point.time_us;
                    found = is_wanted(&past).then(|| past.clone()).or(found.take());
                }
            });
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(found)
    }

    /// The value in `unit`. None if there is no value, or the two units measure different things.
    pub fn value_in(&self, unit: &str) -> Option<f64> {
        Some(Conversion::between(&self.unit, unit)?.of(self.value?))
    }
}
