//! A cache of the members and their addresses, so that a lookup need not read the state.

use super::message::Members;
use althing_peers::{Peer, PeerRole};
use althing_protocol::{Cause, Error, PublicKey, Result, v1};
use std::collections::{BTreeMap, BTreeSet, HashMap, btree_map::Entry};

/// The member list as of a log index.
#[derive(Debug, Default)]
pub(crate) struct MemberDirectory {
    as_of: u64,
    members: BTreeMap<u64, v1::Member>,
    ids: HashMap<PublicKey, u64>,
    /// The members in Raft's membership. Committing a removal may need the removed member's vote, so that member stays
    /// reachable until it has left this set.
    in_log: BTreeSet<u64>,
}

impl MemberDirectory {
    /// Merges the local `state` with `told`, a peer's member list. If `told` is newer, it adds members and overrides
    /// keys and addresses, but not roles.
    pub(crate) fn new(state: Members, told: Members, in_log: BTreeSet<u64>) -> Self {
        let as_of = state.as_of.max(told.as_of);
        let is_newer = told.as_of > state.as_of;
        let of_state = state.members.into_iter().map(|member| (member.id, member));
        let mut members: BTreeMap<_, _> = of_state.collect();
        for member in told.members.into_iter().filter(|_| is_newer) {
            match members.entry(member.id) {
                Entry::Vacant(unknown) => drop(unknown.insert(member)),
                // A member restored on another machine has a different key than in the genesis.
                Entry::Occupied(known) => {
                    let known = known.into_mut();
                    (known.key, known.address) = (member.key, member.address);
                }
            }
        }
        let key = |member: &v1::Member| PublicKey::try_from(member.key.as_slice()).ok();
        let ids = members.values().filter_map(|member| Some((key(member)?, member.id))).collect();
        Self { as_of, members, ids, in_log }
    }

    /// Returns all known members, including removed ones.
    pub(crate) fn into_members(self) -> Members {
        Members { as_of: self.as_of, members: self.members.into_values().collect() }
    }

    /// Returns the log index that this directory reflects.
    pub(crate) fn as_of(&self) -> u64 {
        self.as_of
    }

    /// Returns whether `told` contains an unknown member or a changed address.
    pub(crate) fn differs(&self, told: &Members) -> bool {
        told.members.iter().any(|member| {
            let known = self.members.get(&member.id);
            known.is_none_or(|known| known.is_current() && known.address != member.address)
        })
    }

    /// The key and address of member `id`.
    pub(crate) fn peer(&self, id: u64) -> Result<Peer> {
        let member = self.members.get(&id).filter(|member| self.is_here(member));
        let member = member.ok_or_else(|| {
            Error::unavailable(format!("member {id}: is unknown to this node, or was removed"))
        })?;
        let key = PublicKey::try_from(member.key.as_slice())?;
        Ok(Peer { key, address: member.address.clone() })
    }

    pub(crate) fn id(&self, key: &PublicKey) -> Option<u64> {
        let id = *self.ids.get(key)?;
        self.members.get(&id).filter(|member| self.is_here(member)).map(|member| member.id)
    }

    /// Returns the index at which member `id` was removed, if any.
    pub(crate) fn removed_at(&self, id: u64) -> Option<u64> {
        let member = self.members.get(&id).filter(|member| !member.is_current())?;
        Some(member.removed)
    }

    /// Returns the role of a connecting `key`, or an error if it may not connect.
    pub(crate) fn standing(&self, key: &PublicKey) -> Result<PeerRole> {
        match self.ids.get(key).and_then(|id| self.members.get(id)) {
            None => Ok(PeerRole::Stranger),
            Some(member) if self.is_here(member) => Ok(PeerRole::Member),
            Some(member) => Err(Error::denied(format!(
                "key {key}: was member {} until entry {}, and a removed key can never join again; keep its data \
                 directory, and join with an empty data directory in another location",
                member.id, member.removed
            )).because(Cause::Removed)),
        }
    }

    /// The current members, by id.
    pub(crate) fn current(&self) -> impl Iterator<Item = &v1::Member> {
        self.members.values().filter(|member| member.is_current())
    }

    /// The ids of the voters, in order.
    pub(crate) fn voters(&self) -> impl Iterator<Item = u64> {
        self.current().filter(|member| member.is_voter()).map(|member| member.id)
    }

    fn is_here(&self, member: &v1::Member) -> bool {
        member.is_current() || self.in_log.contains(&member.id)
    }

    /// Whether this directory was built for the Raft membership `in_log`.
    pub(crate) fn is_of(&self, in_log: &BTreeSet<u64>) -> bool {
        self.in_log == *in_log
    }

    /// Keys of the removed members that have left Raft's membership.
    pub(crate) fn gone(&self) -> impl Iterator<Item = PublicKey> {
        let removed = self.members.values().filter(|member| !self.is_here(member));
        removed.filter_map(|member| PublicKey::try_from(member.key.as_slice()).ok())
    }
}

/// The key and address of `member`, if it has an address.
pub(crate) fn peer(member: &v1::Member) -> Option<Peer> {
    let key = PublicKey::try_from(member.key.as_slice()).ok()?;
    let address = member.address.clone();
    (!address.is_empty()).then_some(Peer { key, address })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn member(id: u64, address: &str, removed: u64) -> v1::Member {
        v1::Member {
            id,
            key: vec![id as u8; 32],
            role: v1::MemberRole::Voter.into(),
            address: address.into(),
            removed,
            ..v1::Member::default()
        }
    }

    fn key(id: u8) -> PublicKey {
        PublicKey([id; 32])
    }

    fn of(as_of: u64, members: &[v1::Member]) -> Members {
        Members { as_of, members: members.to_vec() }
    }

    #[test]
    fn a_peers_member_list_extends_an_older_state() {
        let told = of(50, &[member(1, "one:1", 0), member(2, "two:1", 0), member(3, "", 40)]);
        let genesis = of(0, &[member(1, "", 0)]);
        let directory = MemberDirectory::new(genesis, told.clone(), BTreeSet::new());
        assert_eq!(directory.as_of(), 50);
        assert_eq!(directory.peer(1).unwrap().address, "one:1");
        assert_eq!(directory.peer(2).unwrap().address, "two:1");
        assert!(directory.standing(&key(3)).is_err());
        assert_eq!([1, 2, 3].map(|id| directory.removed_at(id)), [None, None, Some(40)]);
        // A newer state overrides the addresses in `told`.
        let moved = of(80, &[member(1, "one:9", 0), member(2, "", 0), member(3, "", 40)]);
        let directory = MemberDirectory::new(moved, told.clone(), BTreeSet::new());
        assert_eq!(directory.as_of(), 80);
        assert_eq!([1, 2].map(|id| directory.peer(id).unwrap().address), ["one:9", ""]);
        let removed = of(80, &[member(1, "one:9", 0), member(2, "two:1", 77)]);
        let directory = MemberDirectory::new(removed, told, BTreeSet::from([1]));
        assert!(directory.peer(2).is_err());
        assert_eq!(directory.current().count(), 1);
        assert_eq!(directory.gone().collect::<Vec<_>>(), [key(2)]);
        assert_eq!([1, 2, 3].map(|id| directory.removed_at(id)), [None, Some(77), None]);
    }

    /// Addresses from `--meet` override the state for a while, and nodes may join meanwhile.
    #[test]
    fn members_that_joined_later_are_included() {
        let noted = of(90, &[member(1, "one:9", 0), member(2, "two:9", 0)]);
        let state = of(60, &[member(1, "one:1", 0), member(2, "", 55), member(3, "three:1", 0)]);
        let known = MemberDirectory::new(state, noted, BTreeSet::new()).into_members();
        let expected = [member(1, "one:9", 0), member(2, "two:9", 55), member(3, "three:1", 0)];
        assert_eq!((known.as_of, known.members.as_slice()), (90, expected.as_slice()));
    }

    #[test]
    fn member_roles_come_from_the_state() {
        let learner = v1::Member { role: v1::MemberRole::Learner.into(), ..member(2, "", 0) };
        let joined = of(50, &[member(1, "one:1", 0), learner.clone(), member(3, "three:1", 0)]);
        // Member 2 was promoted since, and has no address.
        let priority = 200;
        let promoted = v1::Member { priority, ..member(2, "", 0) };
        let state = [member(1, "one:1", 0), promoted.clone(), member(3, "three:1", 60)];
        for as_of in [60, 40] {
            let directory =
                MemberDirectory::new(of(as_of, &state), joined.clone(), BTreeSet::new());
            let current: Vec<_> = directory.current().cloned().collect();
            assert_eq!(current, [member(1, "one:1", 0), promoted.clone()], "{as_of}");
            assert_eq!(directory.removed_at(3), Some(60), "{as_of}");
        }
    }

    #[test]
    fn a_removed_key_is_refused_and_an_unknown_one_is_a_stranger() {
        let members = vec![member(1, "a:1", 0), member(2, "b:1", 9)];
        let directory =
            MemberDirectory::new(of(9, &members), Members::default(), BTreeSet::from([1]));
        assert_eq!(directory.standing(&key(1)), Ok(PeerRole::Member));
        assert_eq!(directory.standing(&key(3)), Ok(PeerRole::Stranger));
        let refused = directory.standing(&key(2)).unwrap_err();
        assert!(refused.message.contains("until entry 9"), "{refused}");
        assert_eq!((directory.id(&key(1)), directory.id(&key(2))), (Some(1), None));
        let directory =
            MemberDirectory::new(of(9, &members), Members::default(), BTreeSet::from([1, 2]));
        assert_eq!(directory.standing(&key(2)), Ok(PeerRole::Member), "the log has it still");
        assert_eq!((directory.id(&key(2)), directory.gone().count()), (Some(2), 0));
        assert_eq!(directory.current().count(), 1);
    }
}
