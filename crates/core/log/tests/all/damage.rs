//! Tests power loss and corruption: acknowledged entries either survive or their loss is reported.

use crate::toy::{self, Toy, command, config, copy_dir, segments};
use althing_log::LogConfig;
use althing_protocol::{Error, Kind};
use bytes::Bytes;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use tempfile::TempDir;

/// Values of varying size, with bytes that look like a record type.
fn value(i: usize) -> Bytes {
    let mut bytes = command(i).to_vec();
    bytes.extend([0, 0, 0, 1].repeat(i * 7 % 40));
    bytes.into()
}

/// A small deterministic generator, so that every run damages the same offsets.
struct Places(u64);

impl Places {
    fn next(&mut self, range: std::ops::Range<u64>) -> u64 {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        range.start + (self.0 >> 33) % (range.end - range.start)
    }
}

/// Two copies of a log's directory. `before` holds `acknowledged` commands. `after` holds one more flushed batch, of
/// `batch` commands.
struct Machine {
    dir: TempDir,
    acknowledged: usize,
    batch: usize,
}

impl Machine {
    async fn run(segment_bytes_max: usize) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let live = dir.path().join("live");
        let config = LogConfig { segment_bytes_max, ..config(&live) };
        let log = toy::create(config, Toy::new()).await.unwrap();
        let acknowledged = 120;
        let batch = 40;
        for i in 0..acknowledged {
            log.propose(value(i)).await.unwrap();
        }
        copy_dir(&live, &dir.path().join("before"));
        let values = (acknowledged..acknowledged + batch).map(value).collect();
        log.propose_all(values).await.unwrap();
        copy_dir(&live, &dir.path().join("after"));
        log.shutdown().await.unwrap();
        Self { dir, acknowledged, batch }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Makes a scratch copy of directory `name` for the test to corrupt.
    fn copy(&self, name: &str) -> PathBuf {
        let to = self.path("damaged");
        fs::remove_dir_all(&to).ok();
        copy_dir(&self.path(name), &to);
        to
    }

    /// Makes a copy that simulates power loss during the last batch: its bytes are intact, but `durable` does not cover
    /// them.
    fn copy_unflushed(&self) -> PathBuf {
        let to = self.copy("after");
        fs::copy(self.path("before").join("durable"), to.join("durable")).unwrap();
        to
    }
}

fn last(dir: &Path) -> PathBuf {
    segments(dir).pop().unwrap()
}

fn len(file: &Path) -> u64 {
    fs::metadata(file).unwrap().len()
}

/// The length of a segment without the zeros that follow its records.
fn used(file: &Path) -> u64 {
    let name = file.file_name().unwrap().to_str().unwrap();
    let start: u64 = name.replace(|c: char| !c.is_ascii_digit(), "").parse().unwrap();
    let durable = fs::read(file.ancestors().nth(2).unwrap().join("durable")).unwrap();
    let [one, other] =
        [16, 32].map(|at| u64::from_le_bytes(durable[at..at + 8].try_into().unwrap()));
    len(file).min(one.max(other) - start)
}

fn cut(file: &Path, at: u64) {
    File::options().write(true).open(file).unwrap().set_len(at).unwrap();
}

fn flip(file: &Path, at: u64) {
    let file = File::options().read(true).write(true).open(file).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ (1 << (at % 8))], at).unwrap();
}

/// Opens a log, checks that its commands are a prefix of the proposed ones, and returns their number.
async fn held(dir: &Path) -> Result<usize, Error> {
    let toy = Toy::new();
    let log = toy::open(config(dir), toy.clone()).await?;
    let commands = toy.commands();
    let count = commands.len();
    assert!(
        commands.iter().enumerate().all(|(i, bytes)| *bytes == value(i)),
        "not the first {count}"
    );
    // The log still accepts proposals.
    log.propose(value(count)).await.unwrap();
    log.shutdown().await.unwrap();
    Ok(count)
}

async fn refused(dir: &Path, file: &Path) {
    let before = segments(dir).iter().map(|file| len(file)).collect::<Vec<_>>();
    let error = held(dir).await.unwrap_err();
    assert_eq!(error.kind, Kind::Internal, "{error}");
    assert!(error.message.contains(file.to_str().unwrap()), "{error}");
    assert!(error.message.contains("at byte"), "{error}");
    let after = segments(dir).iter().map(|file| len(file)).collect::<Vec<_>>();
    assert_eq!(before, after, "what is damaged stays as it is");
}

#[tokio::test]
async fn a_tail_torn_anywhere_after_the_last_flush_is_dropped() {
    let machine = Machine::run(1 << 20).await;
    let flushed = used(&last(&machine.path("before")));
    let written = used(&last(&machine.path("after")));
    let mut places = Places(1);
    let mut found = Vec::new();
    for _ in 0..40 {
        let dir = machine.copy_unflushed();
        cut(&last(&dir), places.next(flushed..written));
        let count = held(&dir).await.unwrap();
        assert!(count >= machine.acknowledged, "{count}");
        found.push(count - machine.acknowledged);
    }
    assert!(found.iter().any(|&n| n > 0) && found.iter().all(|&n| n <= machine.batch), "{found:?}");
}

#[tokio::test]
async fn a_batch_that_reached_the_disk_in_the_wrong_order_is_dropped() {
    let machine = Machine::run(1 << 20).await;
    let flushed = used(&last(&machine.path("before")));
    let written = used(&last(&machine.path("after")));
    let mut places = Places(2);
    for _ in 0..40 {
        let dir = machine.copy_unflushed();
        let at = places.next(flushed..written - 1);
        let hole = vec![0; places.next(1..written - at) as usize];
        File::options().write(true).open(last(&dir)).unwrap().write_all_at(&hole, at).unwrap();
        let count = held(&dir).await.unwrap();
        assert!(count >= machine.acknowledged, "{count}");
    }
}

#[tokio::test]
async fn small_flushes_do_not_make_the_segment_longer() {
    let machine = Machine::run(1 << 20).await;
    let [before, after, closed] = ["before", "after", "live"].map(|name| last(&machine.path(name)));
    assert!(used(&before) < used(&after) && len(&before) == len(&after));
    assert_eq!(len(&closed), used(&closed));
}

#[tokio::test]
async fn acknowledged_records_that_read_as_zeros_are_no_unused_end() {
    let machine = Machine::run(1 << 20).await;
    let flushed = used(&last(&machine.path("before")));
    let mut places = Places(6);
    for _ in 0..25 {
        let dir = machine.copy("before");
        let (file, at) = (last(&dir), places.next(0..flushed - 8));
        let zeros = vec![0; (flushed - at) as usize];
        File::options().write(true).open(&file).unwrap().write_all_at(&zeros, at).unwrap();
        refused(&dir, &file).await;
    }
}

#[tokio::test]
async fn a_partly_created_segment_is_dropped() {
    let machine = Machine::run(1 << 20).await;
    for left in [0, 1, 20] {
        let dir = machine.copy("after");
        let end = used(&last(&dir));
        let name = dir.join("wal").join(format!(
            "r-00_000_000_000_000_{:03}_{:03}.wal",
            end / 1_000,
            end % 1_000
        ));
        fs::write(name, vec![0; left]).unwrap();
        assert_eq!(held(&dir).await.unwrap(), machine.acknowledged + machine.batch);
    }
}

#[tokio::test]
async fn truncation_of_acknowledged_bytes_is_detected() {
    let machine = Machine::run(1 << 20).await;
    let flushed = used(&last(&machine.path("before")));
    let mut places = Places(3);
    for _ in 0..25 {
        let dir = machine.copy("before");
        let file = last(&dir);
        cut(&file, places.next(0..flushed));
        refused(&dir, &file).await;
    }
}

#[tokio::test]
async fn a_flipped_bit_in_any_segment_is_found() {
    let machine = Machine::run(1_500).await;
    let count = segments(&machine.path("after")).len();
    assert!(count > 4, "{count}");
    let mut places = Places(4);
    for round in 0..60 {
        let dir = machine.copy("after");
        let file = segments(&dir)[round % count].clone();
        flip(&file, places.next(0..used(&file)));
        refused(&dir, &file).await;
    }
}

/// After power loss, `durable` may be stale or missing. The marks in later records then reveal the damage.
#[tokio::test]
async fn bit_flip_is_detected_without_the_durable_file() {
    let machine = Machine::run(1 << 20).await;
    let flushed = used(&last(&machine.path("before")));
    let mut places = Places(5);
    for _ in 0..60 {
        let dir = machine.copy("after");
        fs::remove_file(dir.join("durable")).unwrap();
        let file = last(&dir);
        flip(&file, places.next(0..flushed));
        refused(&dir, &file).await;
    }
}

#[tokio::test]
async fn a_missing_segment_is_detected() {
    let machine = Machine::run(1_500).await;
    let count = segments(&machine.path("after")).len();
    for gone in 0..count {
        let dir = machine.copy("after");
        fs::remove_file(&segments(&dir)[gone]).unwrap();
        let error = held(&dir).await.unwrap_err();
        assert_eq!(error.kind, Kind::Internal, "{gone}: {error}");
    }
}

#[tokio::test]
async fn corrupt_durable_file_is_harmless() {
    let machine = Machine::run(1 << 20).await;
    for at in 0..len(&machine.path("after").join("durable")) {
        let dir = machine.copy("after");
        flip(&dir.join("durable"), at);
        assert_eq!(held(&dir).await.unwrap(), machine.acknowledged + machine.batch);
    }
}

/// The bytes of an append record that carries `mark` as its durable offset.
fn forged(mark: u64) -> Vec<u8> {
    let body = b"forged";
    let mut bytes = vec![0, 0, 0, 1];
    for number in [9_u64 << 20 | 1, 1_000, mark] {
        bytes.extend(number.to_be_bytes());
    }
    bytes.push(1);
    bytes.extend((body.len() as u32).to_be_bytes());
    bytes.extend(body);
    bytes.extend(u64::from(crc32fast::hash(&bytes)).to_be_bytes());
    bytes
}

/// An author does not know the log's salt, so cannot embed a record in a value that makes a torn tail look
/// acknowledged. With the salt, the forgery works.
#[tokio::test]
async fn a_forged_record_cannot_make_a_torn_tail_look_acknowledged() {
    let machine = Machine::run(1 << 20).await;
    let format = fs::read_to_string(machine.path("live").join("format")).unwrap();
    let salt = format.lines().find_map(|line| line.strip_prefix("salt ")).unwrap();
    let salt = u64::from_str_radix(salt, 16).unwrap();
    for (mask, believed) in [(0, false), (salt, true)] {
        let dir = machine.copy("live");
        let mark = fs::read(dir.join("durable")).unwrap();
        let log = toy::open(config(&dir), Toy::new()).await.unwrap();
        let flushed = used(&last(&dir));
        let mut value = vec![b' '; 4_000];
        // The reopened log has written a few records of its own before this.
        let end = flushed + 500;
        value.extend(forged((end + 1) ^ mask));
        log.propose(value.into()).await.unwrap();
        log.shutdown().await.unwrap();
        fs::write(dir.join("durable"), mark).unwrap();
        // Tear the end of the record that contains the value.
        let file = last(&dir);
        let bytes = fs::read(&file).unwrap();
        let at = bytes.windows(6).rposition(|window| window == b"forged").unwrap() as u64;
        cut(&file, at + 6 + 8);
        match held(&dir).await {
            Ok(count) => assert!(!believed && count == machine.acknowledged + machine.batch),
            Err(error) => assert!(believed && error.message.contains("at byte"), "{error}"),
        }
    }
}
