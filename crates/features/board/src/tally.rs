//! Counts the edges of a line, so that an edge between two waits is not lost.

use crate::Slope;

/// Counts of observed and reported edges on one line.
#[derive(Clone, Copy, Default)]
pub(crate) struct Tally {
    rises: u64,
    falls: u64,
    /// Edges already reported, indexed by `Slope`.
    reported: [u64; 3],
}

/// The start of a wait. Each wait has its own mark, so concurrent waits all report the same edge.
#[derive(Clone, Copy)]
pub(crate) struct Mark {
    slope: Slope,
    reported: u64,
}

impl Tally {
    /// Records an edge to the level `high`.
    pub(crate) fn add(&mut self, high: bool) {
        *(if high { &mut self.rises } else { &mut self.falls }) += 1;
    }

    pub(crate) fn mark(&self, slope: Slope) -> Mark {
        Mark { slope, reported: self.reported[slope as usize] }
    }

    /// Whether an edge came after `mark`. Several edges are reported as one.
    pub(crate) fn report(&mut self, mark: Mark) -> bool {
        let count = match mark.slope {
            Slope::Rising => self.rises,
            Slope::Falling => self.falls,
            Slope::Both => self.rises + self.falls,
        };
        self.reported[mark.slope as usize] = count;
        count > mark.reported
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_waits_all_report_an_edge_and_a_later_wait_does_not() {
        let mut tally = Tally::default();
        let marks =
            [Slope::Rising, Slope::Rising, Slope::Both, Slope::Falling].map(|s| tally.mark(s));
        tally.add(true);
        assert_eq!(marks.map(|mark| tally.report(mark)), [true, true, true, false]);
        assert!(!tally.report(tally.mark(Slope::Rising)));
    }
}
