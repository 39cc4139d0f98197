//! The results of past entries, for a store restored from a snapshot.

use crate::{
    Fingerprint, Result, Store,
    tables::{NOTES, RESULTS, seal},
};

/// A store's record of one entry.
#[derive(Clone, Debug)]
pub struct Past {
    /// Index of the entry.
    pub index: u64,
    /// Chain hashes after the entry.
    pub chains: Fingerprint,
    /// The entry's encoded result.
    pub result: Vec<u8>,
    /// The node-local note stored with the result, if any.
    pub note: Option<Vec<u8>>,
}

impl Store {
    /// Stores results durably. Views see them once the store is reopened.
    pub fn past_put(&self, entries: &[Past]) -> Result<()> {
        self.write_local(|txn| {
            let mut results = txn.open_table(RESULTS)?;
            let mut notes = txn.open_table(NOTES)?;
            let mut row = Vec::new();
            for Past { index, chains, result, note } in entries {
                let value = [&chains.entry_chain.0[..], &chains.result_chain.0, result].concat();
                results.insert(index, seal(&mut row, &index.to_le_bytes(), &value))?;
                if let Some(note) = note {
                    notes.insert(index, seal(&mut row, &index.to_le_bytes(), note))?;
                }
            }
            Ok(())
        })
    }
}
