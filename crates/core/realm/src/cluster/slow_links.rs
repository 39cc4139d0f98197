//! Adapts a node to slow links. Its timeouts stretch until it can hear from a majority within them, and it leaves the
//! leadership to a voter that is much closer to a majority.

use super::Cluster;
use althing_log::Elastic;
use std::{collections::BTreeSet, num::NonZeroU32, time::Duration};

/// A voter must be this many times closer to a majority to be preferred, so that similar ones do not take turns.
const CLOSER_BY: u32 = 2;
/// Enough for round trips that are as long as a connection may be silent.
const STRETCH_MAX: u32 = 32;

/// How this node reaches a majority of the voters.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Distance {
    /// The round trip to the nearest majority. `None` if too few are connected.
    pub(super) round_trip: Option<Duration>,
    /// Whether another voter should lead for that reason.
    pub(super) is_too_far: bool,
}

impl Cluster {
    /// Measures the distance to `voters`, and stretches the log's timeouts to fit.
    pub(super) fn adapt_to_links(&self, voters: &BTreeSet<u64>, election_timeout: Duration) {
        let others = voters.iter().filter(|id| **id != self.me);
        let links = Vec::from_iter(others.filter_map(|id| self.links.quality(*id)));
        let needed = voters.len() / 2 + usize::from(!voters.contains(&self.me));
        let slow = nearest(links.iter().map(|link| link.slow_round_trip), needed);
        Elastic::set_stretch(stretch(slow.unwrap_or_default(), election_timeout));

        let round_trip = nearest(links.iter().map(|link| link.round_trip), needed);
        let reports = self.pulse.fresh();
        let rivals = voters.iter().filter_map(|id| Some(&reports.get(id)?.health));
        let mut rivals = rivals.filter(|it| it.unfit.is_empty()).filter_map(|it| it.majority_ms);
        let is_too_far = round_trip.is_some_and(|own| {
            stretch(own, election_timeout) > NonZeroU32::MIN
                && rivals.any(|ms| Duration::from_millis(ms.into()) * CLOSER_BY < own)
        });
        *self.pulse.distance.lock() = Distance { round_trip, is_too_far };
    }
}

/// The time within which `needed` of the members with these `round_trips` answer.
fn nearest(round_trips: impl Iterator<Item = Duration>, needed: usize) -> Option<Duration> {
    let mut sorted = Vec::from_iter(round_trips.chain([Duration::ZERO]));
    sorted.sort_unstable();
    sorted.get(needed).copied()
}

/// A lease lasts one and a half election timeouts from a heartbeat's sending, and the next heartbeat is sent only after
/// the answer. So with two round trips in each timeout, one more is left as a margin.
fn stretch(round_trip: Duration, election_timeout: Duration) -> NonZeroU32 {
    let factor = (2 * round_trip).div_duration_f64(election_timeout).ceil() as u32;
    NonZeroU32::new(factor.min(STRETCH_MAX)).unwrap_or(NonZeroU32::MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_nearest_majority_decides_the_stretch() {
        let stretch_for = |round_trips_ms: &[u64], needed| {
            let round_trips = round_trips_ms.iter().copied().map(Duration::from_millis);
            let round_trip = nearest(round_trips, needed)?;
            Some(stretch(round_trip, Duration::from_millis(250)).get())
        };
        assert_eq!(stretch_for(&[], 0), Some(1));
        assert_eq!(stretch_for(&[2_000, 1], 1), Some(1));
        assert_eq!(stretch_for(&[420, 420], 1), Some(4));
        assert_eq!(stretch_for(&[1, 2_000, 3_000], 2), Some(16));
        assert_eq!(stretch_for(&[1], 2), None);
    }
}
