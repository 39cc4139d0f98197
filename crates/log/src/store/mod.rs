//! Where entries and votes are kept.

mod adapter;
mod behind;
mod codec;
mod dir;
mod files;
mod guard;
mod index;
mod mark;
mod page;
mod recent;
#[cfg(test)]
mod released;
mod segments;
mod tail;
mod writer;

pub(crate) use adapter::{Store, entry, log_id};
pub(crate) use behind::go_on_behind;
pub(crate) use codec::{INDEX_MAX, TERM_MAX};
pub(crate) use dir::Dir;
pub(crate) use segments::Segments;

use bytes::Bytes;
use codec::Change;
use std::io;
use std::ops::Range;

/// Names an entry. Ordered as the engine orders: by leader, then by index.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Id {
    /// Term of the leader.
    pub term: u64,
    /// The leader.
    pub node: u64,
    /// Place in the log.
    pub index: u64,
}

/// What this node promised in elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Vote {
    /// Term voted in.
    pub term: u64,
    /// Node voted for.
    pub node: u64,
    /// Whether a quorum voted so.
    pub committed: bool,
}

/// What an entry says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// Nothing: a leader's first entry.
    Blank,
    /// What was proposed.
    Command(Bytes),
    /// Who is a member from here on.
    Membership(Bytes),
}

impl Body {
    /// Size of what it carries.
    pub fn len(&self) -> usize {
        match self {
            Self::Blank => 0,
            Self::Command(bytes) | Self::Membership(bytes) => bytes.len(),
        }
    }

    /// Whether it carries nothing.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// An entry as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Its name.
    pub id: Id,
    /// What it says.
    pub body: Body,
}

/// What a storage holds besides entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// The last vote saved.
    pub vote: Option<Vote>,
    /// The last entry, or the last purged where none is kept.
    pub last: Option<Id>,
    /// The last commit saved; may lag behind the truth.
    pub committed: Option<Id>,
    /// The last entry purged.
    pub purged: Option<Id>,
}

/// What each change makes of the state. Errors are defects of who asks.
impl State {
    /// The indices of the entries that are kept.
    fn held(&self) -> Range<u64> {
        let behind = |id: Option<Id>| id.map_or(0, |id| id.index + 1);
        behind(self.purged)..behind(self.last)
    }

    fn change(&mut self, change: &Change) -> io::Result<()> {
        match change {
            Change::Vote(vote) => self.save_vote(*vote)?,
            Change::Append { record, .. } => self.append(record.id)?,
            Change::Commit(id) => self.commit(*id)?,
            Change::TruncateAfter(last) => _ = self.truncate_after(*last)?,
            Change::Purge(upto) => self.purge(*upto),
            Change::Begin(state) => *self = *state,
        }
        Ok(())
    }

    fn commit(&mut self, id: Id) -> io::Result<()> {
        if !(self.committed..=self.last).contains(&Some(id)) {
            return Err(io::Error::other(format!("a commit of {id:?} in {self:?}")));
        }
        self.committed = Some(id);
        Ok(())
    }

    /// An entry comes behind the last.
    pub(crate) fn append(&mut self, id: Id) -> io::Result<()> {
        if self.last.is_some_and(|last| id <= last || id.index != last.index + 1) {
            return Err(io::Error::other(format!("{id:?} behind {:?}", self.last)));
        }
        self.last = Some(id);
        Ok(())
    }

    /// All entries behind `last` go. False when there are none.
    pub(crate) fn truncate_after(&mut self, last: Option<Id>) -> io::Result<bool> {
        if self.last <= last {
            return Ok(false);
        }
        if last < self.committed {
            return Err(io::Error::other(format!("{:?} is committed", self.committed)));
        }
        self.last = last;
        Ok(true)
    }

    /// All entries up to `upto` go.
    pub(crate) fn purge(&mut self, upto: Id) {
        self.purged = self.purged.max(Some(upto));
        self.last = self.last.max(Some(upto));
    }

    /// A vote is given.
    pub(crate) fn save_vote(&mut self, vote: Vote) -> io::Result<()> {
        if Some(vote) < self.vote {
            return Err(io::Error::other(format!("{vote:?} after {:?}", self.vote)));
        }
        self.vote = Some(vote);
        Ok(())
    }
}

/// What flushing has done since the log opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlushStats {
    /// Flushes to disk.
    pub flushes: u64,
    /// Entries they carried.
    pub entries: u64,
    /// Bytes they carried.
    pub bytes: u64,
    /// The most appends that shared one flush.
    pub appends_max: u64,
    /// Half of the flushes took at most this, in microseconds.
    pub flush_p50_us: u64,
    /// 99 of 100 took at most this, in microseconds.
    pub flush_p99_us: u64,
    /// The slowest, in microseconds.
    pub flush_max_us: u64,
    /// Bytes of all segments.
    pub disk_bytes: u64,
}

/// Told the result of a flush, on a thread of the storage: it must not block.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// A reading of entries that waits for the disk.
pub type Later = Box<dyn FnOnce() -> io::Result<Vec<Record>> + Send>;

/// What the log needs of a disk. Changes take effect in memory at once and in call order; all that
/// came before a [`flush`](Storage::flush) is durable when that one is done.
pub trait Storage: Send + Sync + 'static {
    /// What is held now, durable or not.
    fn state(&self) -> State;
    /// Adds entries behind the last.
    fn append(&mut self, records: Vec<Record>) -> io::Result<()>;
    /// Forgets all entries behind `last`; all of them when it is none.
    fn truncate_after(&mut self, last: Option<Id>) -> io::Result<()>;
    /// Forgets all entries up to and with `upto`, which may lie behind the last.
    fn purge(&mut self, upto: Id) -> io::Result<()>;
    /// Keeps a vote.
    fn save_vote(&mut self, vote: Vote) -> io::Result<()>;
    /// Keeps how far is committed. Losing it costs nothing but time.
    fn save_committed(&mut self, committed: Id) -> io::Result<()>;
    /// Makes everything so far durable, then calls `done`, exactly once, whatever happens.
    fn flush(&mut self, done: Done) -> io::Result<()>;
    /// Entries in order, those of the range that are held; after the first, only as many as keep
    /// the sum of their bodies within `bytes_max`.
    fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<Record>>;
    /// The same, for a range that begins with what is not in memory: done without the storage, which
    /// the engine may need meanwhile. It may end before the range does. None when `read` does not wait.
    fn read_later(&self, _range: Range<u64>, _bytes_max: usize) -> Option<Later> {
        None
    }
    /// The first entry of the newest segments that fit into so many bytes together; the next entry
    /// to come where none fits.
    fn first_within(&self, bytes_max: u64) -> u64;
    /// From this entry on reading asks no disk.
    fn first_in_memory(&self) -> u64;
    /// What flushing has done.
    fn stats(&self) -> FlushStats;
    /// Makes everything durable and lets go of the files.
    fn close(self: Box<Self>) -> io::Result<()>;
}
