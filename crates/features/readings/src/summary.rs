//! Aggregates raw points into per-minute and hourly rows.

use crate::column;
use crate::run::{self, Point, Row, Run};

/// A mean has this many more decimal places than its values.
const MEAN_DECIMALS: i32 = 2;

/// Returns one row per non-empty period of `width_us`. Points in different units get separate rows.
pub(crate) fn summarise(runs: &[Run<Point>], width_us: u64) -> Vec<Run<Row>> {
    let mut summary = Vec::new();
    for run in runs {
        let of_one_row = |a: &Point, b: &Point| a.time_us / width_us == b.time_us / width_us;
        for row in run.items.chunk_by(of_one_row).filter_map(|points| row(points, width_us)) {
            run::push(&mut summary, &run.head, row);
        }
    }
    summary
}

fn row(points: &[Point], width_us: u64) -> Option<Row> {
    let values: Vec<f64> = points.iter().map(|point| point.value).collect();
    let count = values.len() as f64;
    // Divide before adding, because a sum of large values could overflow.
    let mean = values.iter().map(|value| value / count).sum::<f64>();
    let min = values.iter().copied().reduce(f64::min)?;
    let max = values.iter().copied().reduce(f64::max)?;
    Some(Row {
        time_us: points.first()?.time_us / width_us * width_us,
        mean: rounded(mean, &values).clamp(min, max),
        min,
        max,
        count: values.len() as u64,
    })
}

/// Rounds a mean to drop false precision, which would dominate the encoded size.
fn rounded(mean: f64, values: &[f64]) -> f64 {
    let Some((decimals, _)) = column::decimal(values) else { return mean };
    let power = 10_f64.powi(i32::from(decimals) + MEAN_DECIMALS);
    (mean * power).round() / power
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::Head;

    fn head(unit: &str) -> Head {
        Head { unit: unit.into(), interval_us: 10, simulated: false }
    }

    #[test]
    fn a_row_summarises_the_points_of_its_period_and_unit() {
        let point = |(time_us, value)| Point { time_us, value };
        let celsius = [(100, 21.0), (110, 21.5), (120, 21.6), (200, 20.0)].map(point).to_vec();
        let fahrenheit = [(210, 68.0), (399, 69.0)].map(point).to_vec();
        let runs =
            [Run { head: head("°C"), items: celsius }, Run { head: head("°F"), items: fahrenheit }];
        let row = |time_us, mean, min, max, count| Row { time_us, mean, min, max, count };
        let expected = [
            Run {
                head: head("°C"),
                items: vec![row(100, 21.367, 21.0, 21.6, 3), row(200, 20.0, 20.0, 20.0, 1)],
            },
            Run {
                head: head("°F"),
                items: vec![row(200, 68.0, 68.0, 68.0, 1), row(300, 69.0, 69.0, 69.0, 1)],
            },
        ];
        assert_eq!(summarise(&runs, 100), expected);
    }

    #[test]
    fn the_mean_of_huge_values_does_not_overflow() {
        let items =
            vec![Point { time_us: 1, value: f64::MAX }, Point { time_us: 2, value: f64::MAX }];
        let rows = summarise(&[Run { head: head(""), items }], 100);
        assert_eq!(rows[0].items[0].mean, f64::MAX);
    }
}
