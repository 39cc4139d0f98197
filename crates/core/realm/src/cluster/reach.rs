//! Tracks which members are reachable and which have stalled.
//!
//! Each member polls the voters and includes the result in its health report. This shows the leader whether the others
//! could reach each other without it.

use parking_lot::Mutex;
use prost::Message;
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// A member is unreachable after this many consecutive missed polls. Counting polls instead of seconds avoids false
/// alarms when this node wakes from sleep.
const MISSES_MAX: u32 = 5;
/// A lagging member is considered stalled after this long without progress.
const STALL: Duration = Duration::from_secs(10);

/// The members that a node can and cannot reach. Members in neither list are undetermined.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Reach {
    #[prost(uint64, repeated, tag = "1")]
    pub(crate) reached: Vec<u64>,
    #[prost(uint64, repeated, tag = "2")]
    pub(crate) missed: Vec<u64>,
}

#[derive(Debug, Default)]
pub(super) struct Polls(Mutex<BTreeMap<u64, Polled>>);

#[derive(Clone, Copy, Debug, Default)]
struct Polled {
    /// The member's last applied index, or `None` before its first response.
    applied: Option<u64>,
    /// Number of consecutive unanswered polls.
    misses: u32,
    /// When the member was first seen lagging at its current index.
    behind_since: Option<Instant>,
}

impl Polls {
    /// Records a polling round: each member's applied index, or `None` if it did not respond. `own` is the local
    /// applied index before the round. Members not polled are dropped.
    pub(super) fn note(&self, round: impl IntoIterator<Item = (u64, Option<u64>)>, own: u64) {
        let mut polls = self.0.lock();
        let next = round.into_iter().map(|(id, answer)| {
            let last = polls.get(&id).copied().unwrap_or_default();
            let Some(applied) = answer else {
                let misses = last.misses.saturating_add(1);
                return (id, Polled { misses, behind_since: None, ..last });
            };
            let since = last.behind_since.filter(|_| last.applied == answer);
            let behind_since = (applied < own).then(|| since.unwrap_or_else(Instant::now));
            (id, Polled { applied: answer, misses: 0, behind_since })
        });
        let next = next.collect();
        *polls = next;
    }

    pub(super) fn reach(&self) -> Reach {
        let mut reach = Reach::default();
        for (id, polled) in self.0.lock().iter() {
            if polled.misses >= MISSES_MAX {
                reach.missed.push(*id);
            } else if polled.applied.is_some() {
                reach.reached.push(*id);
            }
        }
        reach
    }

    /// For how long member `id` has been stalled, in milliseconds.
    pub(super) fn stalled_ms(&self, id: u64) -> Option<u64> {
        let time = self.0.lock().get(&id)?.behind_since?.elapsed();
        (time >= STALL).then(|| u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn member_is_unreachable_after_five_missed_polls_until_it_responds() {
        let polls = Polls::default();
        polls.note([(2, Some(7)), (3, None)], 7);
        for _ in 1..MISSES_MAX - 1 {
            polls.note([(2, None), (3, None)], 7);
        }
        assert_eq!(polls.reach(), Reach { reached: vec![2], missed: vec![] });
        polls.note([(2, None), (3, None)], 7);
        assert_eq!(polls.reach(), Reach { reached: vec![2], missed: vec![3] });
        polls.note([(3, Some(7))], 7);
        assert_eq!(polls.reach(), Reach { reached: vec![3], missed: vec![] });
    }

    #[test]
    fn member_is_stalled_only_while_lagging_without_progress() {
        let polls = Polls::default();
        let since_after = |applied, own| {
            polls.note([(2, Some(applied))], own);
            polls.0.lock()[&2].behind_since
        };
        assert_eq!(since_after(7, 7), None);
        let began = since_after(7, 9);
        assert!(began.is_some() && since_after(7, 12) == began);
        assert!(since_after(8, 12) > began);
        assert_eq!(since_after(12, 12), None);
    }
}
