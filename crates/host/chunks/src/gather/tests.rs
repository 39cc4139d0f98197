use crate::pulse::Pulses;
use althing_protocol::Hash;
use std::{collections::BTreeSet, time::Duration};

#[test]
fn reads_are_spread_over_fast_members_and_skip_a_slow_one() {
    let pulses = Pulses::default();
    for (member, ms) in [(1, 3), (2, 4), (3, 20)] {
        pulses.fetched(member, Duration::from_millis(ms));
    }
    let first = |name| (1..=3).min_by_key(|member| pulses.rank(*member, name));
    let asked = (0..100).filter_map(|chunk| first(Hash::of(&[chunk])));
    assert_eq!(BTreeSet::from_iter(asked), [1, 2].into());
}
