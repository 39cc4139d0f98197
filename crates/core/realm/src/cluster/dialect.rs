//! Released nodes reject a health report that has a field they do not know. Each gets only the fields of its release.

use super::{Cluster, health::Health, live::Live, message::Poll};
use std::collections::BTreeMap;

/// The fields that a node accepts in the answers to its polls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Dialect {
    /// Those of the first three releases.
    Basic,
    /// Those of 5662a800.
    WithReach,
    Any,
}

impl Cluster {
    /// All releases send the same empty poll, so only a member's own last report tells them apart.
    pub(super) fn dialect_of(&self, member: u64, poll: &Poll) -> Dialect {
        if poll.takes_any_field {
            Dialect::Any
        } else if self.pulse.heard().get(&member).is_some_and(|it| it.health.reach.is_some()) {
            Dialect::WithReach
        } else {
            Dialect::Basic
        }
    }
}

impl Health {
    pub(super) fn in_dialect(mut self, dialect: Dialect) -> Self {
        if dialect < Dialect::Any {
            self.has_gone_back = false;
            self.hints = BTreeMap::new();
        }
        if dialect < Dialect::WithReach {
            self.reach = None;
            self.unfit_cause = String::new();
        }
        self
    }
}

impl Live {
    pub(super) fn in_dialect(mut self, dialect: Dialect) -> Self {
        for member in self.members.values_mut() {
            member.health = member.health.take().map(|health| health.in_dialect(dialect));
            if dialect < Dialect::Any {
                (member.history, member.fork) = Default::default();
            }
            if dialect < Dialect::WithReach {
                member.stalled_ms = None;
            }
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Comparison, Fork, LiveMember, reach::Reach};
    use prost::{
        Message,
        encoding::{DecodeContext, decode_key, skip_field},
    };

    fn last_tag(message: &impl Message) -> u32 {
        let encoded = message.encode_to_vec();
        let mut rest = encoded.as_slice();
        let mut last = 0;
        while !rest.is_empty() {
            let (tag, wire_type) = decode_key(&mut rest).unwrap();
            skip_field(wire_type, tag, &mut rest, DecodeContext::default()).unwrap();
            last = last.max(tag);
        }
        last
    }

    #[test]
    fn each_release_gets_exactly_its_fields() {
        // Every field is named, so that a new one cannot be forgotten here.
        let health = Health {
            now_us: 1,
            applied: 1,
            unfit: "its disk is low".into(),
            semantics: 1,
            version: "1".into(),
            reach: Some(Reach::default()),
            unfit_cause: "disk-low".into(),
            has_gone_back: true,
            hints: [(2, "nas:3001".into())].into(),
        };
        let member = LiveMember {
            in_log: 2,
            behind: Some(1),
            heard_ms_ago: Some(1),
            health: Some(health),
            clock_us: Some(1),
            stalled_ms: Some(1),
            history: Comparison::Forked.into(),
            fork: Some(Fork::default()),
        };
        let live = Live { by: 1, leader: Some(1), term: 1, members: [(1, member)].into() };
        for (dialect, of_member, of_health) in
            [(Dialect::Basic, 5, 5), (Dialect::WithReach, 6, 7), (Dialect::Any, 8, 9)]
        {
            let member = &live.clone().in_dialect(dialect).members[&1];
            assert_eq!(last_tag(member), of_member, "{dialect:?}");
            assert_eq!(last_tag(member.health.as_ref().unwrap()), of_health, "{dialect:?}");
        }
    }
}
