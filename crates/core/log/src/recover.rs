//! Recovers a stopped log whose other voters are permanently lost.

use crate::config::LogConfig;
use crate::copy::append_durably;
use crate::machine::committed;
use crate::membership;
use crate::offline::{failed, fit_storage, open};
use crate::replica::{Committed, Position};
use crate::store::{Body, Dir, Id, Record, Segments, Storage, Vote, entry, log_id};
use crate::types::{Membership, StoredMembership};
use althing_protocol::{Error, Result};
use openraft::impls::BasicNode;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};

/// Entries are read and copied in pages of this size, in bytes.
const PAGE_BYTES: usize = 4 << 20;

/// Pages through the log entries that a state has not applied. The node may not know whether they were committed. But a
/// leader may have acknowledged any of them, so a node that continues alone keeps them all.
pub struct Rest {
    dir: PathBuf,
    storage: Box<dyn Storage>,
    next: u64,
}

impl Rest {
    /// Opens the log in `dir` to read the entries after `at`.
    pub fn open(dir: &Path, at: &Position) -> Result<Self> {
        let (_, mut storage) = open(dir)?;
        if !at.is_start() {
            fit_storage(&mut *storage, at).map_err(|error| failed(dir, &error))?;
        }
        let next = if at.is_start() { 0 } else { at.index + 1 };
        Ok(Self { dir: dir.to_owned(), storage, next })
    }

    /// Returns the next page, which is empty at the end of the log.
    ///
    /// # Errors
    /// When the disk fails, or an entry is damaged.
    pub fn page(&mut self) -> Result<Vec<Committed>> {
        let read = self.storage.read(self.next..u64::MAX, PAGE_BYTES).and_then(|records| {
            records.into_iter().map(|record| entry(record).map(committed)).collect()
        });
        let page: Vec<Committed> = read.map_err(|error| failed(&self.dir, &error))?;
        self.next += page.len() as u64;
        Ok(page)
    }

    /// Closes the log, and returns the index of its last entry.
    pub fn close(self) -> Result<u64> {
        let last = self.storage.state().last.map_or(0, |id| id.index);
        self.storage.close().map(|()| last).map_err(|error| failed(&self.dir, &error))
    }
}

/// Raft id of the node that wrote the log in `dir`.
///
/// # Errors
/// `not-found` if there is no log.
pub fn owner(dir: &Path) -> Result<u64> {
    Dir::owner(dir)
}

/// Creates a log for `node` in the new directory `to`, with the entries of the log in `from` up to `at`. Appends an
/// entry that makes `node` the only member, and returns its position. Without `from`, or if that log ends before `at`,
/// the new log starts after `at`.
///
/// The log is copied because a log never truncates entries that it knows are committed.
///
/// # Errors
/// `conflict` when the log contradicts the state. Also fails on a disk error.
pub fn go_on_alone(from: Option<&Path>, to: &Path, node: u64, at: &Position) -> Result<Position> {
    let end = Id { term: at.term, node: at.node, index: at.index };
    let mut new = Box::new(Segments::open(Dir::create(to, node)?, &LogConfig::new(to, node))?);
    let term = match from {
        Some(from) => {
            let (_, mut old) = open(from)?;
            let copied = fit_storage(&mut *old, at).and_then(|()| copy(&*old, &mut *new, end));
            let term = old.state().vote.map_or(at.term, |vote| vote.term);
            copied.and(old.close()).map_err(|error| failed(from, &error))?;
            term
        }
        None => new.purge(end).map(|()| at.term).map_err(|error| failed(to, &error))?,
    };
    let nodes = BTreeMap::from([(node, BasicNode::default())]);
    let alone = Membership::new(vec![BTreeSet::from([node])], nodes)
        .map_err(|error| Error::internal(format!("membership: {error}")))?;
    let id = Id { term: term + 1, node, index: at.index + 1 };
    let record = Record { id, body: Body::Membership(membership::encode(&alone).into()) };
    let write = || {
        new.save_vote(Vote { term: id.term, node, committed: false })?;
        new.append(vec![record])?;
        new.save_committed(id)?;
        new.close()
    };
    write().map_err(|error| failed(to, &error))?;
    let membership = membership::encode_stored(&StoredMembership::new(Some(log_id(id)), alone));
    Ok(Position { index: id.index, term: id.term, node, membership })
}

fn copy(old: &dyn Storage, new: &mut dyn Storage, end: Id) -> io::Result<()> {
    let purged = old.state().purged;
    purged.map(|purged| new.purge(purged)).transpose()?;
    let mut next = purged.map_or(0, |id| id.index + 1);
    while next <= end.index {
        let page = old.read(next..end.index + 1, PAGE_BYTES)?;
        let missing = || io::Error::other(format!("entry {next} is missing"));
        next = page.last().ok_or_else(missing)?.id.index + 1;
        // Without waiting for the flush, the whole log could pile up in memory.
        append_durably(new, page)?;
    }
    Ok(())
}
