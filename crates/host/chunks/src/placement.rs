//! Determines which members store chunks. The result derives from member labels, so all nodes agree.

use crate::limits::COPIES_MAX;
use althing_protocol::{OFTEN_OFF, v1};

/// Member label that advertises capsule support. A member receives no chunk requests until it has reported it.
pub const LABEL: &str = "capsules";
/// Label value for a node that stores chunks.
pub const KEEPS: &str = "keeps";
/// Label value for a node that only forwards chunks to keepers.
pub const PASSES: &str = "passes";

/// Member label with the disk size in bytes. Absent if the member has no room for more labels.
pub const SIZE_LABEL: &str = "capsules_size";

/// The members of a realm, by their willingness to keep chunks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Placement {
    /// The keepers: all members that offer to keep chunks.
    pub willing: Vec<u64>,
    /// All members that support capsules, keepers first.
    pub members: Vec<u64>,
    /// Members that are expected to be offline often, and are never waited for.
    pub often_off: Vec<u64>,
}

impl Placement {
    /// Ranks `members`. Voters come first because they are always on, then older members, so that adding a fourth
    /// machine moves no data.
    pub fn of(members: &[v1::Member]) -> Self {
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
        Self { willing: members[..willing].to_vec(), members, often_off }
    }

    /// Returns the write quorum for default placement: two copies, or one if there is only one keeper. Ignores
    /// `often_off` keepers that are offline or full. With exactly two keepers, either may be offline.
    pub fn copies_needed(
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
    fn voters_rank_first_and_nodes_without_capsule_support_are_excluded() {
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
    fn write_quorum_excludes_an_offline_second_keeper_and_often_off_keepers() {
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
