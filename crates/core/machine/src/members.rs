//! The intended members of the realm.
//!
//! The leader changes the log's own membership to match, one step at a time. The state does not track these steps.
//!
//! Records of former members are kept, so ids are never reused and a removed key can never rejoin. Otherwise a node
//! that lost its disk could vote twice under its old identity.

use crate::{
    Applied, Halt, Machine,
    grants::{Read, decode_stored},
    keyspace,
};
use althing_protocol::{PublicKey, Result, SYS, limits, v1};
use althing_state::{Key, View};

const FIRST: u64 = 1;

pub(crate) fn key(id: u64) -> Key {
    Key::new(keyspace::MEMBER, &id.to_be_bytes())
}

pub(crate) fn invite_key(invite: &[u8]) -> Key {
    Key::new(keyspace::INVITE, invite)
}

/// All current and former members, by id.
pub(crate) fn list(state: &impl Read) -> Result<Vec<v1::Member>, Halt> {
    let pairs = state.pairs(keyspace::MEMBER, b"", limits::MEMBERS_MAX + 1)?;
    pairs.iter().map(|(_, bytes)| decode_stored("member", bytes)).collect()
}

/// Invitations that were neither used nor revoked, by key.
pub(crate) fn invites(state: &impl Read) -> Result<Vec<(PublicKey, v1::Invite)>, Halt> {
    let pairs = state.pairs(keyspace::INVITE, b"", limits::INVITES_MAX + 1)?;
    pairs
        .iter()
        .map(|(key, bytes)| {
            let key = PublicKey::try_from(key.as_slice())
                .map_err(|_| Halt::new("state: the key of an invitation is malformed"))?;
            Ok((key, decode_stored("invitation", bytes)?))
        })
        .collect()
}

/// The node that founded the realm.
pub(crate) fn first(node: &PublicKey) -> v1::Member {
    v1::Member {
        id: FIRST,
        key: node.0.to_vec(),
        role: v1::MemberRole::Voter.into(),
        priority: limits::PRIORITY_DEFAULT,
        ..v1::Member::default()
    }
}

/// Returns the next sequential member id.
pub(crate) fn next_id(all: &[v1::Member]) -> u64 {
    all.last().map_or(FIRST, |last| last.id + 1)
}

impl Machine {
    /// All current and former members, by id. [`v1::Member::is_current`] tells them apart.
    pub fn members(&self, view: &View) -> Result<Vec<v1::Member>, Halt> {
        list(view)
    }

    /// Invitations that were neither used nor revoked, by key. Some may have expired.
    pub fn invites(&self, view: &View) -> Result<Vec<(PublicKey, v1::Invite)>, Halt> {
        invites(view)
    }
}

impl Applied {
    /// Whether the entry added, changed or removed a member.
    pub fn changes_members(&self) -> bool {
        let mut events = self.result.outcomes.iter().flat_map(|outcome| &outcome.events);
        events.any(|event| event.program == SYS && event.topic.starts_with("member."))
    }
}
