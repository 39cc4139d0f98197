//! Persists history tracking in `log/history`. Like the log, the file survives a repair and is reset by a recovery or
//! restore.
//!
//! ```text
//! "althing history 1\n" ‖ Memory and Stamp, as protobuf ‖ BLAKE3 of all that (32)
//! ```

use super::{
    Fork,
    past::{Mark, Past},
    replaced::Tail,
    spans::Span,
    stamp::{Doubt, Stamp},
};
use crate::{disk::write_whole_with, now_us};
use althing_protocol::{Error, Result, if_exists};
use parking_lot::Mutex;
use prost::Message;
use std::{
    collections::BTreeMap,
    fs, io,
    ops::Deref,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

const HEADER: &[u8] = b"althing history 1\n";
/// Minimum interval between saves, to limit SD card wear. Member progress changes with every write.
const SAVE_EVERY: Duration = Duration::from_secs(30);

#[derive(Clone, PartialEq, Message)]
pub(super) struct Memory {
    #[prost(message, required, tag = "1")]
    pub(super) past: Past,
    /// Last known progress, keyed by member id.
    #[prost(btree_map = "uint64, message", tag = "2")]
    pub(super) marks: BTreeMap<u64, Mark>,
    /// Known forks, keyed by the diverging member's id.
    #[prost(btree_map = "uint64, message", tag = "3")]
    pub(super) forks: BTreeMap<u64, KnownFork>,
    #[prost(message, repeated, tag = "4")]
    pub(super) spans: Vec<Span>,
    /// Authentication tokens, keyed by issuing member. See [`introduction`](super::introduction).
    #[prost(btree_map = "uint64, bytes", tag = "5")]
    pub(super) passes: BTreeMap<u64, Vec<u8>>,
    /// Each member's last reported restart history. Lets two members detect that an offline third was rolled back.
    #[prost(btree_map = "uint64, message", tag = "6")]
    pub(super) pasts: BTreeMap<u64, Past>,
    /// Writes from before a restart, until they are committed or replaced.
    #[prost(message, repeated, tag = "7")]
    pub(super) tails: Vec<Tail>,
    /// Set from a doubtful start until the wait for a witness ends, so that another restart does not end it.
    #[prost(enumeration = "Doubt", optional, tag = "8")]
    pub(super) doubt: Option<i32>,
    /// The members without which a person told the realm to proceed, until they answer.
    #[prost(uint64, repeated, tag = "9")]
    pub(super) passed_over: Vec<u64>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct KnownFork {
    #[prost(message, required, tag = "1")]
    pub(super) fork: Fork,
    /// Whether the fork was only reported by the peer. Such forks are not reported back, or they would never clear.
    #[prost(bool, tag = "2")]
    pub(super) is_hearsay: bool,
}

#[derive(Default)]
pub(super) struct MemoryFile {
    path: PathBuf,
    /// Never locked during a disk write, because each Raft message reads it.
    current: Mutex<Memory>,
    saved: Mutex<Memory>,
    last_try: Mutex<Option<Instant>>,
}

impl MemoryFile {
    /// Loads the history file. If it is missing or corrupt, peers treat this node as rolled back, which is safe.
    pub(super) fn open(realm_dir: &Path, last_entry_us: Option<u64>) -> Result<Self> {
        let log_dir = realm_dir.join("log");
        let path = log_dir.join("history");
        let found = read(&path, |path| Ok((fs::read(path)?, fs::metadata(path)?)))?;
        let decoded = found.as_ref().and_then(|(bytes, _)| decode(bytes));
        if found.is_some() && decoded.is_none() {
            tracing::warn!(file = %path.display(), "the file is damaged, and will be replaced");
        }
        let (saved, stamp) = decoded.unwrap_or_default();
        let doubt = match found {
            Some((_, file)) if stamp != Stamp::default() => stamp.doubt(Stamp::of(&file, now_us())),
            // Every release rewrites this file after each flush of its log.
            _ => read(&log_dir.join("durable"), |path| fs::metadata(path)?.modified())?
                .and_then(|file_time| Doubt::without_stamp(file_time, last_entry_us)),
        };
        let current = Memory { doubt: doubt.map(i32::from).or(saved.doubt), ..saved.clone() };
        Ok(Self { path, current: current.into(), saved: saved.into(), ..Self::default() })
    }

    pub(super) fn get(&self) -> impl Deref<Target = Memory> {
        self.current.lock()
    }

    /// Applies a change in memory. It is persisted by the next save.
    pub(super) fn update<T>(&self, change: impl FnOnce(&mut Memory) -> T) -> T {
        change(&mut self.current.lock())
    }

    /// Persists a change before making it visible, so that peers never see state that a power cut could undo. `change`
    /// runs twice and must be deterministic. Blocks.
    pub(super) fn commit(&self, change: impl Fn(&mut Memory)) -> Result<()> {
        let mut saved = self.saved.lock();
        let mut next = self.current.lock().clone();
        change(&mut next);
        if next != *saved {
            *self.last_try.lock() = Some(Instant::now());
            write_whole_with(&self.path, |file| encode(&next, Stamp::of(file, now_us())))?;
            *saved = next;
        }
        self.update(change);
        Ok(())
    }

    /// Writes pending changes to disk. Blocks.
    pub(super) fn save(&self) -> Result<()> {
        self.commit(|_| {})
    }

    pub(super) fn is_due(&self) -> bool {
        let has_rested = self.last_try.lock().is_none_or(|at| at.elapsed() >= SAVE_EVERY);
        has_rested && self.saved.try_lock().is_some_and(|saved| *saved != *self.get())
    }
}

/// Returns `None` if the file does not exist.
fn read<T>(path: &Path, read: impl FnOnce(&Path) -> io::Result<T>) -> Result<Option<T>> {
    if_exists(read(path))
        .map_err(|error| Error::unavailable(format!("{}: {error}", path.display())))
}

fn encode(memory: &Memory, stamp: Stamp) -> Vec<u8> {
    let mut bytes = [HEADER, &memory.encode_to_vec(), &stamp.encode_to_vec()].concat();
    bytes.extend(blake3::hash(&bytes).as_bytes());
    bytes
}

fn decode(bytes: &[u8]) -> Option<(Memory, Stamp)> {
    let (content, hash) = bytes.split_last_chunk::<32>()?;
    let message = content.strip_prefix(HEADER).filter(|_| blake3::hash(content) == *hash)?;
    Memory::decode(message).ok().zip(Stamp::decode(message).ok())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::SystemTime;

    #[test]
    fn any_corruption_is_detected() {
        let mut memory = Memory::default();
        memory.past.begin_run(7, 40);
        memory.marks.insert(2, memory.past.mark(39));
        let stamp = Stamp::of(&fs::metadata(".").unwrap(), 1);
        let bytes = encode(&memory, stamp);
        assert_eq!(decode(&bytes), Some((memory, stamp)));
        for at in 0..bytes.len() {
            let mut flipped = bytes.clone();
            flipped[at] ^= 1;
            assert_eq!((decode(&flipped), decode(&bytes[..at])), (None, None));
        }
    }

    #[test]
    fn a_copy_stays_in_doubt_across_restarts_but_a_moved_folder_is_the_original() {
        let dir = tempfile::tempdir().unwrap();
        let [first, moved, copied] = ["first", "moved", "copied"].map(|it| dir.path().join(it));
        let start = |realm_dir: &Path| {
            let file = MemoryFile::open(realm_dir, None).unwrap();
            file.commit(|memory| memory.past.begin_run(7, 40)).unwrap();
            file.get().doubt
        };
        for realm_dir in [&first, &copied] {
            fs::create_dir_all(realm_dir.join("log")).unwrap();
        }
        assert_eq!(start(&first), None);
        fs::copy(first.join("log/history"), copied.join("log/history")).unwrap();
        fs::rename(&first, &moved).unwrap();
        assert_eq!(start(&moved), None);
        for _ in 0..2 {
            assert_eq!(start(&copied), Some(Doubt::Copied.into()));
        }
    }

    #[test]
    fn without_a_readable_history_the_age_of_the_log_decides() {
        let dir = tempfile::tempdir().unwrap();
        let log = dir.path().join("log");
        fs::create_dir(&log).unwrap();
        let doubt = |entry_hours: u64| {
            let last_entry_us = now_us() - entry_hours * 3_600_000_000;
            MemoryFile::open(dir.path(), Some(last_entry_us)).unwrap().get().doubt
        };
        assert_eq!(doubt(25), None, "a new node has no log yet");
        let long_off = Some(Doubt::LongOff.into());
        let durable = fs::File::create(log.join("durable")).unwrap();
        for history in [None, Some("damaged")] {
            history.inspect(|bytes| fs::write(log.join("history"), bytes).unwrap());
            for (hours, entry_hours, expected) in
                [(23, 23, None), (25, 0, long_off), (0, 25, long_off)]
            {
                durable.set_modified(SystemTime::now() - Duration::from_hours(hours)).unwrap();
                assert_eq!(doubt(entry_hours), expected, "{history:?}, {hours} h, {entry_hours} h");
            }
        }
    }

    #[test]
    fn restart_is_not_reported_unless_persisted() {
        let without_log = tempfile::tempdir().unwrap();
        let file = MemoryFile::open(without_log.path(), None).unwrap();
        assert!(file.commit(|memory| memory.past.begin_run(7, 40)).is_err());
        assert_eq!(*file.get(), Memory::default());
    }
}
