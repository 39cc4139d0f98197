//! The storage of entries and votes.

mod adapter;
mod behind;
mod codec;
mod dir;
mod files;
mod guard;
mod hollow;
mod index;
mod mark;
mod page;
mod recent;
mod scan;
mod segments;
mod tail;
mod writer;

pub(crate) use adapter::{Store, entry, id_of, log_id, vote_of};
pub(crate) use behind::resume_after;
pub(crate) use codec::{INDEX_MAX, TERM_MAX};
pub(crate) use dir::Dir;
pub(crate) use hollow::Refill;
pub(crate) use segments::Segments;

use bytes::Bytes;
use codec::Change;
use std::io;
use std::ops::Range;

/// Identifies an entry. Sorts like the engine's ids: by leader, then by index. Its protobuf encoding is stored in
/// memberships and backups, and sent to other nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, prost::Message)]
pub struct Id {
    /// Term of the leader.
    #[prost(uint64, tag = "1")]
    pub term: u64,
    /// The leader.
    #[prost(uint64, tag = "2")]
    pub node: u64,
    /// Position in the log.
    #[prost(uint64, tag = "3")]
    pub index: u64,
}

/// This node's vote in elections. Its protobuf encoding is sent to other nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, prost::Message)]
pub struct Vote {
    /// Term voted in.
    #[prost(uint64, tag = "1")]
    pub term: u64,
    /// Node voted for.
    #[prost(uint64, tag = "2")]
    pub node: u64,
    /// Whether a quorum granted this vote.
    #[prost(bool, tag = "3")]
    pub committed: bool,
}

/// The payload of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Body {
    /// An empty payload, used for a leader's first entry.
    Blank,
    /// The proposed bytes.
    Command(Bytes),
    /// The encoded membership from this entry on.
    Membership(Bytes),
}

impl Body {
    /// The size of the payload, in bytes.
    pub fn len(&self) -> usize {
        match self {
            Self::Blank => 0,
            Self::Command(bytes) | Self::Membership(bytes) => bytes.len(),
        }
    }

    /// Whether the payload has no bytes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// An entry as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The id of the entry.
    pub id: Id,
    /// The payload.
    pub body: Body,
}

/// The vote and the positions that a storage holds besides entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct State {
    /// The last vote saved.
    pub vote: Option<Vote>,
    /// The last entry, or the last purged entry if the log is empty.
    pub last: Option<Id>,
    /// The last commit saved. It may lag behind the cluster's.
    pub committed: Option<Id>,
    /// The last entry purged.
    pub purged: Option<Id>,
}

/// State transitions. An error indicates a bug in the caller.
impl State {
    /// Returns the index range of retained entries.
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

    /// Fails unless `id` directly follows the last entry.
    pub(crate) fn append(&mut self, id: Id) -> io::Result<()> {
        if self.last.is_some_and(|last| id <= last || id.index != last.index + 1) {
            return Err(io::Error::other(format!("{id:?} behind {:?}", self.last)));
        }
        self.last = Some(id);
        Ok(())
    }

    /// Drops all entries after `last`. Returns false if there are none.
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

    /// Drops all entries up to and including `upto`.
    pub(crate) fn purge(&mut self, upto: Id) {
        self.purged = self.purged.max(Some(upto));
        self.last = self.last.max(Some(upto));
    }

    /// Fails if `vote` is lower than the saved vote.
    pub(crate) fn save_vote(&mut self, vote: Vote) -> io::Result<()> {
        if Some(vote) < self.vote {
            return Err(io::Error::other(format!("{vote:?} after {:?}", self.vote)));
        }
        self.vote = Some(vote);
        Ok(())
    }
}

/// Flush statistics since the log was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FlushStats {
    /// Flushes to disk.
    pub flushes: u64,
    /// Entries flushed.
    pub entries: u64,
}

/// Called with the result of a flush, on a thread of the storage. It must not block.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// A deferred read of entries, which blocks on the disk.
pub type Later = Box<dyn FnOnce() -> io::Result<Vec<Record>> + Send>;

/// The log's interface to a disk. Changes take effect in memory at once, in call order. When a
/// [`flush`](Storage::flush) completes, all earlier changes are durable.
pub trait Storage: Send + Sync + 'static {
    /// The current state, durable or not.
    fn state(&self) -> State;
    /// Appends entries.
    fn append(&mut self, records: Vec<Record>) -> io::Result<()>;
    /// Removes all entries after `last`, or all entries if `last` is `None`.
    fn truncate_after(&mut self, last: Option<Id>) -> io::Result<()>;
    /// Removes all entries up to and including `upto`, which may lie past the last entry.
    fn purge(&mut self, upto: Id) -> io::Result<()>;
    /// Saves a vote.
    fn save_vote(&mut self, vote: Vote) -> io::Result<()>;
    /// Saves the last committed id. Losing it only makes a restart slower.
    fn save_committed(&mut self, committed: Id) -> io::Result<()>;
    /// Makes everything so far durable, then calls `done`, exactly once, whatever happens.
    fn flush(&mut self, done: Done) -> io::Result<()>;
    /// Reads the retained entries in `range`, in order. Their bodies total at most `bytes_max` bytes, unless the first
    /// alone is larger.
    fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<Record>>;
    /// Prepares a deferred `read` of a range that starts on disk. It does not borrow the storage, so the engine can run
    /// concurrently. It may return only part of the range. Returns `None` if `read` would not block.
    fn read_later(&self, _range: Range<u64>, _bytes_max: usize) -> Option<Later> {
        None
    }
    /// The first index of the newest segments that fit into `bytes_max` together, or 0 if all fit. The segment that is
    /// being written always counts as fitting.
    fn first_within(&self, bytes_max: u64) -> u64;
    /// The first index that can be read without disk access.
    fn first_in_memory(&self) -> u64;
    /// Returns flush statistics.
    fn stats(&self) -> FlushStats;
    /// Makes everything durable, and closes the files.
    fn close(self: Box<Self>) -> io::Result<()>;
}
