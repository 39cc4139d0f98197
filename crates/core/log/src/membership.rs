//! The encoding of memberships: voters, learners and their addresses.

use crate::store::{Id, id_of, log_id};
use crate::types::{LogId, Membership, StoredMembership};
use openraft::impls::BasicNode;
use prost::Message;
use std::collections::{BTreeMap, BTreeSet};
use std::io;

#[derive(Clone, PartialEq, Message)]
struct StoredMessage {
    /// The entry that set the membership. Absent before the first entry, and in the body of an entry.
    #[prost(message, optional, tag = "1")]
    at: Option<Id>,
    /// One set of voters, or two during joint consensus.
    #[prost(message, repeated, tag = "2")]
    configs: Vec<ConfigMessage>,
    /// Addresses of voters and learners, by node id.
    #[prost(btree_map = "uint64, string", tag = "3")]
    nodes: BTreeMap<u64, String>,
}

#[derive(Clone, PartialEq, Message)]
struct ConfigMessage {
    #[prost(uint64, repeated, tag = "1")]
    voters: Vec<u64>,
}

/// Decodes the voters of a [`Position::membership`](crate::Position). During a change, these are both the old and the
/// new voters. The set is empty before the first entry.
///
/// # Errors
/// When `membership` is malformed.
pub fn voters(membership: &[u8]) -> io::Result<BTreeSet<u64>> {
    Ok(decode_stored(membership)?.membership().voter_ids().collect())
}

pub(crate) fn encode(membership: &Membership) -> Vec<u8> {
    message(membership, None).encode_to_vec()
}

/// Accepts only the canonical encoding, because the bytes may come from another node.
pub(crate) fn decode(bytes: &[u8]) -> io::Result<Membership> {
    let (membership, _) = parse(bytes)?;
    if encode(&membership) != bytes {
        return Err(invalid("it has unknown or repeated fields".into()));
    }
    Ok(membership)
}

pub(crate) fn encode_stored(stored: &StoredMembership) -> Vec<u8> {
    message(stored.membership(), stored.log_id().as_ref()).encode_to_vec()
}

/// Decodes a stored membership. Empty input yields the default, as before the first entry.
pub(crate) fn decode_stored(bytes: &[u8]) -> io::Result<StoredMembership> {
    if bytes.is_empty() {
        return Ok(StoredMembership::default());
    }
    parse(bytes).map(|(membership, at)| StoredMembership::new(at, membership))
}

fn message(membership: &Membership, at: Option<&LogId>) -> StoredMessage {
    StoredMessage {
        at: at.map(id_of),
        configs: membership
            .get_joint_config()
            .iter()
            .map(|voters| ConfigMessage { voters: voters.iter().copied().collect() })
            .collect(),
        nodes: membership.nodes().map(|(id, node)| (*id, node.addr.clone())).collect(),
    }
}

fn parse(bytes: &[u8]) -> io::Result<(Membership, Option<LogId>)> {
    let message = StoredMessage::decode(bytes).map_err(|error| invalid(error.to_string()))?;
    let configs =
        message.configs.into_iter().map(|config| config.voters.into_iter().collect()).collect();
    let nodes: BTreeMap<u64, BasicNode> =
        message.nodes.into_iter().map(|(id, addr)| (id, BasicNode { addr })).collect();
    let membership = Membership::new(configs, nodes).map_err(|error| invalid(error.to_string()))?;
    Ok((membership, message.at.map(log_id)))
}

fn invalid(error: String) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("membership: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::LeaderId;

    #[test]
    fn membership_round_trips() {
        let nodes: BTreeMap<u64, BasicNode> =
            [(1, "a:1"), (2, "b:2"), (9, "")].map(|(id, addr)| (id, BasicNode::new(addr))).into();
        let configs = vec![BTreeSet::from([1]), BTreeSet::from([1, 2])];
        let members = Membership::new(configs, nodes).unwrap();
        assert_eq!(decode(&encode(&members)).unwrap(), members);
        for at in [None, Some(LogId::new(LeaderId { term: 3, node_id: 2 }, 77))] {
            let stored = StoredMembership::new(at, members.clone());
            assert_eq!(decode_stored(&encode_stored(&stored)).unwrap(), stored);
            assert_eq!(voters(&encode_stored(&stored)).unwrap(), BTreeSet::from([1, 2]));
        }
        assert_eq!(decode_stored(&[]).unwrap(), StoredMembership::default());
        assert!(decode(&[0xff]).is_err());
    }
}
