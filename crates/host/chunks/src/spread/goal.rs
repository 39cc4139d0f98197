//! Decides when a put is durable enough to acknowledge, and picks substitutes for failed members.

use crate::{
    layout::{Form, Layout},
    limits::COPIES_MAX,
};
use althing_protocol::{Error, Result};
use std::collections::BTreeSet;

/// A member and the copy or shard assigned to it.
pub(super) type Assignment = (u64, Form);

pub(super) struct Goal {
    /// The initial assignments, before any substitution.
    pub(super) assignments: Vec<Assignment>,
    need: Need,
    /// Number of members that should eventually store a part.
    width: usize,
    /// Candidate substitutes, layout members first.
    reserve: Vec<u64>,
}

#[derive(Clone, Copy)]
enum Need {
    Copies(usize),
    /// This many copies of a list chunk, so that it is as durable as the shards it references.
    List(usize),
    /// Enough shards to survive the loss of any one member.
    Shards,
}

impl Goal {
    /// Creates the goal for default placement. `needed` is based on all keepers, since `layout` omits absent and full
    /// ones.
    pub(super) fn of_default(layout: &Layout, needed: usize, willing: &[u64]) -> Self {
        let assignments = layout.forms(false).collect();
        let reserve = reserve(layout, willing);
        Self {
            assignments,
            need: Need::Copies(needed),
            reserve,
            width: willing.len().min(COPIES_MAX),
        }
    }

    /// Creates the goal for an explicit layout. `willing` lists all members that offer chunk storage.
    pub(super) fn of_layout(layout: &Layout, is_list: bool, willing: &[u64]) -> Result<Self> {
        layout.check().map_err(Error::invalid)?;
        let need = match layout.stripe {
            None => Need::Copies(layout.members.len() / 2 + 1),
            Some(stripe) if is_list => Need::List(usize::from(stripe.parity) + 1),
            Some(_) => Need::Shards,
        };
        let assignments = layout.forms(is_list).collect();
        let reserve = reserve(layout, willing);
        Ok(Self { assignments, need, reserve, width: layout.members.len() })
    }

    fn is_met(&self, assignments: &[Assignment]) -> bool {
        match self.need {
            Need::Copies(count) | Need::List(count) => assignments.len() >= count,
            Need::Shards => outlives_any_one(assignments),
        }
    }

    /// Whether the put can stop waiting. Sharded puts wait for every send that is not overdue, since rebuilding a shard
    /// reads an entire chunk.
    pub(super) fn is_over(&self, flushed: &[Assignment], are_the_rest_late: bool) -> bool {
        self.is_met(flushed) && (are_the_rest_late || matches!(self.need, Need::Copies(_)))
    }

    /// Whether a list chunk may settle for `flushed` when no other member accepts writes. Its shards are then no more
    /// redundant either.
    pub(super) fn is_bearable(&self, flushed: &[Assignment]) -> bool {
        matches!(self.need, Need::List(_)) && outlives_any_one(flushed)
    }

    /// Picks a substitute assignment if `hoped` misses the goal and substitutes can meet it. Prefers shards on other
    /// members to full copies.
    pub(super) fn stand_in(
        &self,
        hoped: &[Assignment],
        is_fit: impl Fn(u64) -> bool,
    ) -> Option<Assignment> {
        if self.is_met(hoped) {
            return None;
        }
        let fit = || self.reserve.iter().copied().filter(|member| is_fit(*member));
        let idle = fit().filter(|member| hoped.iter().all(|assignment| assignment.0 != *member));
        let is_missing = |form: &Form| *form != Form::Copy && hoped.iter().all(|it| it.1 != *form);
        let missing = self.assignments.iter().map(|assignment| assignment.1).filter(is_missing);
        let shards: Vec<_> = idle.zip(missing).collect();
        if !shards.is_empty() && self.is_met(&[hoped, &shards].concat()) {
            return shards.first().copied();
        }
        let copies = fit().map(|member| (member, Form::Copy)).filter(|it| !hoped.contains(it));
        let all: Vec<_> = hoped.iter().copied().chain(copies).collect();
        all.get(hoped.len()).copied().filter(|_| self.is_met(&all) || self.is_bearable(&all))
    }

    /// Whether the put would succeed if the `full` members had free space.
    pub(super) fn lacks_only_room(&self, flushed: &[Assignment], full: &[u64]) -> bool {
        let members = BTreeSet::from_iter(flushed.iter().map(|(member, _)| member).chain(full));
        let hoped: Vec<_> = members.into_iter().map(|member| (*member, Form::Copy)).collect();
        self.is_met(&hoped) || self.is_bearable(&hoped)
    }

    /// Builds the error for a put with too little redundancy. `last` is the most recent member error.
    pub(super) fn missed(&self, flushed: &[Assignment], last: Error) -> Error {
        let all = self.width;
        let got = BTreeSet::from_iter(flushed.iter().map(|(member, _)| member));
        let lack = match self.need {
            _ if all <= 1 => return last,
            Need::Copies(count) => format!("copies: a put needs {count} of {all}"),
            Need::List(_) | Need::Shards => {
                "shards: a put needs room on 2 members, so that one can fail".into()
            }
        };
        Error { message: format!("{lack}, and got {}: {}", got.len(), last.message), ..last }
    }
}

fn reserve(layout: &Layout, willing: &[u64]) -> Vec<u64> {
    let others = willing.iter().filter(|member| !layout.members.contains(member));
    layout.members.iter().chain(others).copied().collect()
}

fn outlives_any_one(assignments: &[Assignment]) -> bool {
    let without = |dead| assignments.iter().filter(move |it| it.0 != dead).map(|it| it.1);
    !assignments.is_empty() && assignments.iter().all(|it| Form::suffice(without(it.0)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::layout::Stripe;

    fn goal(scheme: (u8, u8), is_list: bool, willing: u64) -> Goal {
        let (data, parity) = scheme;
        let stripe = (parity > 0).then_some(Stripe { data, parity });
        let layout = Layout { stripe, members: (1..=u64::from(data + parity)).collect() };
        Goal::of_layout(&layout, is_list, &Vec::from_iter(1..=willing)).unwrap()
    }

    /// Returns the substitutes chosen when the `away` members are offline, or `None` if the put fails.
    fn stand_ins(goal: &Goal, away: &[u64]) -> Option<String> {
        let mut flushed = goal.assignments.clone();
        flushed.retain(|assignment| !away.contains(&assignment.0));
        let mut added = Vec::new();
        while let Some(assignment) = goal.stand_in(&flushed, |member| !away.contains(&member)) {
            added.push(format!("{} on {}", assignment.1, assignment.0));
            flushed.push(assignment);
        }
        (goal.is_over(&flushed, true) || goal.is_bearable(&flushed)).then(|| added.join(", "))
    }

    #[test]
    fn substitutes_store_just_enough_to_survive_one_more_failure() {
        for (scheme, willing, away, expected) in [
            ((2, 1), 3, &[][..], Some("")),
            ((2, 1), 4, &[2], Some("2+1.1 on 4")),
            ((2, 1), 3, &[2], Some("copy on 1, copy on 3")),
            ((2, 1), 4, &[1, 2], Some("copy on 3, copy on 4")),
            ((2, 1), 3, &[1, 2], None),
            ((4, 2), 6, &[1], Some("")),
            ((4, 2), 7, &[1, 2], Some("4+2.0 on 7")),
            ((4, 2), 6, &[1, 2], Some("copy on 3, copy on 4")),
            ((1, 0), 2, &[1], Some("copy on 2")),
            ((2, 0), 2, &[1], None),
            ((3, 0), 4, &[1], Some("")),
            ((5, 0), 6, &[1, 2, 3], Some("copy on 6")),
        ] {
            let found = stand_ins(&goal(scheme, false, willing), away);
            assert_eq!(found.as_deref(), expected, "{scheme:?} without {away:?}");
        }
    }

    #[test]
    fn list_chunk_needs_parity_plus_one_copies() {
        assert_eq!(stand_ins(&goal((2, 2), true, 5), &[1, 2]).unwrap(), "copy on 5");
        assert_eq!(stand_ins(&goal((2, 2), true, 4), &[1, 2]).unwrap(), "");
        assert_eq!(stand_ins(&goal((2, 2), true, 4), &[1, 2, 3]), None);
    }

    #[test]
    fn a_put_without_a_spare_shard_is_not_acknowledged() {
        let goal = goal((4, 2), false, 6);
        assert!(
            !goal.is_over(&goal.assignments[..4], true)
                && !goal.is_bearable(&goal.assignments[..4])
        );
        assert!(
            goal.is_over(&goal.assignments[..5], true)
                && !goal.is_over(&goal.assignments[..5], false)
        );
    }
}
