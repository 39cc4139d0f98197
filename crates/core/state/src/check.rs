//! Integrity checks.

use crate::{
    Applied, Options, Result, StateError, Store,
    digest::StateSum,
    error::guarded,
    range::Span,
    store::open_file,
    tables::{CHECKPOINTS, DROPPED, META, NOTES, RESULTS, open_optional, unseal},
};
use althing_protocol::Hash;
use redb::{ReadTransaction, ReadableTable};
use std::path::Path;

/// A summary of an undamaged store on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The durable position.
    pub applied: Applied,
    /// The state hash, recomputed from every pair.
    pub state_hash: Hash,
    /// Number of key-value pairs in the state.
    pub pairs: u64,
    /// Number of stored results.
    pub results: u64,
    /// Number of stored checkpoints.
    pub checkpoints: u64,
}

/// Checks a closed store: verifies redb's checksum of every page, then runs [`Store::check`].
///
/// Opening and checking the file may complete its recovery from a crash. A flipped byte in a used page is an error.
///
/// # Errors
/// When the store is damaged or does not open.
pub fn check_file(path: &Path, options: &Options) -> Result<Report> {
    let clean = guarded(|| Ok(open_file(path, options)?.check_integrity()?))?;
    if !clean {
        return Err(StateError::Corrupt("pages do not match their checksums".to_owned()));
    }
    Store::open_with(path, options)?.check()
}

impl Store {
    /// Reads every row on disk, verifies its checksum, and recomputes the state hash. Costs one row read and one
    /// lattice hash per pair. The store can be used meanwhile.
    ///
    /// # Errors
    /// When a row or the state hash is damaged, or the disk fails.
    pub fn check(&self) -> Result<Report> {
        let disk = self.shared.base().disk;
        let mut sum = StateSum::empty();
        let mut pairs = 0;
        for row in disk.rows(&Span::everything())? {
            let (key, value) = row?;
            sum.add(&key, &value);
            pairs += 1;
        }
        if sum != disk.sum || pairs != disk.pairs()? {
            return Err(StateError::Corrupt(format!(
                "{pairs} pairs hash to {}, the state hash on disk is {}",
                sum.hash(),
                disk.sum.hash()
            )));
        }
        let (results, checkpoints) = self.read_local(check_rows)?;
        let applied = (*disk.applied).clone();
        Ok(Report { applied, state_hash: sum.hash(), pairs, results, checkpoints })
    }
}

/// Verifies the rows of the local tables; counts results and checkpoints.
fn check_rows(txn: &ReadTransaction) -> Result<(u64, u64)> {
    let mut counts = [0, 0];
    for (table, count) in [RESULTS, CHECKPOINTS].into_iter().zip(&mut counts) {
        let name = redb::TableHandle::name(&table).to_owned();
        for row in txn.open_table(table)?.iter()? {
            let (index, row) = row?;
            unseal(&name, &index.value().to_le_bytes(), row.value())?;
            *count += 1;
        }
    }
    for (name, table) in [("notes", NOTES), ("dropped", DROPPED)] {
        let Some(table) = open_optional(txn, table)? else { continue };
        for row in table.iter()? {
            let (index, row) = row?;
            unseal(name, &index.value().to_le_bytes(), row.value())?;
        }
    }
    for row in txn.open_table(META)?.iter()? {
        let (name, row) = row?;
        unseal("meta", name.value().as_bytes(), row.value())?;
    }
    Ok((counts[0], counts[1]))
}
