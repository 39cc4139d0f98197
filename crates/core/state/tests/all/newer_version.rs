//! A file with a newer format is rejected whatever else it contains, and the error names its version.

use althing_state::{StateError, Store};
use redb::{Database, TableDefinition};
use std::path::Path;

const HEAD: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("head");

/// Overwrites the format row directly. Its encoding is the same in all versions.
fn set_format(path: &Path, version: u32) {
    let mut row = version.to_le_bytes().to_vec();
    let check = crc32fast::hash(&[b"format", &row[..]].concat());
    row.extend_from_slice(&check.to_le_bytes());
    let db = Database::open(path).unwrap();
    let txn = db.begin_write().unwrap();
    txn.open_table(HEAD).unwrap().insert("format", row.as_slice()).unwrap();
    txn.commit().unwrap();
}

#[test]
fn a_newer_format_is_rejected_with_its_version() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state.redb");
    drop(Store::create(&path, crate::common::GENESIS, Default::default()).unwrap());
    set_format(&path, 5);
    let error = Store::open(&path).unwrap_err();
    assert!(matches!(error, StateError::NewerFormat { found: 5, known: 4 }), "{error}");
    assert!(error.to_string().contains("format version 5, this program reads up to 4"), "{error}");
    set_format(&path, 1);
    Store::open(&path).unwrap();
}

#[test]
fn format_zero_is_invalid() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state.redb");
    drop(Store::create(&path, crate::common::GENESIS, Default::default()).unwrap());
    set_format(&path, 0);
    assert!(matches!(Store::open(&path), Err(StateError::NotOurs(_))));
}
