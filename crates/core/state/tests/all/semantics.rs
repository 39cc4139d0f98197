//! The format version of the state file and of snapshots equals the semantics version in force.

use crate::common::{GENESIS, entry, key, memory};
use althing_state::{Key, Store, View, Writes, encode_semantics, snapshot};
use redb::{Database, ReadableDatabase, ReadableTable, TableDefinition};
use std::path::Path;

/// Reads the format version directly from the file.
fn format_of(path: &Path) -> u32 {
    let db = Database::open(path).unwrap();
    let head = db.begin_read().unwrap().open_table(TableDefinition::<&str, &[u8]>::new("head"));
    let row = head.unwrap().get("format").unwrap().unwrap().value().to_vec();
    u32::from_le_bytes(row[..4].try_into().unwrap())
}

fn founding(semantics: u32) -> Writes {
    let mut writes = Writes::new();
    writes.put(key("a"), *b"1");
    writes.put_semantics(semantics);
    writes
}

fn snapshot_of(view: &View) -> Vec<u8> {
    let mut bytes = Vec::new();
    snapshot::write(view, &mut bytes).unwrap();
    bytes
}

#[test]
fn format_version_changes_when_the_semantics_switch_is_flushed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state.redb");
    drop(Store::create(&path, GENESIS, founding(1)).unwrap());
    for (flushes, expected) in [(1, 1), (2, 2)] {
        let store = Store::open(&path).unwrap();
        let mut tip = store.tip();
        entry(&mut tip, &[]);
        assert!(tip.freeze());
        entry(&mut tip, &[(Key::semantics(), Some(encode_semantics(2).to_vec()))]);
        assert_eq!(snapshot_of(&tip.view())[8], 2, "a snapshot waits for no flush");
        for _ in 0..flushes {
            store.flusher().flush().unwrap();
            tip.freeze();
        }
        drop((tip, store));
        assert_eq!(format_of(&path), expected);
        assert_eq!(Store::open(&path).unwrap().view().semantics().unwrap(), expected);
    }
}

#[test]
fn created_restored_and_replaced_states_use_their_semantics_as_format() {
    for (number, other) in [(1, 2), (2, 1), (2, 3), (3, 2)] {
        let folder = tempfile::tempdir().unwrap();
        let [founded, restored, replaced] = ["a", "b", "c"].map(|name| folder.path().join(name));
        let bytes =
            snapshot_of(&Store::create(&founded, GENESIS, founding(number)).unwrap().view());
        assert_eq!(bytes[8..12], number.to_le_bytes());
        snapshot::restore(&restored, &bytes[..], None, &Default::default()).unwrap();
        // Simulate a light observer, which filters out all of the state machine's keys.
        let light = Store::create(&replaced, GENESIS, founding(other)).unwrap();
        light.tip().replace_with(&bytes[..], &[], |_| false).unwrap();
        drop(light);
        assert_eq!([founded, restored, replaced].map(|path| format_of(&path)), [number; 3]);
    }
}

#[test]
fn a_snapshots_version_must_match_its_pairs() {
    for (number, claimed) in [(1, 2), (2, 1)] {
        let mut bytes = snapshot_of(&memory(founding(number)).view());
        bytes[8] = claimed;
        bytes.truncate(bytes.len() - 32);
        bytes.extend(*blake3::hash(&bytes).as_bytes());
        let error = snapshot::check(&bytes[..], None).unwrap_err();
        assert!(error.to_string().contains("not the number of its semantics"), "{error}");
    }
}
