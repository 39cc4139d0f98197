//! A voter's signed statement of its newest entry and the results up to it.

use crate::{Error, Hash, PublicKey, RealmId, Result, SecretKey};

const HEAD_DOMAIN: &[u8] = b"althing head v1\0";

/// Both chains after an entry. Unlike a checkpoint, a head is always available, and does not cover the state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// The last entry in the chains.
    pub index: u64,
    /// Chain over entries.
    pub entry_chain: Hash,
    /// Chain over results.
    pub result_chain: Hash,
}

impl Head {
    /// Signs the head for `realm`.
    pub fn sign(&self, realm: &RealmId, key: &SecretKey) -> [u8; 64] {
        key.sign(&self.message(realm))
    }

    /// Verifies that `node` signed the head for `realm`, using ZIP-215 rules.
    ///
    /// # Errors
    /// `denied` if the signature is invalid.
    pub fn verify(&self, realm: &RealmId, node: &PublicKey, signature: &[u8]) -> Result<()> {
        let refused = || {
            Error::denied(format!("chains of entry {}: node {node} did not sign them", self.index))
        };
        if node.has_signed(&self.message(realm), signature) { Ok(()) } else { Err(refused()) }
    }

    /// Builds the message to sign. All parts have a fixed length, so the encoding is unambiguous.
    fn message(&self, realm: &RealmId) -> Vec<u8> {
        let index = self.index.to_le_bytes();
        let [entries, results] = [&self.entry_chain, &self.result_chain].map(Hash::as_bytes);
        [HEAD_DOMAIN, &realm.0, &index, entries, results].concat()
    }
}
