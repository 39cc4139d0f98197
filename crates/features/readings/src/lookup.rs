//! Single readings, for features that compare them with limits. These functions read the disk.

use crate::newest::{Newest, Reading};
use crate::series::Series;
use crate::unit::Conversion;
use crate::{list, store};
use althing_protocol::Result;
use althing_realm::View;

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
    /// The value in `unit`. None if there is no value, or the two units measure different things.
    pub fn value_in(&self, unit: &str) -> Option<f64> {
        Some(Conversion::between(&self.unit, unit)?.of(self.value?))
    }
}
