//! Records periods in which no node was listening to a series.
//!
//! Charts infer gaps from missed intervals. Sensors that only report changes have no interval, so the recorder stores
//! their gaps explicitly, under one key in the series' history.

use crate::history::HistoryOutput;
use crate::series::Series;
use althing_context::records::{self, Record};
use althing_protocol::Result;
use althing_state::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// Maximum gaps kept per series. Older ones are dropped.
const GAPS_MAX: usize = 64;

/// A period in which values may have been lost. Times are in microseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Gap {
    /// The start time.
    pub from_us: u64,
    /// The end time.
    pub to_us: u64,
}

#[derive(Serialize, Deserialize)]
struct Gaps {
    /// Oldest first.
    gaps: Vec<Gap>,
}

impl Record for Gaps {
    const NOUN: &str = "list of gaps";
    const VERSION: u32 = 1;
}

fn key(series: &Series) -> String {
    format!("{}gaps", series.history())
}

fn read(view: &View, series: &Series) -> Result<Vec<Gap>> {
    let stored = records::get::<Gaps>(view, &key(series))?.and_then(|entry| entry.record.ok());
    let mut gaps = stored.map_or_else(Vec::new, |stored| stored.gaps);
    gaps.drain(..gaps.len().saturating_sub(GAPS_MAX));
    Ok(gaps)
}

/// Returns the key and updated value that append `gap` to the series' gap list. Blocks.
pub(crate) fn with(view: &View, series: &Series, gap: Gap) -> Result<(String, Vec<u8>)> {
    let mut gaps = read(view, series)?;
    gaps.push(gap);
    Ok((key(series), records::encode(&Gaps { gaps })?))
}

/// The gaps of `series` that overlap `period_us`. Blocks.
pub(crate) fn within(view: &View, series: &Series, period_us: Range<u64>) -> Result<Vec<Gap>> {
    let mut gaps = read(view, series)?;
    gaps.retain(|gap| gap.from_us < period_us.end && period_us.start < gap.to_us);
    Ok(gaps)
}

impl HistoryOutput {
    /// Adds `gaps` to the output, and breaks the chart line at the start of each.
    pub(crate) fn mark(&mut self, gaps: Vec<Gap>) {
        for Gap { from_us, .. } in &gaps {
            let row = self.times_us.partition_point(|time_us| time_us < from_us);
            let follows_value = row.checked_sub(1).is_some_and(|last| self.mean[last].is_some());
            if follows_value && self.times_us.get(row) != Some(from_us) {
                self.times_us.insert(row, *from_us);
                for column in [&mut self.mean, &mut self.min, &mut self.max] {
                    column.insert(row, None);
                }
            }
        }
        self.gaps = gaps;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gap_inserts_a_single_break_in_the_chart() {
        let mean = vec![Some(1.0), Some(0.0)];
        let min = mean.clone();
        let max = mean.clone();
        let times_us = vec![10, 50];
        let mut chart = HistoryOutput { times_us, mean, min, max, ..HistoryOutput::default() };
        chart.mark([1, 20, 30, 60].map(|from_us| Gap { from_us, to_us: from_us + 5 }).to_vec());
        assert_eq!(chart.times_us, [10, 20, 50, 60]);
        assert_eq!(chart.max, [Some(1.0), None, Some(0.0), None]);
        assert_eq!(chart.gaps.len(), 4);
    }
}
