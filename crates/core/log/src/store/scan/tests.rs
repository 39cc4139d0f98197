use super::*;
use crate::store::{Body, Id, Record};
use althing_protocol::Hash;
use std::fs;

/// Writes segments like the real log and records every change in a reference index.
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

/// Writes eight random segments, with truncations and purges that affect earlier segments.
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

fn scan_all(wal: &Path, threads: usize) -> Result<Index, Damage> {
    scan_on(wal, &files::list(wal).unwrap(), Index::default(), threads).unwrap()
}

#[test]
fn scan_rebuilds_the_writers_index_with_any_thread_count() {
    for seed in 0..40 {
        let wal = tempfile::tempdir().unwrap();
        let expected = random_log(wal.path(), seed);
        for threads in [1, 2, 3, 8] {
            let found = scan_all(wal.path(), threads).unwrap();
            assert_eq!(found, expected, "seed {seed}, {threads} threads");
        }
    }
}

#[test]
fn scan_reports_the_same_damage_with_any_thread_count() {
    let wal = tempfile::tempdir().unwrap();
    random_log(wal.path(), 0);
    let starts = files::list(wal.path()).unwrap();
    let damage = || {
        let alone = scan_all(wal.path(), 1).unwrap_err();
        for threads in [2, 3, 8] {
            assert_eq!(scan_all(wal.path(), threads).unwrap_err(), alone);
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
    assert_eq!(scan(wal.path(), None).unwrap().unwrap(), written.index);
    let file = files::path(wal.path(), 0);
    let whole = fs::read(&file).unwrap();
    for record in ends.windows(2) {
        let mut flipped = whole.clone();
        flipped[record[1] as usize - 10] ^= 1;
        fs::write(&file, flipped).unwrap();
        assert_eq!(scan(wal.path(), None).unwrap().unwrap_err().at, record[0]);
    }
}

/// A random log whose index was saved after `segments` segments.
fn saved_log(dir: &Path, seed: u8, segments: usize) -> (SavedIndex, Vec<u64>) {
    let saved =
        SavedIndex { file: dir.join("index"), wal: dir.join("wal"), interval_bytes: 1 << 30 };
    fs::create_dir(&saved.wal).unwrap();
    random_log(&saved.wal, seed);
    let starts = files::list(&saved.wal).unwrap();
    let index = scan_run(&saved.wal, &starts[..segments], Index::default()).unwrap().unwrap();
    saved.save(index.to_save());
    (saved, starts)
}

/// The results of every query that the log makes on an index.
fn answers(found: Result<Index, Damage>) -> Result<impl PartialEq + std::fmt::Debug, Damage> {
    found.map(|mut index| {
        let places: Vec<_> = (0..64).map(|at| index.find(&(at..at + 1)).cloned()).collect();
        let first = index.first_within(20_000);
        let purged = Vec::from_iter(std::iter::from_fn(|| index.take_purged()));
        (index.state, index.end, places, first, purged)
    })
}

fn assert_as_if_all_were_read(saved: &SavedIndex) {
    let [quick, full] = [Some(saved), None].map(|it| answers(scan(&saved.wal, it).unwrap()));
    assert_eq!(quick, full);
}

#[test]
fn a_saved_index_matches_a_full_scan_even_after_a_purge() {
    for seed in 0..40 {
        let dir = tempfile::tempdir().unwrap();
        let segments = 1 + usize::from(seed % 7);
        let (saved, starts) = saved_log(dir.path(), seed, segments);
        for gone in 0..7 {
            let end = saved.load(&starts[gone..7]).map(|index| index.end);
            assert_eq!(end, (gone < segments).then_some(starts[segments]), "seed {seed}");
            assert_as_if_all_were_read(&saved);
            fs::remove_file(files::path(&saved.wal, starts[gone])).unwrap();
        }
    }
}

#[test]
fn a_saved_index_does_not_hide_a_truncated_or_missing_segment() {
    let cut = |file: &Path| File::options().write(true).open(file)?.set_len(100);
    for change in [cut, |file: &Path| fs::remove_file(file)] {
        let dir = tempfile::tempdir().unwrap();
        let (saved, starts) = saved_log(dir.path(), 0, 6);
        change(&files::path(&saved.wal, starts[3])).unwrap();
        assert!(scan(&saved.wal, Some(&saved)).unwrap().is_err());
        assert_as_if_all_were_read(&saved);
    }
}

#[test]
fn a_damaged_saved_index_is_ignored_and_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let (saved, starts) = saved_log(dir.path(), 0, 6);
    let whole = fs::read(&saved.file).unwrap();
    for at in 0..whole.len() {
        let mut flipped = whole.clone();
        flipped[at] ^= 1;
        for damaged in [&flipped, &whole[..at]] {
            fs::write(&saved.file, damaged).unwrap();
            assert!(saved.load(&starts[..7]).is_none(), "byte {at}");
        }
    }
    let saved = SavedIndex { interval_bytes: starts[2], ..saved };
    assert_as_if_all_were_read(&saved);
    assert_eq!(saved.load(&starts[..7]).unwrap().end, starts[7]);
}
