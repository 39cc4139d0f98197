//! The members that keep chunks. Every node computes the same answer from the members' labels.

use crate::limits::COPIES_MAX;
use althing_protocol::v1;

/// A node that knows capsules reports this label. An older binary does not, and is never asked for chunks.
pub const LABEL: &str = "capsules";
/// The label's value for a node that offers to keep chunks.
pub const KEEPS: &str = "keeps";
/// The label's value for a node that passes chunks on to the keepers.
pub const PASSES: &str = "passes";

/// A node with the setting `node.often_off` reports this label. It counts only for a learner.
pub const OFTEN_OFF: &str = "often_off";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Placement {
    /// Each of these members keeps all chunks of the capsules that have no layout.
    pub(crate) keepers: Vec<u64>,
    /// All members that offer to keep chunks, the keepers first.
    pub(crate) willing: Vec<u64>,
    /// All members that know capsules, the keepers first.
    pub(crate) members: Vec<u64>,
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
        let mut ranked: Vec<_> = members.iter().filter_map(rank).collect();
        ranked.sort_unstable();
        let willing = ranked.iter().filter(|(passes, ..)| !passes).count();
        let members: Vec<_> = ranked.into_iter().map(|(.., id)| id).collect();
        let keepers = members[..willing.min(COPIES_MAX)].to_vec();
        Self { keepers, willing: members[..willing].to_vec(), members, often_off }
    }

    /// The copies that a put without a layout waits for: those of a majority of the keepers. A silent keeper that is
    /// often off does not count. Of two keepers, either one may be silent.
    pub(crate) fn copies_needed(&self, is_silent: impl Fn(u64) -> bool) -> usize {
        let mut counted = self.keepers.clone();
        counted.retain(|keeper| !(self.often_off.contains(keeper) && is_silent(*keeper)));
        match counted[..] {
            [one, other] if is_silent(one) || is_silent(other) => 1,
            _ => counted.len() / 2 + 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use v1::MemberRole::{Learner, Voter};

    #[test]
    fn three_willing_members_keep_and_an_older_binary_is_left_alone() {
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
        let (keepers, willing, members) = (vec![5, 6, 3], vec![5, 6, 3, 4], vec![5, 6, 3, 4, 2]);
        assert_eq!(placement, Placement { keepers, willing, members, often_off: vec![] });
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
            let (keepers, often_off) = (keepers.to_vec(), often_off.to_vec());
            let placement = Placement { keepers, often_off, ..Placement::default() };
            let found = placement.copies_needed(|member| silent.contains(&member));
            assert_eq!(found, needed, "{placement:?} without {silent:?}");
        }
    }
}
