//! The last applied log position.

use althing_protocol::{CheckpointValues, Hash, limits, realm_id};
use std::sync::Arc;

/// The last applied log position and its chain hashes, persisted atomically with the writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// Index of the entry in the log; 0 before the first.
    pub index: u64,
    /// Term of the entry.
    pub term: u64,
    /// Raft id of the leader that proposed the entry.
    pub node: u64,
    /// The realm's clock at the entry, in microseconds since the epoch.
    pub timestamp_us: u64,
    /// Hash chain over the entries up to this one.
    pub entry_chain: Hash,
    /// Hash chain over the results up to this entry's.
    pub result_chain: Hash,
    /// The membership at the entry, in the log's opaque encoding.
    pub membership: Arc<[u8]>,
}

/// Length of an encoded position without its membership.
const FIXED_BYTES: usize = 4 * 8 + 2 * 32;

/// Enough for a membership of thousands of nodes with their addresses.
const MEMBERSHIP_BYTES_MAX: usize = limits::VALUE_BYTES_MAX;

impl Applied {
    /// The position of a new realm, at index 0. Both chains start from the realm's id, so two realms never share a
    /// chain.
    pub fn at_genesis(genesis: &[u8]) -> Self {
        let start = Hash(realm_id(genesis).0);
        Self {
            index: 0,
            term: 0,
            node: 0,
            timestamp_us: 0,
            entry_chain: start,
            result_chain: start,
            membership: Arc::from([]),
        }
    }

    /// The checkpoint values of a state with `state_hash` at this position.
    pub fn checkpoint(&self, state_hash: Hash) -> CheckpointValues {
        CheckpointValues {
            index: self.index,
            entry_chain: self.entry_chain,
            result_chain: self.result_chain,
            state_hash,
        }
    }

    /// `index, term, node, timestamp_us` (8 bytes each, little-endian), `entry_chain,
    /// result_chain` (32 each), then the membership.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(FIXED_BYTES + self.membership.len());
        for number in [self.index, self.term, self.node, self.timestamp_us] {
            bytes.extend_from_slice(&number.to_le_bytes());
        }
        bytes.extend_from_slice(&self.entry_chain.0);
        bytes.extend_from_slice(&self.result_chain.0);
        bytes.extend_from_slice(&self.membership);
        bytes
    }

    pub(crate) fn decode(mut bytes: &[u8]) -> Option<Self> {
        let mut number = || bytes.split_off(..8).and_then(|n| n.try_into().ok());
        let mut next = || number().map(u64::from_le_bytes);
        let index = next()?;
        let term = next()?;
        let node = next()?;
        let timestamp_us = next()?;
        let mut hash = || bytes.split_off(..32).and_then(|h| Hash::try_from(h).ok());
        let entry_chain = hash()?;
        let result_chain = hash()?;
        let membership = (bytes.len() <= MEMBERSHIP_BYTES_MAX).then(|| Arc::from(bytes))?;
        Some(Self { index, term, node, timestamp_us, entry_chain, result_chain, membership })
    }

    /// Maximum size of an encoded position.
    pub(crate) const ENCODED_BYTES_MAX: usize = FIXED_BYTES + MEMBERSHIP_BYTES_MAX;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn applied_round_trips() {
        let applied = Applied {
            index: 1,
            term: u64::MAX,
            node: 3,
            timestamp_us: 4,
            result_chain: Hash([5; 32]),
            membership: Arc::from(*b"members"),
            ..Applied::at_genesis(b"genesis")
        };
        let bytes = applied.encode();
        assert_eq!(Applied::decode(&bytes), Some(applied));
        assert_eq!(Applied::decode(&bytes[..FIXED_BYTES - 1]), None);
    }
}
