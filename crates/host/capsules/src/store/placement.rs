//! The members that keep chunks. Every node computes the same answer from the members' labels.

use crate::limits::COPIES_MAX;
use althing_protocol::v1;

/// A node that supports capsules reports this label. An older binary does not, and is never asked for chunks.
pub const LABEL: &str = "capsules";
/// The label's value for a node that offers to keep chunks.
pub const KEEPS: &str = "keeps";
/// The label's value for a node that passes chunks on to the keepers.
pub const PASSES: &str = "passes";

/// The label with the size of a member's disk, in bytes. A release that does not place by room lacks it.
pub const SIZE_LABEL: &str = "capsules_size";

/// A node with the setting `node.often_off` reports this label. It counts only for a learner.
pub const OFTEN_OFF: &str = "often_off";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Placement {
    /// The keepers: all members that offer to keep chunks.
    pub(crate) willing: Vec<u64>,
    /// All members that support capsules, keepers first.
    pub(crate) members: Vec<u64>,
    /// Those of them without [`SIZE_LABEL`].
    pub(crate) older: Vec<u64>,
    /// The members for which no work waits.
    pub(crate) often_off: Vec<u64>,
}

impl Placement {
    /// Voters come first, because they are the machines that stay on. Old members come before new ones, so that a
    /// fourth machine moves no data.
    pub(crate) fn of(members: &[v1::Member]) -> Self {
        let rank = |member: &v1::Member| {
            let label = member.labels.iter().find(|label| label.name == LABEL)?;
            Some((label.value != KEEPS, member.role() != v1::MemberRole::Voter, member.id))
        };
        let is_often_off = |member: &&v1::Member| {
            !member.is_voter() && member.labels.iter().any(|label| label.name == OFTEN_OFF)
        };
        let often_off = members.iter().filter(is_often_off).map(|member| member.id).collect();
        let has = |member: &v1::Member, name| member.labels.iter().any(|label| label.name == name);
        let older = members.iter().filter(|it| has(it, LABEL) && !has(it, SIZE_LABEL));
        let older = older.map(|member| member.id).collect();
        let mut ranked: Vec<_> = members.iter().filter_map(rank).collect();
        ranked.sort_unstable();
        let willing = ranked.iter().filter(|(passes, ..)| !passes).count();
        let members: Vec<_> = ranked.into_iter().map(|(.., id)| id).collect();
        Self { willing: members[..willing].to_vec(), members, older, often_off }
    }

    /// The copies that a put with the default placement waits for: two, unless one keeper is all there is. A keeper
    /// that is often off does not count while it is silent or full. Of two keepers, either one may be silent.
    pub(crate) fn copies_needed(
        &self,
        is_silent: impl Fn(u64) -> bool,
        is_full: impl Fn(u64) -> bool,
    ) -> usize {
        let mut counted = self.willing.clone();
        counted.retain(|id| !(self.often_off.contains(id) && (is_silent(*id) || is_full(*id))));
        match counted[..] {
            [one, other] if is_silent(one) || is_silent(other) => 1,
            _ => counted.len().min(COPIES_MAX) / 2 + 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use v1::MemberRole::{Learner, Voter};

    #[test]
    fn voters_come_first_and_an_older_binary_is_left_alone() {
        let keeps = Some(KEEPS);
        let all = [
            (Voter, None),
            (Voter, Some(PASSES)),
            (Learner, keeps),
            (Learner, keeps),
            (Voter, keeps),
            (Voter, keeps),
        ];
        let members = all.into_iter().zip(1..).map(|((role, value), id)| {
            let label = value.map(|value| v1::Label { name: LABEL.into(), value: value.into() });
            v1::Member {
                id,
                role: role.into(),
                labels: label.into_iter().collect(),
                ..Default::default()
            }
        });
        let placement = Placement::of(&members.collect::<Vec<_>>());
        assert_eq!((placement.willing, placement.members), (vec![5, 6, 3, 4], vec![5, 6, 3, 4, 2]));
    }

    #[test]
    fn a_put_waits_for_no_silent_partner_and_for_no_keeper_that_is_often_off() {
        for (keepers, often_off, silent, needed) in [
            (&[1, 2][..], &[][..], &[][..], 2),
            (&[1, 2], &[], &[2], 1),
            (&[1, 2, 3], &[], &[2, 3], 2),
            (&[1, 2, 3], &[3], &[3], 2),
            (&[1, 2, 3], &[3], &[2, 3], 1),
            (&[1, 2, 3], &[2, 3], &[2, 3], 1),
            (&[1], &[1], &[1], 1),
        ] {
            let willing = keepers.to_vec();
            let often_off = often_off.to_vec();
            let placement = Placement { willing, often_off, ..Placement::default() };
            let found = placement.copies_needed(|member| silent.contains(&member), |_| false);
            assert_eq!(found, needed, "{placement:?} without {silent:?}");
        }
    }
}
