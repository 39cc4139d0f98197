//! Decides whether a placement program's result moves data now, later or not at all.

use super::{
    Fleet, LayoutOverride,
    fleet::spare,
    row::{Fault, Next, Source},
};
use crate::{Layout, placement::Placed};

pub(super) struct Situation<'a> {
    pub(super) fleet: &'a Fleet,
    pub(super) now_us: u64,
    /// How long a placement result must be stable before data moves.
    pub(super) steady_us: u64,
}

impl Situation<'_> {
    /// Applies a placement result to `row`. `answer` is `None` if the policy has no placement program.
    pub(super) fn step(
        &self,
        row: &LayoutOverride,
        answer: Option<Placed>,
        is_blocked: bool,
    ) -> LayoutOverride {
        let old = row.placed.as_ref();
        let new = answer.as_ref();
        let target = new.and_then(|placed| placed.layout.clone());
        if target.as_ref() == row.layout() {
            // Placement inputs change constantly, so only store changes that affect later decisions.
            let is_news =
                !same_origin(old, new) || Fault::of(old) != Fault::of(new) || self.is_outdated(old);
            let placed = if is_news { answer } else { row.placed.clone() };
            return LayoutOverride { placed, moving_from: row.moving_from.clone(), next: None };
        }
        let earlier = row.next.as_ref().filter(|next| next.layout == target);
        let since_us = earlier.map_or(self.now_us, |next| next.since_us);
        let warning = Fault::of(new);
        let is_due = self.now_us >= since_us.saturating_add(self.steady_us);
        // A failing program may be fixed soon, so wait unless a member is leaving permanently.
        let is_urgent = warning.is_none()
            && (is_blocked
                || !same_origin(old, new)
                || self.is_outdated(old)
                || self.gains_by(row, target.as_ref()));
        if is_due || is_urgent || self.loses_member(row) {
            let here = || Source { layout: row.layout().cloned() };
            let moving_from = Some(row.moving_from.clone().unwrap_or_else(here));
            return LayoutOverride { placed: answer, moving_from, next: None };
        }
        LayoutOverride { next: Some(Next { layout: target, since_us, warning }), ..row.clone() }
    }

    /// Returns how many more member failures `layout` can tolerate.
    pub(super) fn tolerance(&self, layout: Option<&Layout>) -> isize {
        spare(&self.fleet.resolve(layout), |member| self.fleet.is_there(member))
    }

    pub(super) fn loses_member(&self, row: &LayoutOverride) -> bool {
        row.layout().is_some_and(|layout| layout.members.iter().any(|id| !self.fleet.stays(*id)))
    }

    pub(super) fn misses_member(&self, row: &LayoutOverride) -> bool {
        row.layout().is_some_and(|layout| layout.members.iter().any(|id| !self.fleet.is_there(*id)))
    }

    /// Returns whether `target` compensates for an offline member. A move to that member would never finish.
    fn gains_by(&self, row: &LayoutOverride, target: Option<&Layout>) -> bool {
        self.misses_member(row)
            && (row.moving_from.is_some() || self.tolerance(target) > self.tolerance(row.layout()))
    }

    /// Whether `placed` was a workaround for an absent member that has since returned.
    fn is_outdated(&self, placed: Option<&Placed>) -> bool {
        let is_back = |id| self.fleet.stays(id) && self.fleet.is_there(id);
        let facts = placed.and_then(|placed| placed.facts.as_ref()?.open());
        facts.is_some_and(|facts| facts.nodes.iter().any(|node| node.is_absent && is_back(node.id)))
    }
}

/// Returns whether both placements came from the same program and arguments.
fn same_origin(old: Option<&Placed>, new: Option<&Placed>) -> bool {
    match (old, new) {
        // The first successful decision after an initial failure counts as a change.
        (Some(old), Some(new)) => {
            old.origin == new.origin && (old.decision.is_some() || new.decision.is_none())
        }
        (old, new) => old.is_none() && new.is_none(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Stripe;

    const DAY_US: u64 = 86_400_000_000;

    /// Builds a placement result from the program `origin`. Empty `members` represents a failure.
    fn answer(origin: &str, members: &[u64]) -> Placed {
        let stripe = Some(Stripe { data: 2, parity: 1 });
        Placed {
            program: "p".into(),
            origin: origin.into(),
            warning: members.is_empty().then(|| "traps".into()),
            layout: (!members.is_empty()).then(|| Layout { stripe, members: members.to_vec() }),
            ..Placed::default()
        }
    }

    fn step(
        fleet: &Fleet,
        now_us: u64,
        row: &LayoutOverride,
        answer: Option<Placed>,
    ) -> LayoutOverride {
        Situation { fleet, now_us, steady_us: DAY_US }.step(row, answer, false)
    }

    fn coded() -> LayoutOverride {
        LayoutOverride { placed: Some(answer("a", &[1, 2, 3])), ..LayoutOverride::default() }
    }

    #[test]
    fn changed_placement_moves_data_only_after_being_stable_for_a_day() {
        let fleet = Fleet::of(&[1, 2, 3, 4, 5], &[]);
        let ask = |now_us, row: &LayoutOverride, members| {
            step(&fleet, now_us, row, Some(answer("a", members)))
        };
        let waiting = ask(0, &coded(), &[1, 2, 4]);
        assert_eq!((waiting.layout(), &waiting.moving_from), (coded().layout(), &None));
        assert_eq!(ask(DAY_US - 1, &waiting, &[1, 2, 4]), waiting);
        assert_eq!(ask(DAY_US, &waiting, &[1, 2, 3]), coded());
        assert_eq!(ask(DAY_US, &waiting, &[1, 2, 5]).next.unwrap().since_us, DAY_US);
        let moving = ask(DAY_US, &waiting, &[1, 2, 4]);
        assert_eq!(moving.moving_from.unwrap().layout.as_ref(), coded().layout());
    }

    #[test]
    fn new_policy_or_offline_member_moves_data_immediately_but_failure_does_not() {
        let moves = |members, gone, answer| {
            step(&Fleet::of(members, gone), 0, &coded(), answer).moving_from.is_some()
        };
        assert!(moves(&[1, 2, 3, 4], &[], Some(answer("b", &[1, 2, 4]))));
        assert!(moves(&[1, 2, 3, 4], &[], None));
        assert!(moves(&[1, 2, 3, 4], &[3], Some(answer("a", &[1, 2, 4]))));
        assert!(!moves(&[1, 2, 3], &[], Some(answer("b", &[]))));
        assert!(!moves(&[1, 2, 3], &[3], Some(answer("a", &[]))));
        assert!(moves(&[1, 2], &[], Some(answer("a", &[]))), "member 3 has left for good");
    }

    #[test]
    fn retargeted_move_keeps_the_last_complete_layout_as_its_source() {
        let fleet = Fleet::of(&[1, 2, 3, 4, 5], &[]);
        let first = step(&fleet, 0, &coded(), Some(answer("b", &[1, 2, 4])));
        let second = step(&fleet, 0, &first, Some(answer("c", &[1, 2, 5])));
        assert!(second.moving_from == first.moving_from && second.layout() != first.layout());
    }
}
