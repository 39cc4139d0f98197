//! Compares Althing with another system over several rounds, against a performance target or regression guard.
//!
//! A shared machine's speed drifts, so the two systems run alternately. Each round yields a ratio, and the median ratio
//! decides the result.

use crate::{
    Bench,
    load::{Sample, Window},
    table::{Row, rate, time, verdict},
};
use std::{ops::Range, time::Duration};

const ROUNDS: usize = 3;
const WARM_UP: Duration = Duration::from_millis(200);
const MEASURED: Duration = Duration::from_millis(1_200);
/// The shortest round that yields a meaningful ratio.
const MEASURED_MIN: Duration = Duration::from_millis(500);
/// A smoke run needs only one response per client.
const GLIMPSE: Window = Window { warm_up: Duration::ZERO, measured: Duration::from_millis(50) };

pub(crate) fn rounds(bench: &Bench) -> Range<usize> {
    0..if bench.is_glimpse() { 1 } else { ROUNDS }
}

/// Returns the warm-up and measurement times for one round.
pub(crate) fn window(bench: &Bench) -> Window {
    if bench.is_glimpse() {
        return GLIMPSE;
    }
    Window { warm_up: WARM_UP, measured: bench.time(MEASURED).max(MEASURED_MIN) }
}

pub(crate) fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied()
}

/// Formats a duration, like `1.95 s`.
pub(crate) fn seconds(seconds: f64) -> String {
    time(Duration::from_secs_f64(seconds))
}

/// One system's samples, one per round. Empty if the system is not installed.
pub(crate) struct Rounds {
    pub(crate) name: String,
    samples: Vec<Sample>,
}

impl Rounds {
    pub(crate) fn new(name: &str) -> Self {
        Self { name: name.to_owned(), samples: Vec::new() }
    }

    pub(crate) fn push(&mut self, sample: Sample) {
        self.samples.push(sample);
    }

    /// The round with the median rate.
    pub(crate) fn middle(&self) -> Option<&Sample> {
        let mut samples = Vec::from_iter(&self.samples);
        samples.sort_by_key(|sample| sample.count);
        samples.get(samples.len() / 2).copied()
    }

    /// Returns the system with the highest median rate.
    pub(crate) fn fastest<'a>(sides: impl IntoIterator<Item = &'a Self>) -> Option<&'a Self> {
        sides.into_iter().max_by_key(|side| side.middle().map(|sample| sample.count))
    }

    /// Builds a results row with the median round's latencies and CPU cost.
    pub(crate) fn row(&self, letter: char, work: &str) -> Option<Row> {
        let sample = self.middle()?;
        let row = Row::load(letter, format!("{work}: {}", self.name), sample);
        Some(if sample.servers > 0 { row.goes(sample.cpu()) } else { row })
    }

    pub(crate) fn rates(&self) -> Figures {
        Figures::new(&self.name, self.samples.iter().map(Sample::per_second).collect(), rate)
    }

    pub(crate) fn p99(&self) -> Figures {
        let times = self.samples.iter().map(|sample| sample.quantile(0.99).as_secs_f64());
        Figures::new(&self.name, times.collect(), seconds)
    }
}

/// One system's measurements, one per round.
pub(crate) struct Figures {
    name: String,
    values: Vec<f64>,
    show: fn(f64) -> String,
}

impl Figures {
    pub(crate) fn new(name: &str, values: Vec<f64>, show: fn(f64) -> String) -> Self {
        Self { name: name.to_owned(), values, show }
    }

    fn shown(&self) -> String {
        median(self.values.clone()).map_or_else(|| "no figure".to_owned(), self.show)
    }
}

/// A bound on the ratio of our result to the other system's.
#[derive(Clone, Copy)]
pub(crate) enum Bound {
    AtLeast(f64),
    AtMost(f64),
}

/// The pass criterion for a comparison.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    /// A performance goal.
    Aim(Bound),
    /// A regression limit: 0.5 to 0.9 of the speed in the manual. The margin allows for noise on a shared machine.
    Guard(Bound),
}

impl Target {
    fn bound(self) -> Bound {
        match self {
            Self::Aim(bound) | Self::Guard(bound) => bound,
        }
    }
}

/// A row in the table of performance goals or regression guards.
pub(crate) struct Comparison {
    work: String,
    ours: Figures,
    peer: Figures,
    target: Target,
}

impl Comparison {
    pub(crate) fn new(
        work: impl Into<String>,
        ours: Figures,
        peer: Figures,
        target: Target,
    ) -> Self {
        Self { work: work.into(), ours, peer, target }
    }

    pub(crate) fn is_aim(&self) -> bool {
        matches!(self.target, Target::Aim(_))
    }

    fn ratios(&self) -> Vec<f64> {
        self.ours.values.iter().zip(&self.peer.values).map(|(ours, peer)| ours / peer).collect()
    }

    /// Returns whether the target is met, or `None` if the other system has no results.
    pub(crate) fn is_met(&self) -> Option<bool> {
        median(self.ratios()).map(|ratio| match self.target.bound() {
            Bound::AtLeast(least) => ratio >= least,
            Bound::AtMost(most) => ratio <= most,
        })
    }

    /// Formats the table cells: workload, peer, ours, median ratio, per-round ratios, bound and verdict.
    pub(crate) fn cells(&self, is_judged: bool) -> [String; 7] {
        let shown = |ratio: f64| format!("{ratio:.2}");
        [
            self.work.clone(),
            format!("{}: {}", self.peer.name, self.peer.shown()),
            self.ours.shown(),
            median(self.ratios()).map(shown).unwrap_or_default(),
            self.ratios().into_iter().map(shown).collect::<Vec<_>>().join(" "),
            match self.target.bound() {
                Bound::AtLeast(least) => format!("at least {least}"),
                Bound::AtMost(most) => format!("at most {most}"),
            },
            verdict(self.is_met().filter(|_| is_judged)).to_owned(),
        ]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::table::Table;

    fn aim(ours: &[f64], peer: &[f64], bound: Bound) -> Comparison {
        comparison(ours, peer, Target::Aim(bound))
    }

    fn comparison(ours: &[f64], peer: &[f64], target: Target) -> Comparison {
        let [ours, peer] = [ours, peer].map(|values| Figures::new("etcd", values.to_vec(), rate));
        Comparison::new("puts", ours, peer, target)
    }

    #[test]
    fn verdict_uses_the_median_of_per_round_ratios() {
        // The ratio of the medians would be 2, and meet the aim.
        let ours = [10.0, 40.0, 60.0];
        let peer = [20.0, 10.0, 50.0];
        assert_eq!(
            aim(&ours, &peer, Bound::AtLeast(1.5)).cells(true),
            [
                "puts",
                "etcd: 20 /s",
                "40 /s",
                "1.20",
                "0.50 4.00 1.20",
                "at least 1.5",
                "**missed**"
            ]
        );
        assert_eq!(aim(&ours, &peer, Bound::AtMost(1.5)).is_met(), Some(true));
    }

    #[test]
    fn aims_are_listed_first_and_not_counted_without_a_baseline() {
        let mut table = Table::default();
        table.add(Row::new('a', "a figure", "1"));
        table.note("a note");
        table.note("a note");
        table.compare(aim(&[1.0], &[], Bound::AtLeast(1.0)));
        table.compare(aim(&[1.0], &[2.0], Bound::AtLeast(1.0)));
        let text = table.render(1.0);
        let places =
            ["etcd: no figure", "**missed**", "- a note", "a figure"].map(|it| text.find(it));
        assert!(places[0].is_some() && places.is_sorted(), "{text}");
        assert_eq!(text.matches("a note").count(), 1);
        assert!(text.ends_with("1 of 1 aims missed, and 0 of 0 guards."), "{text}");
    }

    #[test]
    fn guards_are_listed_and_counted_separately_from_aims() {
        let mut table = Table::default();
        table.compare(comparison(&[1.0], &[2.0], Target::Guard(Bound::AtLeast(0.6))));
        table.compare(aim(&[3.0], &[2.0], Bound::AtLeast(1.0)));
        let text = table.render(1.0);
        let places = ["| aim ", "| met ", "| guard ", "**missed**"].map(|it| text.find(it));
        assert!(places[0].is_some() && places.is_sorted(), "{text}");
        assert!(text.ends_with("0 of 1 aims missed, and 1 of 1 guards."), "{text}");
    }
}
