//! The byte layout of the store's file.
//!
//! One redb file, written in redb's two-phase commits with quick repair: opening after a crash
//! does not walk the file. All tables are written in the transaction that makes a frozen part of
//! the state durable, except where noted.
//!
//! | table | key | value | holds |
//! |---|---|---|---|
//! | `head` | name (string) | see below | the file's format and realm, and the position of its state |
//! | `state` | keyspace ‖ 0 ‖ key | value | the replicated pairs: all that the state hash covers |
//! | `results` | index (u64) | entry chain ‖ result chain ‖ encoded `Result` | outcomes of the entries kept, and the chains after each; local to the node |
//! | `notes` | index (u64) | any bytes | the realm's note beside a result; local to the node. A file may lack the table |
//! | `dropped` | index (u64) | any bytes | the values that an entry dropped, until the realm has dealt with them; local and optional, as `notes` |
//! | `checkpoints` | index (u64) | entry chain ‖ result chain ‖ state hash | written by the realm, each in a transaction of its own |
//! | `meta` | name (string) | any bytes | small node-local values, each written in its own transaction |
//!
//! **Every value ends with a checksum**: the CRC-32 (IEEE, 4 bytes, little-endian) of the key's bytes (an index as 8
//! bytes, little-endian) followed by the value's. It is verified on every read, so a corrupt row is never served, and
//! the error names the row. A flipped byte in a key or in an inner page can hide a row from a read; [`check_file`]
//! detects that, with redb's page checksums and by recomputing the state hash.
//!
//! [`check_file`]: crate::check_file
//!
//! Rows of `head`:
//! - `format`: the semantics version in force, u32 little-endian. This row and its checksum have the same form in every
//!   version, so that any program can reject a version that it does not know.
//! - `genesis`: the realm's encoded genesis.
//! - `applied`: `index, term, node, timestamp_us` (u64 little-endian each), entry chain, result
//!   chain (32 bytes each), membership (the rest).
//! - `sum`: the state's homomorphic sum, 1,024 u16 little-endian. Its hash is the state hash.
//!
//! `head`, `state` and `results` change together or not at all. After power loss the file holds the state of one
//! boundary with its position, chains, sum and results. Installing a snapshot removes the old state, results and
//! checkpoints in the same transaction. Their pages can be reused once no view reads them.

use crate::{
    Applied, Key, Result, StateError, decode_semantics, digest::StateSum, key::shown, local,
};
use althing_protocol::{SEMANTICS, SEMANTICS_FIRST};
use redb::{
    Database, Durability, ReadOnlyTable, ReadTransaction, ReadableTable, Table, TableDefinition,
    WriteTransaction,
};

/// The newest version that this program reads. All versions up to it have the same layout.
pub const FORMAT: u32 = SEMANTICS;

pub(crate) const HEAD: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("head");
pub(crate) const STATE: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("state");
pub(crate) const RESULTS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("results");
pub(crate) const NOTES: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("notes");
pub(crate) const DROPPED: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("dropped");
pub(crate) const CHECKPOINTS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("checkpoints");
pub(crate) const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");

const CHECK_BYTES: usize = 4;

/// Writes the value and its checksum into the reusable buffer `row`.
pub(crate) fn seal<'a>(row: &'a mut Vec<u8>, key: &[u8], value: &[u8]) -> &'a [u8] {
    row.clear();
    row.extend_from_slice(value);
    row.extend_from_slice(&check(key, value));
    row
}

/// Verifies a row's checksum and returns its value. The error names `table` and `key`.
pub(crate) fn unseal<'a>(table: &str, key: &[u8], row: &'a [u8]) -> Result<&'a [u8]> {
    match row.split_last_chunk::<CHECK_BYTES>() {
        Some((value, stored)) if check(key, value) == *stored => Ok(value),
        _ => Err(StateError::Corrupt(format!(
            "row {} of table {table} does not match its checksum",
            shown(key)
        ))),
    }
}

fn check(key: &[u8], value: &[u8]) -> [u8; CHECK_BYTES] {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(key);
    hasher.update(value);
    hasher.finalize().to_le_bytes()
}

/// Runs `body` in a write transaction and commits it durably.
pub(crate) fn write<T, E: From<StateError>>(
    db: &Database,
    body: impl FnOnce(&WriteTransaction) -> Result<T, E>,
) -> Result<T, E> {
    let mut txn = db.begin_write().map_err(StateError::from)?;
    txn.set_durability(Durability::Immediate).map_err(StateError::from)?;
    txn.set_quick_repair(true);
    let done = body(&txn)?;
    txn.commit().map_err(StateError::from)?;
    Ok(done)
}

/// Writes the applied position, the state sum and the current format version to `head`.
pub(crate) fn write_position(
    txn: &WriteTransaction,
    applied: &Applied,
    sum: &StateSum,
) -> Result<()> {
    let mut head = txn.open_table(HEAD)?;
    let mut row = Vec::new();
    head.insert("applied", seal(&mut row, b"applied", &applied.encode()))?;
    head.insert("sum", seal(&mut row, b"sum", &sum.to_bytes()))?;
    head.insert("format", seal(&mut row, b"format", &semantics(txn)?.to_le_bytes()))?;
    Ok(())
}

/// Reads the semantics version from the state in `txn`.
fn semantics(txn: &WriteTransaction) -> Result<u32> {
    let state = txn.open_table(STATE)?;
    let key = Key::semantics();
    let row = state.get(key.as_bytes())?;
    let value = row.as_ref().map(|row| unseal("state", key.as_bytes(), row.value()));
    decode_semantics(value.transpose()?)
}

/// Populates a new store with key-value pairs.
pub(crate) struct Filler<'txn> {
    state: Table<'txn, &'static [u8], &'static [u8]>,
    row: Vec<u8>,
    pub(crate) sum: StateSum,
}

impl Filler<'_> {
    /// Inserts a pair. The key must not exist yet.
    pub(crate) fn put(&mut self, key: &Key, value: &[u8]) -> Result<()> {
        self.state.insert(key.as_bytes(), seal(&mut self.row, key.as_bytes(), value))?;
        self.sum.add(key, value);
        Ok(())
    }
}

/// Writes a new store in one transaction. Writes nothing if `fill` fails.
pub(crate) fn initialise<E: From<StateError>>(
    db: &Database,
    genesis: &[u8],
    applied: &Applied,
    fill: impl FnOnce(&mut Filler<'_>) -> Result<(), E>,
) -> Result<(), E> {
    write(db, |txn| {
        create_tables(txn, genesis)?;
        fill_state(txn, applied, fill).map(drop)
    })
}

/// Replaces the state in one transaction, so nothing changes if `fill` fails. Removes old results and checkpoints, and
/// records a checkpoint at `applied`. Keeps existing node-local blobs and writes those in `meta`.
pub(crate) fn replace<E: From<StateError>>(
    db: &Database,
    applied: &Applied,
    meta: &[(&str, &[u8])],
    fill: impl FnOnce(&mut Filler<'_>) -> Result<(), E>,
) -> Result<(), E> {
    write(db, |txn| {
        clear(txn)?;
        let sum = fill_state(txn, applied, fill)?;
        local::write_checkpoint(txn, &applied.checkpoint(sum.hash()))?;
        for (name, bytes) in meta {
            local::write_meta(txn, name, bytes)?;
        }
        Ok(())
    })
}

fn fill_state<E: From<StateError>>(
    txn: &WriteTransaction,
    applied: &Applied,
    fill: impl FnOnce(&mut Filler<'_>) -> Result<(), E>,
) -> Result<StateSum, E> {
    let state = txn.open_table(STATE).map_err(StateError::from)?;
    let mut filler = Filler { state, row: Vec::new(), sum: StateSum::empty() };
    fill(&mut filler)?;
    // redb does not allow two open handles to one table.
    drop(filler.state);
    write_position(txn, applied, &filler.sum)?;
    Ok(filler.sum)
}

/// Drops the pairs, results, notes and checkpoints.
fn clear(txn: &WriteTransaction) -> Result<()> {
    txn.delete_table(STATE)?;
    txn.delete_table(RESULTS)?;
    txn.delete_table(NOTES)?;
    txn.delete_table(CHECKPOINTS)?;
    txn.open_table(RESULTS)?;
    txn.open_table(CHECKPOINTS)?;
    Ok(())
}

fn create_tables(txn: &WriteTransaction, genesis: &[u8]) -> Result<()> {
    txn.open_table(RESULTS)?;
    txn.open_table(CHECKPOINTS)?;
    txn.open_table(META)?;
    let mut head = txn.open_table(HEAD)?;
    let mut row = Vec::new();
    head.insert("genesis", seal(&mut row, b"genesis", genesis))?;
    Ok(())
}

/// A table of rows by index, open for reading.
pub(crate) type ByIndex = ReadOnlyTable<u64, &'static [u8]>;

/// Opens a table that does not exist before the first flush.
pub(crate) fn open_optional(
    txn: &ReadTransaction,
    table: TableDefinition<'_, u64, &'static [u8]>,
) -> Result<Option<ByIndex>> {
    match txn.open_table(table) {
        Err(redb::TableError::TableDoesNotExist(_)) => Ok(None),
        opened => Ok(Some(opened?)),
    }
}

/// The decoded rows of the table `head`.
pub(crate) struct Head {
    pub(crate) genesis: Vec<u8>,
    pub(crate) applied: Applied,
    pub(crate) sum: StateSum,
}

/// Reads `head`. Refuses a file of another program, or of a newer format.
pub(crate) fn read_head(txn: &ReadTransaction) -> Result<Head> {
    let not_ours = |what: &str| StateError::NotOurs(what.to_owned());
    let table = match txn.open_table(HEAD) {
        Ok(table) => table,
        Err(redb::TableError::Storage(error)) => return Err(error.into()),
        Err(error) => return Err(StateError::NotOurs(error.to_string())),
    };
    let row = |name: &'static str| -> Result<Vec<u8>> {
        let row = table.get(name)?.ok_or_else(|| not_ours(&format!("it has no {name}")))?;
        unseal("head", name.as_bytes(), row.value()).map(<[u8]>::to_vec)
    };
    let format = row("format")?.try_into().map(u32::from_le_bytes);
    match format {
        Ok(SEMANTICS_FIRST..=FORMAT) => {}
        Ok(found) if found > FORMAT => {
            return Err(StateError::NewerFormat { found, known: FORMAT });
        }
        _ => return Err(not_ours("its format is not a version")),
    }
    let damaged = |name: &str| StateError::Corrupt(format!("row {name:?} of table head"));
    Ok(Head {
        genesis: row("genesis")?,
        applied: Applied::decode(&row("applied")?).ok_or_else(|| damaged("applied"))?,
        sum: StateSum::from_bytes(&row("sum")?).ok_or_else(|| damaged("sum"))?,
    })
}
