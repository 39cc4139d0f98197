//! Data that is local to a node and not hashed: the checkpoint values that it computed, and small blobs.

use crate::{
    CheckpointValues, Result, StateError, Store,
    error::guarded,
    tables::{CHECKPOINTS, META, seal, unseal, write},
};
use althing_protocol::Hash;
use redb::{ReadTransaction, ReadableDatabase, ReadableTable, WriteTransaction};

fn decode_checkpoint(index: u64, row: &[u8]) -> Result<CheckpointValues> {
    let bytes = unseal("checkpoints", &index.to_le_bytes(), row)?;
    let hash = |at: usize| {
        let bytes = bytes.get(at..at + 32).and_then(|bytes| Hash::try_from(bytes).ok());
        bytes.ok_or_else(|| StateError::Corrupt(format!("checkpoint {index} is too short")))
    };
    let entry_chain = hash(0)?;
    let result_chain = hash(32)?;
    let state_hash = hash(64)?;
    Ok(CheckpointValues { index, entry_chain, result_chain, state_hash })
}

pub(crate) fn write_checkpoint(txn: &WriteTransaction, values: &CheckpointValues) -> Result<()> {
    let hashes = [values.entry_chain.0, values.result_chain.0, values.state_hash.0].concat();
    let mut row = Vec::new();
    let row = seal(&mut row, &values.index.to_le_bytes(), &hashes);
    txn.open_table(CHECKPOINTS)?.insert(values.index, row)?;
    Ok(())
}

pub(crate) fn write_meta(txn: &WriteTransaction, name: &str, bytes: &[u8]) -> Result<()> {
    let mut row = Vec::new();
    txn.open_table(META)?.insert(name, seal(&mut row, name.as_bytes(), bytes))?;
    Ok(())
}

/// Each of these writes waits for any running flush, and is durable when it returns.
impl Store {
    /// Stores the values of a checkpoint.
    pub fn checkpoint_put(&self, values: &CheckpointValues) -> Result<()> {
        self.write_local(|txn| write_checkpoint(txn, values))
    }

    /// The values kept for the checkpoint at `index`.
    pub fn checkpoint_get(&self, index: u64) -> Result<Option<CheckpointValues>> {
        self.read_local(|txn| {
            let row = txn.open_table(CHECKPOINTS)?.get_owned(index)?;
            row.map(|row| decode_checkpoint(index, row.value())).transpose()
        })
    }

    /// The indexes of the kept checkpoints, in order.
    pub fn checkpoints(&self) -> Result<Vec<u64>> {
        self.read_local(|txn| {
            let table = txn.open_table(CHECKPOINTS)?;
            table.iter()?.map(|row| Ok(row?.0.value())).collect()
        })
    }

    /// The newest checkpoint kept.
    pub fn checkpoint_last(&self) -> Result<Option<CheckpointValues>> {
        self.read_local(|txn| {
            let table = txn.open_table(CHECKPOINTS)?;
            let last = table.last()?;
            last.map(|(index, row)| decode_checkpoint(index.value(), row.value())).transpose()
        })
    }

    /// Drops checkpoints before `below`.
    pub fn checkpoints_prune(&self, below: u64) -> Result<()> {
        self.write_local(|txn| Ok(txn.open_table(CHECKPOINTS)?.retain_in(..below, |_, _| false)?))
    }

    /// The blob named `name`.
    pub fn meta_get(&self, name: &str) -> Result<Option<Vec<u8>>> {
        self.read_local(|txn| {
            let row = txn.open_table(META)?.get_owned(name)?;
            row.map(|row| Ok(unseal("meta", name.as_bytes(), row.value())?.to_vec())).transpose()
        })
    }

    /// Stores a blob under `name`.
    pub fn meta_put(&self, name: &str, bytes: &[u8]) -> Result<()> {
        self.write_local(|txn| write_meta(txn, name, bytes))
    }

    pub(crate) fn read_local<T>(&self, f: impl FnOnce(&ReadTransaction) -> Result<T>) -> Result<T> {
        guarded(|| f(&self.shared.db.begin_read()?))
    }

    pub(crate) fn write_local(
        &self,
        f: impl FnOnce(&WriteTransaction) -> Result<()>,
    ) -> Result<()> {
        guarded(|| write(&self.shared.db, f))
    }
}
