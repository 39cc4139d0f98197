//! Which members answer this node's polls, and which of them apply no entries.
//!
//! Each member polls the voters, and passes the result on with its health. So the leader can tell whether the other
//! members would find each other without it.

use parking_lot::Mutex;
use prost::Message;
use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

/// A member is unreachable after this many consecutive missed polls. Counting polls instead of seconds avoids false
/// alarms when this node wakes from sleep.
const MISSES_MAX: u32 = 5;
/// A member is stalled if it lacks entries, and has applied none for this long.
const STALL: Duration = Duration::from_secs(10);

/// The members that one node has polled. A member in neither list is still being tried.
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
    /// The last entry that the member has applied. None before its first answer.
    applied: Option<u64>,
    /// Polls without an answer since then.
    misses: u32,
    /// The first poll that found the member behind, at that entry.
    behind_since: Option<Instant>,
}

impl Polls {
    /// Notes one round: for each member the entry that it has applied, or None without an answer. `own` is the entry
    /// that this node had applied before it asked. Members that were not asked are forgotten.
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
    fn a_member_is_missed_after_five_polls_and_reached_only_after_an_answer() {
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
    fn a_stall_lasts_only_while_the_member_is_behind_and_applies_nothing() {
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
