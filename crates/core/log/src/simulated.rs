//! A disk for simulations, which loses unflushed changes in a crash.
//!
//! A [`Disk`] survives node restarts. Each run opens it as a [`Storage`], which invalidates earlier handles. Changes
//! are recorded as a sequence of operations. A flush submits them to a simulated writer thread, which makes them
//! durable. A machine or process crash keeps the durable operations and a prefix of the submitted ones. The rest
//! existed only in process memory and are lost.

use crate::store::{Done, FlushStats, Id, Record, State, Storage, Vote};
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Injected durability bugs that a simulation has to find.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bugs {
    /// A flush is acknowledged immediately, but only carried out by the next flush.
    pub acknowledges_before_flush: bool,
    /// A vote is kept in memory only.
    pub forgets_votes: bool,
}

/// A hook that runs the given sync, and may fail before or after it. The hook must not use the disk.
pub type Sync = Arc<dyn Fn(&mut dyn FnMut()) -> io::Result<()> + Send + std::marker::Sync>;

/// Called when a flush waits for [`Disk::complete`].
pub type Wake = Arc<dyn Fn() + Send + std::marker::Sync>;

/// A simulated disk. Clones share the same state.
#[derive(Clone, Default)]
pub struct Disk(Arc<Mutex<Inner>>);

#[derive(Default)]
struct Inner {
    durable: Image,
    /// The log with all operations applied.
    now: Image,
    /// Operations that are not yet durable.
    unflushed: VecDeque<Operation>,
    /// Pending flushes, each with the cumulative operation count that completes it.
    flushes: VecDeque<(u64, Done)>,
    done: u64,
    /// Total number of operations submitted to the writer.
    handed: u64,
    run: u64,
    bugs: Bugs,
    wake: Option<Wake>,
    sync: Option<Sync>,
    stats: FlushStats,
}

#[derive(Clone)]
enum Operation {
    Append(Record),
    TruncateAfter(Option<Id>),
    Purge(Id),
    Vote(Vote),
    Committed(Id),
}

/// The contents of a log.
#[derive(Clone, Default)]
struct Image {
    state: State,
    records: BTreeMap<u64, Record>,
}

impl Image {
    fn apply(&mut self, operation: Operation) {
        match operation {
            Operation::Append(record) => {
                self.state.last = Some(record.id);
                self.records.insert(record.id.index, record);
            }
            Operation::TruncateAfter(last) => {
                self.records.split_off(&last.map_or(0, |id| id.index + 1));
                self.state.last = last;
            }
            Operation::Purge(upto) => {
                self.records = self.records.split_off(&(upto.index + 1));
                self.state.purge(upto);
            }
            Operation::Vote(vote) => self.state.vote = Some(vote),
            Operation::Committed(id) => self.state.committed = Some(id),
        }
    }
}

impl Disk {
    /// Creates an empty disk with the given injected bugs.
    pub fn new(bugs: Bugs) -> Self {
        let disk = Self::default();
        disk.inner().bugs = bugs;
        disk
    }

    /// Opens the disk for a run of its node. Every sync goes through `sync`, when there is one.
    pub fn open(&self, sync: Option<Sync>) -> Box<dyn Storage> {
        let mut inner = self.inner();
        inner.run += 1;
        inner.sync = sync;
        Box::new(Handle { disk: self.clone(), run: inner.run })
    }

    /// Makes each later flush call `wake` and wait for [`complete`](Self::complete). With `None`, flushes complete at
    /// once.
    pub fn hold(&self, wake: Option<Wake>) {
        self.inner().wake = wake;
    }

    /// Flushes all queued operations with one sync. Returns the number of flushes completed.
    pub fn complete(&self) -> usize {
        self.sync(usize::MAX)
    }

    /// Simulates a crash. A prefix of the submitted operations survives, with a length chosen by `seed`.
    pub fn crash(&self, seed: u64) {
        let mut inner = self.inner();
        inner.run += 1;
        inner.wake = None;
        // Scramble the seed, so that consecutive seeds give unrelated results.
        let scrambled = (seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 33) as usize;
        let keep = scrambled % (inner.unwritten() + 1);
        inner.settle(keep);
        inner.unflushed.clear();
        inner.handed = inner.done;
        inner.now = inner.durable.clone();
        let waiting = std::mem::take(&mut inner.flushes);
        drop(inner);
        for (_, done) in waiting {
            done(Err(io::Error::other("the simulated machine is down")));
        }
    }

    /// All entries, durable or not.
    pub fn records(&self) -> Vec<Record> {
        self.inner().now.records.values().cloned().collect()
    }

    /// The durable vote and positions.
    pub fn durable(&self) -> State {
        self.inner().durable.state
    }

    fn inner(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes operations durable and completes the flushes that they satisfy.
    fn sync(&self, operations: usize) -> usize {
        let mut inner = self.inner();
        let operations = operations.min(inner.unwritten());
        let sync = inner.sync.clone();
        let mut all = || inner.settle(operations);
        let result = match sync {
            Some(sync) => sync(&mut all),
            None => {
                all();
                Ok(())
            }
        };
        inner.stats.flushes += 1;
        let upto = inner.done;
        let answered = match &result {
            Ok(()) => inner.flushes.iter().take_while(|(needs, _)| *needs <= upto).count(),
            Err(_) => inner.flushes.len(),
        };
        let answered: Vec<_> = inner.flushes.drain(..answered).collect();
        drop(inner);
        let count = answered.len();
        for (_, done) in answered {
            done(result.as_ref().copied().map_err(|error| io::Error::other(error.to_string())));
        }
        count
    }
}

impl Inner {
    /// Returns the number of submitted operations that are not yet durable.
    fn unwritten(&self) -> usize {
        (self.handed - self.done) as usize
    }

    fn settle(&mut self, operations: usize) {
        for operation in self.unflushed.drain(..operations) {
            self.done += 1;
            if !(self.bugs.forgets_votes && matches!(operation, Operation::Vote(_))) {
                self.durable.apply(operation);
            }
        }
    }
}

/// A handle to the disk, valid until the node restarts.
struct Handle {
    disk: Disk,
    run: u64,
}

impl Handle {
    fn inner(&self) -> io::Result<MutexGuard<'_, Inner>> {
        let inner = self.disk.inner();
        if inner.run == self.run {
            Ok(inner)
        } else {
            Err(io::Error::other("the simulated machine is down"))
        }
    }

    fn write(&self, operation: Operation) -> io::Result<()> {
        let mut inner = self.inner()?;
        inner.now.apply(operation.clone());
        inner.unflushed.push_back(operation);
        Ok(())
    }
}

impl Storage for Handle {
    fn state(&self) -> State {
        self.disk.inner().now.state
    }

    fn append(&mut self, records: Vec<Record>) -> io::Result<()> {
        for record in records {
            let mut inner = self.inner()?;
            { inner.now.state }.append(record.id)?;
            inner.stats.entries += 1;
            drop(inner);
            self.write(Operation::Append(record))?;
        }
        Ok(())
    }

    fn truncate_after(&mut self, last: Option<Id>) -> io::Result<()> {
        let mut state = self.inner()?.now.state;
        match state.truncate_after(last)? {
            true => self.write(Operation::TruncateAfter(last)),
            false => Ok(()),
        }
    }

    fn purge(&mut self, upto: Id) -> io::Result<()> {
        self.write(Operation::Purge(upto))
    }

    fn save_vote(&mut self, vote: Vote) -> io::Result<()> {
        let mut state = self.inner()?.now.state;
        state.save_vote(vote)?;
        self.write(Operation::Vote(vote))
    }

    fn save_committed(&mut self, committed: Id) -> io::Result<()> {
        self.write(Operation::Committed(committed))
    }

    fn flush(&mut self, done: Done) -> io::Result<()> {
        let mut inner = self.inner()?;
        let upto = inner.done + inner.unflushed.len() as u64;
        inner.handed = upto;
        if inner.bugs.acknowledges_before_flush {
            // The next flush makes these operations durable.
            let before = inner.flushes.back().map_or(0, |(upto, _)| *upto);
            inner.flushes.clear();
            inner.flushes.push_back((upto, Box::new(|_| ())));
            let operations = before.saturating_sub(inner.done) as usize;
            drop(inner);
            self.disk.sync(operations);
            done(Ok(()));
            return Ok(());
        }
        inner.flushes.push_back((upto, done));
        let wake = inner.wake.clone();
        drop(inner);
        match wake {
            Some(wake) => wake(),
            None => drop(self.disk.complete()),
        }
        Ok(())
    }

    fn read(&self, range: Range<u64>, bytes_max: usize) -> io::Result<Vec<Record>> {
        let inner = self.inner()?;
        let mut bytes = 0_usize;
        let range = range.start..range.end.max(range.start);
        let fits = |(place, record): &(usize, &Record)| {
            bytes = bytes.saturating_add(record.body.len());
            *place == 0 || bytes <= bytes_max
        };
        let records = inner.now.records.range(range).map(|(_, record)| record);
        Ok(records.enumerate().take_while(fits).map(|(_, record)| record.clone()).collect())
    }

    fn first_within(&self, bytes_max: u64) -> u64 {
        let inner = self.disk.inner();
        let mut bytes = 0;
        let mut first = inner.now.state.last.map_or(0, |id| id.index + 1);
        for (index, record) in inner.now.records.iter().rev() {
            bytes += record.body.len() as u64;
            if bytes > bytes_max {
                return first;
            }
            first = *index;
        }
        0
    }

    fn first_in_memory(&self) -> u64 {
        0
    }

    fn stats(&self) -> FlushStats {
        self.disk.inner().stats
    }

    fn close(mut self: Box<Self>) -> io::Result<()> {
        self.flush(Box::new(|_| ()))?;
        self.disk.complete();
        Ok(())
    }
}
