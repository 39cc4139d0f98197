//! Adapts a [`Storage`] to the engine's log storage traits.

use super::{Body, FlushStats, Id, Record, State, Storage, Vote, hollow};
use crate::fault::FirstFault;
use crate::membership;
use crate::types::{Command, Entry, LeaderId, LogId, Payload, RaftVote, Types};
use bytes::Bytes;
use futures::{Stream, stream};
use openraft::storage::{IOFlushed, LogState, RaftLogStorage};
use openraft::{AsyncRuntime, OptionalSend, RaftLogReader};
use std::collections::VecDeque;
use std::fmt::{Debug, Display};
use std::io;
use std::ops::{Bound, Range, RangeBounds};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

/// The size limit of a read that may stop early.
pub(super) const READ_BYTES_MAX: usize = 1 << 20;
/// Unflushed size at which appends wait for the disk. A leader can commit using only its followers, so its own disk
/// could fall behind indefinitely. The limit is high because a blocked leader sends no heartbeats.
const UNFLUSHED_BYTES_MAX: usize = 128 << 20;
/// The size limit of one read from disk. Such a read may hold the storage's lock, which blocks appends.
const SLICE_BYTES_MAX: usize = 64 << 10;

/// The storage, shared by the engine, its readers and the log's handle.
#[derive(Clone)]
pub(crate) struct Store {
    storage: Arc<RwLock<Option<Box<dyn Storage>>>>,
    fault: FirstFault,
    appended: Appended,
    unflushed_bytes: Arc<AtomicUsize>,
    /// The engine treats the entries up to this one as purged.
    withheld_upto: Option<u64>,
}

/// Called with each command as it is appended.
pub(crate) type Appended = Arc<dyn Fn(u64, &Bytes) + Send + Sync>;

impl Store {
    pub(crate) fn new(storage: Box<dyn Storage>, fault: FirstFault, appended: Appended) -> Self {
        Self {
            storage: Arc::new(RwLock::new(Some(storage))),
            fault,
            appended,
            unflushed_bytes: Arc::default(),
            withheld_upto: None,
        }
    }

    pub(crate) fn withholding(self, withheld_upto: Option<u64>) -> Self {
        Self { withheld_upto, ..self }
    }

    /// Returns the id of the entry at `index`, if the log still has it.
    fn id_at(&self, index: u64) -> io::Result<Option<Id>> {
        Ok(self.read(index..index + 1, 0)?.first().map(|record| record.id))
    }

    /// Purges up to `upto` if that entry is withheld. The engine skips withheld entries as already purged.
    pub(crate) async fn purge_withheld(&self, upto: u64) -> io::Result<()> {
        let withheld = self.withheld_upto.filter(|withheld| upto <= *withheld).map(|_| upto);
        match withheld.map(|upto| self.id_at(upto)).transpose()?.flatten() {
            Some(upto) => self.durably(|storage| storage.purge(upto)).await,
            None => Ok(()),
        }
    }

    pub(crate) fn state(&self) -> io::Result<State> {
        self.with(|storage| Ok(storage.state()))
    }

    pub(crate) fn stats(&self) -> io::Result<FlushStats> {
        self.with(|storage| Ok(storage.stats()))
    }

    pub(crate) fn first_within(&self, bytes_max: u64) -> io::Result<u64> {
        self.with(|storage| Ok(storage.first_within(bytes_max)))
    }

    /// Tries `read_later` first, so that a wait for the disk does not hold the storage's lock.
    fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<Record>> {
        if let Some(read) = self.with(|storage| Ok(storage.read_later(range.clone(), bytes_max)))? {
            let records = read()?;
            if !records.is_empty() {
                return Ok(records);
            }
        }
        self.with(|storage| storage.read(range, bytes_max))
    }

    /// Reads entries for the engine. Disk reads are done in slices on a blocking thread. A failed read stops the log
    /// permanently.
    pub(super) async fn fetch<T: AsyncRuntime>(
        &self,
        range: Range<u64>,
        bytes_max: usize,
    ) -> io::Result<Vec<Entry>> {
        let in_memory = self.with(|storage| Ok(storage.first_in_memory()))?;
        let records = if range.start >= in_memory {
            self.read(range, bytes_max)
        } else {
            let store = self.clone();
            let reading = T::spawn_blocking(move || store.read_page(range, bytes_max));
            reading.await.and_then(|records| records)
        };
        let entries = records.and_then(|records| records.into_iter().map(entry).collect());
        entries.inspect_err(|error| {
            if self.is_open() {
                self.fault.set(format_args!("reading the log failed: {error}"));
            }
        })
    }

    /// Reads in slices, so that the engine can append in between.
    pub(crate) fn read_page(
        &self,
        mut range: Range<u64>,
        bytes_max: usize,
    ) -> io::Result<Vec<Record>> {
        let mut page: Vec<Record> = Vec::new();
        let mut left = bytes_max;
        loop {
            let slice = self.read(range.clone(), left.min(SLICE_BYTES_MAX))?;
            let bytes: usize = slice.iter().map(|record| record.body.len()).sum();
            // A storage returns its first record even if that is too large. Only the page's first slice may do so.
            let Some(last) = slice.last().filter(|_| page.is_empty() || bytes <= left) else {
                return Ok(page);
            };
            range.start = last.id.index + 1;
            left = left.saturating_sub(bytes);
            page.extend(slice);
            if left == 0 {
                return Ok(page);
            }
        }
    }

    /// Flushes and closes the files. Later calls fail.
    pub(crate) fn close(&self) -> io::Result<()> {
        let storage = self.write_lock()?.take();
        storage.map_or(Ok(()), Storage::close)
    }

    /// Runs a change on the storage, flushes, and waits for the flush.
    pub(crate) async fn durably(
        &self,
        what: impl FnOnce(&mut dyn Storage) -> io::Result<()>,
    ) -> io::Result<()> {
        let (sender, receiver) = futures::channel::oneshot::channel();
        let fault = self.fault.clone();
        self.with_mut(|storage| {
            what(storage)?;
            storage.flush(Box::new(move |result| {
                // The receiver is gone if the engine has stopped.
                drop(sender.send(result.inspect_err(|error| flush_failed(&fault, error))));
            }))
        })?;
        receiver.await.map_err(|_| io::Error::other("a flush was abandoned"))?
    }

    fn is_open(&self) -> bool {
        self.storage.read().map_or(true, |storage| storage.is_some())
    }

    fn with<V>(&self, read: impl FnOnce(&dyn Storage) -> io::Result<V>) -> io::Result<V> {
        let guard: RwLockReadGuard<'_, _> = self.storage.read().map_err(poisoned)?;
        read(guard.as_deref().ok_or_else(closed)?)
    }

    /// Runs a write on the storage. Any failure stops the log, because the disk contents are then unknown.
    fn with_mut<V>(&self, write: impl FnOnce(&mut dyn Storage) -> io::Result<V>) -> io::Result<V> {
        let mut guard = self.write_lock()?;
        write(guard.as_deref_mut().ok_or_else(closed)?)
            .inspect_err(|error| self.fault.set(format_args!("writing the log failed: {error}")))
    }

    fn write_lock(&self) -> io::Result<RwLockWriteGuard<'_, Option<Box<dyn Storage>>>> {
        self.storage.write().map_err(poisoned)
    }
}

fn flush_failed(fault: &FirstFault, error: &io::Error) {
    fault.set(format_args!("flushing the log to disk failed: {error}"));
}

fn closed() -> io::Error {
    io::Error::other("the log is closed")
}

fn poisoned(error: impl Display) -> io::Error {
    io::Error::other(format!("the log's storage panicked: {error}"))
}

pub(crate) fn log_id(id: Id) -> LogId {
    LogId::new(LeaderId { term: id.term, node_id: id.node }, id.index)
}

pub(crate) fn id_of(log_id: &LogId) -> Id {
    Id { term: log_id.leader_id.term, node: log_id.leader_id.node_id, index: log_id.index }
}

pub(crate) fn vote_of(vote: &RaftVote) -> Vote {
    Vote { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
}

fn record(entry: Entry) -> Record {
    let body = match entry.payload {
        Payload::Blank => Body::Blank,
        Payload::Normal(Command(bytes)) => Body::Command(bytes),
        Payload::Membership(members) => Body::Membership(Bytes::from(membership::encode(&members))),
    };
    Record { id: id_of(&entry.log_id), body }
}

pub(crate) fn entry(record: Record) -> io::Result<Entry> {
    let payload = match record.body {
        Body::Blank => Payload::Blank,
        Body::Command(bytes) => Payload::Normal(Command(bytes)),
        Body::Membership(bytes) => Payload::Membership(membership::decode(&bytes)?),
    };
    Ok(Entry { log_id: log_id(record.id), payload })
}

fn half_open(range: impl RangeBounds<u64>) -> Range<u64> {
    let start = match range.start_bound() {
        Bound::Included(&start) => start,
        Bound::Excluded(&start) => start.saturating_add(1),
        Bound::Unbounded => 0,
    };
    let end = match range.end_bound() {
        Bound::Included(&end) => end.saturating_add(1),
        Bound::Excluded(&end) => end,
        Bound::Unbounded => u64::MAX,
    };
    start..end
}

impl<A: Send + Sync + 'static, T: AsyncRuntime> RaftLogReader<Types<A, T>> for Store {
    async fn try_get_log_entries<B>(&mut self, range: B) -> io::Result<Vec<Entry>>
    where
        B: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        self.fetch::<T>(half_open(range), usize::MAX).await
    }

    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        self.fetch::<T>(start..end, READ_BYTES_MAX).await
    }

    /// The engine keeps this whole stream in memory until it is applied, so commands may be stripped: see [`hollow`].
    async fn entries_stream<B>(
        &mut self,
        range: B,
    ) -> impl Stream<Item = io::Result<Entry>> + OptionalSend
    where
        B: RangeBounds<u64> + Clone + Debug + OptionalSend,
    {
        let range = half_open(range);
        let count = range.end.saturating_sub(range.start);
        let start = (self.clone(), range, VecDeque::new());
        stream::try_unfold(
            start,
            move |(store, mut left, mut piece): (Self, Range<u64>, VecDeque<Entry>)| async move {
                if piece.is_empty() {
                    piece = store.fetch::<T>(left.clone(), READ_BYTES_MAX).await?.into();
                }
                let Some(entry) = piece.pop_front() else { return Ok(None) };
                left.start = entry.log_id.index + 1;
                Ok(Some((hollow::for_backlog(entry, count), (store, left, piece))))
            },
        )
    }

    async fn read_vote(&mut self) -> io::Result<Option<RaftVote>> {
        Ok(self.state()?.vote.map(|vote| RaftVote {
            leader_id: LeaderId { term: vote.term, node_id: vote.node },
            committed: vote.committed,
        }))
    }
}

impl<A: Send + Sync + 'static, T: AsyncRuntime> RaftLogStorage<Types<A, T>> for Store {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types<A, T>>> {
        let State { last, purged, .. } = self.state()?;
        let withheld = self.withheld_upto.map(|index| self.id_at(index)).transpose()?;
        let purged = withheld.flatten().or(purged);
        Ok(LogState { last_purged_log_id: purged.map(log_id), last_log_id: last.map(log_id) })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, raft_vote: &RaftVote) -> io::Result<()> {
        let vote = vote_of(raft_vote);
        self.durably(|storage| storage.save_vote(vote)).await
    }

    /// Does not flush. The commit index is written with the next append, and only shortens a restart.
    async fn save_committed(&mut self, committed: Option<LogId>) -> io::Result<()> {
        match committed {
            Some(committed) => self.with_mut(|storage| storage.save_committed(id_of(&committed))),
            None => Ok(()),
        }
    }

    async fn read_committed(&mut self) -> io::Result<Option<LogId>> {
        Ok(self.state()?.committed.map(log_id))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types<A, T>>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let records: Vec<_> = entries.into_iter().map(record).collect();
        let commands = Vec::from_iter(records.iter().filter_map(|record| match &record.body {
            Body::Command(bytes) => Some((record.id.index, bytes.clone())),
            Body::Blank | Body::Membership(_) => None,
        }));
        let bytes = records.iter().map(|record| record.body.len()).sum();
        if self.unflushed_bytes.fetch_add(bytes, Ordering::Relaxed) > UNFLUSHED_BYTES_MAX {
            self.durably(|_| Ok(())).await?;
        }
        let fault = self.fault.clone();
        let unflushed_bytes = Arc::clone(&self.unflushed_bytes);
        self.with_mut(|storage| {
            storage.append(records)?;
            storage.flush(Box::new(move |result| {
                unflushed_bytes.fetch_sub(bytes, Ordering::Relaxed);
                callback.io_completed(result.inspect_err(|error| flush_failed(&fault, error)));
            }))
        })?;
        // The flush goes first, because a thread that this wakes may take the processor.
        commands.iter().for_each(|(index, bytes)| (self.appended)(*index, bytes));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        self.with_mut(|storage| storage.truncate_after(last.as_ref().map(id_of)))
    }

    /// A snapshot may reach past the last entry. The log may then end with uncommitted entries from a later, deposed
    /// leader. These are truncated first, or their higher id would remain the log's last id.
    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        let upto = id_of(&upto);
        let purge = |storage: &mut dyn Storage| {
            let State { last, committed, purged, .. } = storage.state();
            if last.is_some_and(|last| last.index <= upto.index && last > upto) {
                storage.truncate_after(committed.max(purged))?;
            }
            storage.purge(upto)
        };
        self.durably(purge).await
    }
}
