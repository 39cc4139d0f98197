//! Inspects the log of a stopped node, and reconciles it with the state or the entries of another node.

use crate::config::LogConfig;
use crate::copy::append_durably;
use crate::replica::Position;
use crate::store::{Dir, Id, Record, Segments, State, Storage, Vote, resume_after};
use althing_protocol::{Error, Result};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The range of entries in a log. A successful read proves that no acknowledged entry is missing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogExtent {
    /// Raft id of the node that owns the log.
    pub node: u64,
    /// The index after the last purged entry.
    pub first: u64,
    /// The last entry.
    pub last: u64,
}

impl LogExtent {
    /// Reads the log in `dir`, and checks it for damage.
    ///
    /// # Errors
    /// `unavailable` if another process has the log open. Other errors identify the missing or corrupt part.
    pub fn read(dir: &Path) -> Result<Self> {
        let (node, storage) = open(dir)?;
        let State { last, purged, .. } = storage.state();
        storage.close().map_err(|error| failed(dir, &error))?;
        let last = last.ok_or_else(|| {
            Error::not_found(format!("the log in {} was never completely created", dir.display()))
        })?;
        Ok(Self { node, first: purged.map_or(0, |id| id.index + 1), last: last.index })
    }
}

/// Aligns the log in `dir` with a state at position `at` that other nodes have committed. The vote never decreases.
/// Later entries are kept if the log contains the entry at `at`.
///
/// # Errors
/// `conflict` when the log is purged past `at`, or its committed entries contradict the state. Also fails when the log
/// cannot be read or written.
pub fn fit(dir: &Path, at: &Position) -> Result<()> {
    let (_, mut storage) = open(dir)?;
    let fitted = fit_storage(&mut *storage, at);
    let closed = storage.close().map_err(|error| failed(dir, &error));
    fitted.map_err(|error| failed(dir, &error))?;
    closed
}

/// A log opened without its engine, to import entries from another node. All methods block.
pub struct StoppedLog {
    dir: PathBuf,
    storage: Box<dyn Storage>,
}

impl StoppedLog {
    /// Opens the existing log of `config`.
    pub fn open(config: &LogConfig) -> Result<Self> {
        let storage = Segments::open(Dir::open(&config.dir, config.node)?, config)?;
        Ok(Self { dir: config.dir.clone(), storage: Box::new(storage) })
    }

    /// The last entry.
    pub fn last(&self) -> Option<Id> {
        self.storage.state().last
    }

    /// See [`Storage::read`].
    pub fn read(&self, range: Range<u64>, bytes_max: usize) -> Result<Vec<Record>> {
        self.storage.read(range, bytes_max).map_err(|error| failed(&self.dir, &error))
    }

    /// Adds entries after the last one, and waits until they are on disk. They do not count as committed.
    pub fn append(&mut self, records: Vec<Record>) -> Result<()> {
        let Some(last) = records.last().map(|record| record.id) else { return Ok(()) };
        raise_vote(&mut *self.storage, last)
            .and_then(|()| append_durably(&mut *self.storage, records))
            .map_err(|error| failed(&self.dir, &error))
    }

    /// Flushes, and unlocks the directory.
    pub fn close(self) -> Result<()> {
        self.storage.close().map_err(|error| failed(&self.dir, &error))
    }
}

pub(crate) fn fit_storage(storage: &mut dyn Storage, at: &Position) -> io::Result<()> {
    let at = Id { term: at.term, node: at.node, index: at.index };
    resume_after(storage, at)?;
    raise_vote(storage, at)
}

/// Raises the vote to match `entry`, since a node that has a leader's entries must have seen its term.
fn raise_vote(storage: &mut dyn Storage, entry: Id) -> io::Result<()> {
    let heard = Vote { term: entry.term, node: entry.node, committed: false };
    let vote = storage.state().vote;
    if vote.is_none_or(|vote| (vote.term, vote.node) < (heard.term, heard.node)) {
        storage.save_vote(heard)?;
    }
    Ok(())
}

pub(crate) fn open(dir: &Path) -> Result<(u64, Box<dyn Storage>)> {
    let node = Dir::owner(dir)?;
    // Bypass the saved index, so that offline commands detect all corruption.
    let config = LogConfig { index_interval_bytes: None, ..LogConfig::new(dir, node) };
    let storage = Segments::open(Dir::open(dir, node)?, &config)?;
    Ok((node, Box::new(storage)))
}

pub(crate) fn failed(dir: &Path, error: &io::Error) -> Error {
    Error::conflict(format!("the log in {}: {error}", dir.display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::{Body, Record};
    use std::fs;
    use tempfile::TempDir;

    fn id(term: u64, index: u64) -> Id {
        Id { term, node: 1, index }
    }

    fn at(term: u64, index: u64) -> Position {
        Position { index, term, node: 1, membership: b"members".to_vec() }
    }

    /// Builds a log for node 7 with one entry per element of `terms`, purged up to `purged`.
    fn log(terms: &[u64], purged: Option<u64>) -> TempDir {
        let dir = TempDir::new().unwrap();
        let config = LogConfig::new(dir.path(), 7);
        let mut storage =
            Box::new(Segments::open(Dir::create(dir.path(), 7).unwrap(), &config).unwrap());
        let records = terms.iter().zip(0..).map(|(term, index)| {
            let body = Body::Command(vec![index as u8; 10].into());
            Record { id: id(*term, index), body }
        });
        storage.append(records.collect()).unwrap();
        let last = *terms.last().unwrap();
        storage.save_vote(Vote { term: last, node: 1, committed: true }).unwrap();
        if let Some(purged) = purged {
            storage.purge(id(terms[purged as usize], purged)).unwrap();
        }
        storage.close().unwrap();
        dir
    }

    fn state(dir: &TempDir) -> State {
        let (_, storage) = open(dir.path()).unwrap();
        let state = storage.state();
        storage.close().unwrap();
        state
    }

    #[test]
    fn extent_reports_the_retained_entries() {
        let kept = |purged| LogExtent::read(log(&[1, 1, 2, 2], purged).path()).unwrap();
        assert_eq!(kept(None), LogExtent { node: 7, first: 0, last: 3 });
        assert_eq!(kept(Some(1)), LogExtent { node: 7, first: 2, last: 3 });
    }

    #[test]
    fn extent_reports_lost_data() {
        let dir = log(&[1, 1, 2, 2], None);
        fs::remove_dir_all(dir.path().join("wal")).unwrap();
        let error = LogExtent::read(dir.path()).unwrap_err();
        assert!(error.message.contains("acknowledged bytes are missing"), "{error}");
        fs::remove_file(dir.path().join("durable")).unwrap();
        let error = LogExtent::read(dir.path()).unwrap_err();
        assert!(error.message.contains("never completely created"), "{error}");
        fs::remove_file(dir.path().join("format")).unwrap();
        let error = LogExtent::read(dir.path()).unwrap_err();
        assert!(error.message.contains("no log"), "{error}");
    }

    /// The log has four entries, of the terms 1, 1, 4, 4. Each case gives the purged index, the state's term and index,
    /// and the expected purged index, last index and term of the vote.
    #[test]
    fn fit_removes_only_entries_that_cannot_commit() {
        for (purged, (term, index), expected) in [
            // The state is in the middle of the log, then at its end.
            (None, (1, 1), (None, 3, 4)),
            (None, (4, 3), (None, 3, 4)),
            (Some(1), (1, 1), (Some(1), 3, 4)),
            // The state is past the end, with the same leader, a later one, and an earlier one.
            (None, (4, 9), (Some(9), 9, 4)),
            (None, (5, 9), (Some(9), 9, 5)),
            (Some(1), (3, 9), (Some(9), 9, 4)),
            // The cluster diverged before the log's last entry, which is from an earlier or a later leader.
            (None, (5, 2), (Some(2), 2, 5)),
            (Some(1), (5, 3), (Some(3), 3, 5)),
            (None, (3, 2), (Some(2), 2, 4)),
            (Some(1), (1, 3), (Some(3), 3, 4)),
        ] {
            let dir = log(&[1, 1, 4, 4], purged);
            fit(dir.path(), &at(term, index)).unwrap();
            let state = state(&dir);
            let purged_now = state.purged.map(|id| id.index);
            let found = (purged_now, state.last.unwrap().index, state.vote.unwrap().term);
            assert_eq!(found, expected, "{purged:?} {term} {index}");
        }
    }

    #[test]
    fn state_older_than_the_retained_log_is_rejected() {
        let dir = log(&[1, 1, 2, 2], Some(2));
        let error = fit(dir.path(), &at(1, 1)).unwrap_err();
        assert!(error.message.contains("begins after entry 1"), "{error}");
        let error = fit(dir.path(), &at(1, 2)).unwrap_err();
        assert!(error.message.contains("contradicts the state at entry 2 of term 1"), "{error}");
        assert_eq!(state(&dir).last, Some(id(2, 3)));
    }
}
