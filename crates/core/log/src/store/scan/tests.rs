#![allow(clippy::unwrap_used)]

use super::*;
use crate::store::{Body, Id, Record};
use althing_protocol::Hash;
use std::fs;

/// Writes segments as the log does, and notes each change in one index.
#[derive(Default)]
struct Written {
    index: Index,
    segment: Vec<u8>,
}

impl Written {
    fn push(&mut self, change: Change) {
        let before = self.segment.len();
        change.encode(&mut self.segment).unwrap();
        let end = self.index.end + (self.segment.len() - before) as u64;
        self.index.note(&change, self.index.end..end).unwrap();
    }

    fn append(&mut self, term: u64, bytes: usize) {
        let id = Id { term, node: 1, index: self.index.state.held().end };
        let record = Record { id, body: Body::Command(vec![7; bytes].into()) };
        self.push(Change::Append { record, mark: 0 });
    }

    fn close_segment(&mut self, wal: &Path) {
        let file = files::path(wal, self.index.newest().unwrap());
        fs::write(file, std::mem::take(&mut self.segment)).unwrap();
    }
}

/// Eight segments, whose truncations and purges reach into the segments before them.
fn random_log(wal: &Path, seed: u8) -> Index {
    let mut written = Written::default();
    let mut ids: Vec<Id> = Vec::new();
    let mut term = 1;
    for segment in 0..8 {
        written.push(Change::Begin(written.index.state));
        for step in 0..6 {
            let [kind, amount, ..] = Hash::of(&[seed, segment, step]).0;
            let held = written.index.state.held();
            let some = held.clone().nth(usize::from(amount) % held.count().max(1));
            match (kind % 12, some.map(|index| ids[index as usize])) {
                (0, Some(id)) => written.push(Change::Purge(id)),
                (1, Some(id)) => {
                    written.push(Change::TruncateAfter(Some(id)));
                    ids.truncate(id.index as usize + 1);
                    term += 1;
                }
                _ => {
                    written.append(term, usize::from(amount) * 100);
                    ids.extend(written.index.state.last);
                }
            }
        }
        written.close_segment(wal);
    }
    written.index
}

#[test]
fn any_number_of_threads_finds_the_index_that_the_writer_had() {
    for seed in 0..40 {
        let wal = tempfile::tempdir().unwrap();
        let expected = random_log(wal.path(), seed);
        for threads in [1, 2, 3, 8] {
            let found = scan_on(wal.path(), threads).unwrap().unwrap();
            assert_eq!(found, expected, "seed {seed}, {threads} threads");
        }
    }
}

#[test]
fn any_number_of_threads_names_the_same_damage() {
    let wal = tempfile::tempdir().unwrap();
    random_log(wal.path(), 0);
    let starts = files::list(wal.path()).unwrap();
    let damage = || {
        let alone = scan_on(wal.path(), 1).unwrap().unwrap_err();
        for threads in [2, 3, 8] {
            assert_eq!(scan_on(wal.path(), threads).unwrap().unwrap_err(), alone);
        }
        alone
    };
    for pair in starts[1..].windows(2) {
        let file = files::path(wal.path(), pair[0]);
        let whole = fs::read(&file).unwrap();
        for at in [0, whole.len() - 1] {
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            fs::write(&file, flipped).unwrap();
            assert_eq!(damage().file, file);
        }
        fs::write(&file, b"").unwrap();
        assert_eq!(damage().file, file);
        fs::remove_file(&file).unwrap();
        assert_eq!(damage().what, GAP);
        fs::write(&file, whole).unwrap();
    }
}

#[test]
fn records_across_windows_and_larger_than_a_window_are_checked() {
    let wal = tempfile::tempdir().unwrap();
    let mut written = Written::default();
    written.push(Change::Begin(written.index.state));
    let mut ends = vec![written.index.end];
    for thirds in [2, 2, 10, 0, 2] {
        written.append(1, thirds * WINDOW_BYTES as usize / 3);
        ends.push(written.index.end);
    }
    written.close_segment(wal.path());
    assert_eq!(scan(wal.path()).unwrap().unwrap(), written.index);
    let file = files::path(wal.path(), 0);
    let whole = fs::read(&file).unwrap();
    for record in ends.windows(2) {
        let mut flipped = whole.clone();
        flipped[record[1] as usize - 10] ^= 1;
        fs::write(&file, flipped).unwrap();
        assert_eq!(scan(wal.path()).unwrap().unwrap_err().at, record[0]);
    }
}
