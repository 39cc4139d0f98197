//! Percentiles in 2 KiB. The crate `base2histogram` would build 26 MB of tables for them.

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

/// Counts values by their size.
#[derive(Debug)]
pub(super) struct Histogram([u64; BUCKETS]);

impl Default for Histogram {
    fn default() -> Self {
        Self([0; BUCKETS])
    }
}

impl Histogram {
    pub(super) fn record(&mut self, value: u64) {
        self.0[bucket(value)] += 1;
    }

    /// `percent` of all values are at most this large. Zero if there are no values.
    pub(super) fn percentile(&self, percent: u64) -> u64 {
        let mut left = (self.0.iter().sum::<u64>() * percent).div_ceil(100);
        let is_reached = |count: &u64| {
            left = left.saturating_sub(*count);
            left == 0
        };
        self.0.iter().position(is_reached).map_or(0, largest_in)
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
        let mut histogram = Histogram::default();
        assert_eq!(histogram.percentile(99), 0);
        [[3; 90].as_slice(), &[127; 9], &[1_023]]
            .concat()
            .iter()
            .for_each(|it| histogram.record(*it));
        assert_eq!([50, 90, 99, 100].map(|it| histogram.percentile(it)), [3, 3, 127, 1_023]);
    }
}
