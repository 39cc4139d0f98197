//! Percentiles in 2 KiB.
//!
//! This crate stands in for the published `base2histogram`, which builds 26 MB of tables at its first use. It
//! has only the items that openraft names. The log measures its flushes with it too.

use std::{fmt, marker::PhantomData};

/// Each power of two has four buckets, so a percentile is at most a quarter too high.
const STEP_BITS: u32 = 2;
const BUCKETS: usize = bucket(u64::MAX) + 1;

const fn bucket(value: u64) -> usize {
    let shift = (value | 1 << STEP_BITS).ilog2() - STEP_BITS;
    ((shift as usize) << STEP_BITS) + (value >> shift) as usize
}

fn largest_in(bucket: usize) -> u64 {
    let shift = (bucket >> STEP_BITS).saturating_sub(1);
    let leading = (bucket - (shift << STEP_BITS)) as u64;
    leading << shift | ((1 << shift) - 1)
}

/// Counts values by their size. `T` means nothing, but openraft writes `Histogram<()>`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Histogram<T = ()> {
    counts: Box<[u64; BUCKETS]>,
    unused: PhantomData<T>,
}

impl<T> Default for Histogram<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> Histogram<T> {
    /// An empty histogram.
    pub fn new() -> Self {
        Self { counts: Box::new([0; BUCKETS]), unused: PhantomData }
    }

    /// Counts `value` once.
    pub fn record(&mut self, value: u64) {
        self.record_n(value, 1);
    }

    /// Counts `value` several times.
    pub fn record_n(&mut self, value: u64, times: u64) {
        self.counts[bucket(value)] += times;
    }

    /// The percentiles of all values so far; zeros if there are none.
    pub fn percentile_stats(&self) -> PercentileStats {
        let samples: u64 = self.counts.iter().sum();
        let at = |permille: u64| {
            let mut left = (samples * permille).div_ceil(1_000);
            let is_reached = |count: &u64| {
                left = left.saturating_sub(*count);
                left == 0
            };
            self.counts.iter().position(is_reached).map_or(0, largest_in)
        };
        PercentileStats { samples, p50: at(500), p90: at(900), p99: at(990), p99_9: at(999) }
    }
}

/// A summary of a histogram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PercentileStats {
    /// The number of values.
    pub samples: u64,
    /// Half of the values are at most this large.
    pub p50: u64,
    /// The same for 9 of 10.
    pub p90: u64,
    /// The same for 99 of 100.
    pub p99: u64,
    /// The same for 999 of 1,000.
    pub p99_9: u64,
}

impl fmt::Display for PercentileStats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} values, p50 {}, p99 {}", self.samples, self.p50, self.p99)
    }
}

/// Histograms with names. openraft draws them only with its feature `runtime-stats`, which is off.
#[derive(Debug, Default)]
pub struct AsciiChart(Vec<(&'static str, Histogram)>);

impl AsciiChart {
    /// An empty chart.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a histogram.
    pub fn add(mut self, name: &'static str, histogram: Histogram) -> Self {
        self.0.push((name, histogram));
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_ends_at_most_a_quarter_above_its_values() {
        let edges = (1..64).flat_map(|bit| [(1 << bit) - 1, 1 << bit]);
        for value in (0..5_000).chain(edges).chain([u64::MAX]) {
            let largest = largest_in(bucket(value));
            assert!(value <= largest && largest - value <= value / 4, "{value}: {largest}");
        }
    }

    #[test]
    fn percentiles_follow_the_counts() {
        let mut histogram = Histogram::<()>::new();
        assert_eq!(histogram.percentile_stats().p99, 0);
        histogram.record_n(3, 90);
        histogram.record_n(127, 9);
        histogram.record(1_023);
        let expected = PercentileStats { samples: 100, p50: 3, p90: 3, p99: 127, p99_9: 1_023 };
        assert_eq!(histogram.percentile_stats(), expected);
    }
}
