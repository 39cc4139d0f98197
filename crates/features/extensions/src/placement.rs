//! Which nodes run an extension, and where each of them keeps its progress.

use crate::{Manifest, Placement, record::Record};
use althing_protocol::v1;

/// The properties of this node that placement depends on.
#[derive(Default)]
pub(crate) struct PlacementFacts {
    pub(crate) leads: bool,
    /// This node's membership record, or `None` until the supervisor loads it.
    pub(crate) member: Option<v1::Member>,
}

/// The reason why a node runs an extension.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Duty {
    /// The node is the leader. The next leader resumes from its progress.
    Leader,
    /// The node holds the lease. The next holder resumes from its progress.
    Single,
    /// The node runs one of several instances, each with its own progress.
    Each,
}

impl Duty {
    pub(crate) fn of(manifest: &Manifest) -> Self {
        match manifest.placement {
            _ if manifest.single => Self::Single,
            Placement::Leader => Self::Leader,
            Placement::EveryNode | Placement::Labels(_) => Self::Each,
        }
    }
}

/// Whether `member` is eligible for this placement, now or after an election.
pub(crate) fn suits(placement: &Placement, member: &v1::Member) -> bool {
    match placement {
        Placement::Leader | Placement::EveryNode => true,
        Placement::Labels(wanted) => {
            let labels = member.labels();
            wanted.iter().all(|(name, value)| labels.get(name.as_str()) == Some(&value.as_str()))
        }
    }
}

impl PlacementFacts {
    /// None if the extension should not run on this node.
    pub(crate) fn duty(&self, record: &Record) -> Option<Duty> {
        let manifest = &record.active.as_ref().filter(|version| !version.only_serves)?.manifest;
        let is_placed = match &manifest.placement {
            Placement::Leader => self.leads,
            placement => self.member.as_ref().is_some_and(|member| suits(placement, member)),
        };
        is_placed.then(|| Duty::of(manifest))
    }

    /// Whether the extension could fail over to this node through an election or lease.
    pub(crate) fn may_take_over(&self, record: &Record) -> bool {
        let votes = self.member.as_ref().is_some_and(|it| it.role() == v1::MemberRole::Voter);
        let is_leaders =
            record.running().is_some_and(|it| it.manifest.placement == Placement::Leader);
        self.duty(record).map_or(votes && is_leaders, |duty| duty == Duty::Single)
    }
}

pub(crate) fn lease_name(extension: &str) -> String {
    format!("althing/extensions/{extension}")
}
