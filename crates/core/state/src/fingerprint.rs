//! The chain hashes stored with each entry's result.

use crate::{Applied, Result, StateError};
use althing_protocol::Hash;

/// Both chains after an entry. Nodes with equal fingerprints agree on every entry and every result up to there. Once
/// their fingerprints differ, all later ones differ too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    /// Entry chain hash.
    pub entry_chain: Hash,
    /// Result chain hash.
    pub result_chain: Hash,
}

/// The size of a fingerprint at the start of a result's row.
const BYTES: usize = 2 * 32;

impl Fingerprint {
    /// Encodes a `results` row: the chain hashes followed by the result.
    pub(crate) fn before(applied: &Applied, result: &[u8]) -> Vec<u8> {
        [&applied.entry_chain.0, &applied.result_chain.0, result].concat()
    }

    /// Splits a row into the chains and the encoded result.
    pub(crate) fn split(index: u64, row: &[u8]) -> Result<(Self, &[u8])> {
        let short = || StateError::Corrupt(format!("result {index} is too short"));
        let (chains, result) = row.split_at_checked(BYTES).ok_or_else(short)?;
        let (entry, of_results) = chains.split_at(BYTES / 2);
        let hash = |bytes| Hash::try_from(bytes).map_err(|_| short());
        Ok((Self { entry_chain: hash(entry)?, result_chain: hash(of_results)? }, result))
    }
}

impl From<&Applied> for Fingerprint {
    fn from(applied: &Applied) -> Self {
        Self { entry_chain: applied.entry_chain, result_chain: applied.result_chain }
    }
}
