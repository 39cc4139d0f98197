//! Downsamples a series for display in a chart.

use crate::history::HistoryOutput;
use crate::run::{Head, Row};
use crate::unit::Conversion;

/// Number of missed intervals that counts as a gap.
pub(crate) const MISSED_INTERVALS: u64 = 3;

/// Rows with the same unit. Each covers `width_us`, which is 0 for raw values.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Stretch {
    pub(crate) head: Head,
    pub(crate) width_us: u64,
    pub(crate) rows: Vec<Row>,
}

impl HistoryOutput {
    /// Builds a chart from time-ordered `stretches`, with at most one value per `step_us`, ending at `end_us`. It uses
    /// the newest unit, and omits values that cannot be converted to it.
    pub(crate) fn of(stretches: &[Stretch], step_us: u64, end_us: u64) -> Self {
        let Some(newest) = stretches.last() else { return Self::default() };
        let unit = newest.head.unit.clone();
        let mut pen =
            ChartBuilder { chart: Self { unit, ..Self::default() }, step_us, drawn: None };
        for stretch in stretches {
            let Some(conversion) = Conversion::between(&stretch.head.unit, &pen.chart.unit) else {
                continue;
            };
            pen.chart.simulated |= stretch.head.simulated;
            for row in &stretch.rows {
                pen.draw(&converted(row, conversion), stretch);
            }
        }
        pen.gap_until(end_us);
        pen.lift();
        pen.chart
    }

    fn push(&mut self, time_us: u64, row: Option<&Row>) {
        self.times_us.push(time_us);
        self.mean.push(row.map(|row| row.mean));
        self.min.push(row.map(|row| row.min));
        self.max.push(row.map(|row| row.max));
    }
}

/// Converts a row to another unit, clamping on overflow so that it can still be displayed.
fn converted(row: &Row, conversion: Conversion) -> Row {
    let of = |value: f64| conversion.of(value).clamp(f64::MIN, f64::MAX);
    Row { mean: of(row.mean), min: of(row.min), max: of(row.max), ..*row }
}

struct ChartBuilder {
    chart: HistoryOutput,
    step_us: u64,
    drawn: Option<Bucket>,
}

/// The chart value being accumulated, with details of its last row.
struct Bucket {
    row: Row,
    /// The end of the period that the last row covers.
    until_us: u64,
    interval_us: u64,
}

impl ChartBuilder {
    fn draw(&mut self, row: &Row, of: &Stretch) {
        self.gap_until(row.time_us);
        let step_us = self.step_us;
        let same = self.drawn.take_if(|drawn| drawn.row.time_us / step_us == row.time_us / step_us);
        self.chart.merged |= same.is_some();
        self.lift();
        let drawn = same.map_or(*row, |drawn| both(&drawn.row, row));
        let until_us = row.time_us.saturating_add(of.width_us);
        self.drawn = Some(Bucket { row: drawn, until_us, interval_us: of.head.interval_us });
    }

    /// Inserts a gap if values are missing before `next_us`. Gaps shorter than one step are invisible, so are skipped.
    fn gap_until(&mut self, next_us: u64) {
        let Some(Bucket { until_us, interval_us, .. }) = self.drawn else { return };
        let missed_us = interval_us.saturating_mul(MISSED_INTERVALS).max(self.step_us);
        if next_us.saturating_sub(until_us) > missed_us {
            self.lift();
            self.chart.push(until_us.saturating_add(interval_us), None);
        }
    }

    /// Finishes the current bucket.
    fn lift(&mut self) {
        if let Some(drawn) = self.drawn.take() {
            self.chart.push(drawn.row.time_us, Some(&drawn.row));
        }
    }
}

/// Merges two rows, weighted by their counts, so that the mean of means is the overall mean.
pub(crate) fn both(a: &Row, b: &Row) -> Row {
    let count = a.count.saturating_add(b.count);
    let share = b.count as f64 / count as f64;
    Row {
        time_us: a.time_us,
        mean: a.mean * (1.0 - share) + b.mean * share,
        min: a.min.min(b.min),
        max: a.max.max(b.max),
        count,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stretch(unit: &str, width_us: u64, rows: &[(u64, f64, u64)]) -> Stretch {
        let row = |(time_us, mean, count): &(u64, f64, u64)| Row {
            time_us: *time_us,
            mean: *mean,
            min: mean - 1.0,
            max: mean + 1.0,
            count: *count,
        };
        let head = Head { unit: unit.into(), interval_us: 5, simulated: false };
        Stretch { head, width_us, rows: rows.iter().map(row).collect() }
    }

    #[test]
    fn a_mean_of_means_is_weighted_and_the_range_covers_all_values() {
        let rows = [(0, 10.0, 1), (10, 20.0, 3), (100, 30.0, 1)];
        let chart = HistoryOutput::of(&[stretch("°C", 10, &rows)], 100, 110);
        assert_eq!(chart.times_us, [0, 100]);
        assert_eq!(chart.mean, [Some(17.5), Some(30.0)]);
        assert_eq!((chart.min[0], chart.max[0]), (Some(9.0), Some(21.0)));
    }

    #[test]
    fn gap_is_marked_by_one_row_at_its_start() {
        let rows = [(0, 1.0, 1), (5, 1.0, 1), (20, 1.0, 1), (36, 1.0, 1)];
        let chart = HistoryOutput::of(&[stretch("°C", 0, &rows)], 1, 100);
        assert_eq!(chart.times_us, [0, 5, 20, 25, 36, 41]);
        let is_gap: Vec<_> = chart.mean.iter().map(Option::is_none).collect();
        assert_eq!(is_gap, [false, false, false, true, false, true]);
        assert_eq!(HistoryOutput::of(&[stretch("°C", 0, &rows)], 50, 40).times_us, [0]);
    }

    #[test]
    fn units_are_converted_or_left_out_and_never_mixed() {
        let stretches = [
            stretch("%", 0, &[(0, 50.0, 1)]),
            stretch("°F", 0, &[(5, 212.0, 1)]),
            stretch("°C", 0, &[(10, 99.0, 1)]),
        ];
        let chart = HistoryOutput::of(&stretches, 1, 10);
        assert_eq!((chart.unit.as_str(), chart.times_us), ("°C", vec![5, 10]));
        let mean = chart.mean[0].unwrap_or_default();
        assert!((mean - 100.0).abs() < 1e-9, "{mean}");
        assert_eq!(HistoryOutput::of(&[], 1, 10), HistoryOutput::default());
    }
}
