//! The members that keep chunks. Every node computes the same answer from the members' labels.

use crate::limits::COPIES_MAX;
use althing_protocol::v1;

/// A node that knows capsules reports this label. An older binary does not, and is never asked for chunks.
pub const LABEL: &str = "capsules";
/// The label's value for a node that offers to keep chunks.
pub const KEEPS: &str = "keeps";
/// The label's value for a node that passes chunks on to the keepers.
pub const PASSES: &str = "passes";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Placement {
    /// Each of these members keeps all chunks of the capsules that have no layout.
    pub(crate) keepers: Vec<u64>,
    /// All members that offer to keep chunks, the keepers first.
    pub(crate) willing: Vec<u64>,
    /// All members that know capsules, the keepers first.
    pub(crate) members: Vec<u64>,
}

impl Placement {
    /// Voters come first, because they are the machines that stay on. Old members come before new ones, so that a
    /// fourth machine moves no data.
    pub(crate) fn of(members: &[v1::Member]) -> Self {
        let rank = |member: &v1::Member| {
            let label = member.labels.iter().find(|label| label.name == LABEL)?;
            Some((label.value != KEEPS, member.role() != v1::MemberRole::Voter, member.id))
        };
        let mut ranked: Vec<_> = members.iter().filter_map(rank).collect();
        ranked.sort_unstable();
        let willing = ranked.iter().filter(|(passes, ..)| !passes).count();
        let members: Vec<_> = ranked.into_iter().map(|(.., id)| id).collect();
        let keepers = members[..willing.min(COPIES_MAX)].to_vec();
        Self { keepers, willing: members[..willing].to_vec(), members }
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
        assert_eq!(placement, Placement { keepers, willing, members });
    }
}
