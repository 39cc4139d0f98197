//! The handle of a running log.

use crate::cluster::Leadership;
use crate::fault::FirstFault;
use crate::machine::{Machine, committed};
use crate::metrics::Metrics;
use crate::refusal::Refusal;
use crate::replica::{Committed, Replica};
use crate::store::{Id, Record, State, Store, entry, id_of};
use crate::types::{Command, Types};
use crate::{ENTRY_BYTES_MAX, Elastic, LogConfig};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::lock::Mutex;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ChangeMembershipError, ClientWriteError, ForwardReason};
use openraft::metrics::WaitError;
use openraft::{AsyncRuntime, Instant, Raft, RaftMetrics};
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

/// Retry interval while a new leader rejects writes because it has no lease yet.
pub(crate) const LEASE_RETRY: Duration = Duration::from_millis(5);
/// Maximum number of lease retries, two seconds in total.
pub(crate) const LEASE_RETRIES: u32 = 400;
/// Maximum size of one page of entries returned by a read.
const READ_BYTES_MAX: usize = 4 << 20;
/// How long a compaction waits for one step of the engine.
const COMPACT_WAIT: Duration = Duration::from_secs(10);

type Engine<R, T> = Raft<Types<<R as Replica>::Response, T>, Machine<R>>;

/// A running log of replica `R`, on async runtime `T`. Clones are handles of the same log.
pub struct Log<R: Replica, T: AsyncRuntime = Elastic> {
    pub(crate) engine: Engine<R, T>,
    pub(crate) store: Store,
    pub(crate) replica: Arc<R>,
    pub(crate) fault: FirstFault,
    pub(crate) config: Arc<LogConfig>,
    /// Held while a compaction runs.
    pub(crate) compacting: Arc<Mutex<()>>,
    /// Serializes reads, so that any number of readers use one thread.
    pub(crate) reading: Arc<Mutex<()>>,
    /// Whether this node stands for election.
    pub(crate) campaigns: Arc<AtomicBool>,
    pub(crate) call: Call,
}

impl<R: Replica, T: AsyncRuntime> Clone for Log<R, T> {
    fn clone(&self) -> Self {
        Self {
            engine: self.engine.clone(),
            store: self.store.clone(),
            replica: self.replica.clone(),
            fault: self.fault.clone(),
            config: self.config.clone(),
            compacting: self.compacting.clone(),
            reading: self.reading.clone(),
            campaigns: self.campaigns.clone(),
            call: self.call.clone(),
        }
    }
}

/// Calls another node over the transport.
pub(crate) type Call =
    Arc<dyn Fn(u64, Bytes, Duration) -> BoxFuture<'static, io::Result<Bytes>> + Send + Sync>;

impl<R: Replica, T: AsyncRuntime> Log<R, T> {
    /// Proposes an entry and waits until it is committed and applied locally. Returns its index and the replica's
    /// response. Concurrent proposals share writes and flushes.
    pub async fn propose(&self, bytes: Bytes) -> Result<(u64, R::Response), Refusal> {
        let mut answers = self.propose_all(vec![bytes]).await?;
        answers.pop().unwrap_or_else(|| Err(undecided(&self.config).into()))
    }

    /// Proposes entries in a single engine message, which is the cheapest way to propose many. They enter the log in
    /// this order. Each has its own result.
    pub async fn propose_all(
        &self,
        entries: Vec<Bytes>,
    ) -> Result<Vec<Result<(u64, R::Response), Refusal>>, Refusal> {
        entries.iter().try_for_each(check_size)?;
        let deadline = T::Instant::now() + Duration::from_millis(self.config.decide_wait_ms);
        for _ in 0..LEASE_RETRIES {
            let commands: Vec<_> = entries.iter().cloned().map(Command).collect();
            let written = self.engine.client_write_many(commands, Default::default()).await;
            let mut written = written.map_err(|fatal| self.fault.error(fatal))?;
            let mut answers = Vec::with_capacity(entries.len());
            // The engine rejects either all entries in a message or none.
            let mut refused = false;
            while let Ok(next) = T::timeout_at(deadline, written.next()).await {
                let Some(result) = next else { break };
                match result.map_err(|fatal| self.fault.error(fatal))? {
                    Ok(write) => answers.push(match write.response {
                        Some(response) => Ok((write.log_id.index, response)),
                        None => Err(unanswered(write.log_id.index).into()),
                    }),
                    Err(error) => match refusal(error) {
                        Some(refusal) => answers.push(Err(refusal)),
                        None => refused = true,
                    },
                }
            }
            if !refused {
                answers.resize_with(entries.len(), || Err(undecided(&self.config).into()));
                return Ok(answers);
            }
            T::sleep(LEASE_RETRY).await;
        }
        Err(no_lease().into())
    }

    /// Reads the committed, unpurged entries in `range`, in order and without gaps. Returns at most `bytes_max` bytes,
    /// capped at 4 MiB, unless the first entry is larger. Reads are serialised.
    pub async fn read(&self, range: Range<u64>, bytes_max: usize) -> Result<Vec<Committed>> {
        let records = self.records(range, bytes_max).await?.into_iter();
        let read = records.map(|record| entry(record).map(committed));
        read.collect::<io::Result<_>>().map_err(unreadable)
    }

    /// Like [`records`](Self::records), but includes uncommitted entries, which may never commit.
    pub async fn written(&self, range: Range<u64>, bytes_max: usize) -> Result<Vec<Record>> {
        let store = self.store.clone();
        let bytes_max = bytes_max.min(READ_BYTES_MAX);
        let _turn = self.reading.lock().await;
        // Old entries are read from disk, which must not block a runtime thread.
        let records = T::spawn_blocking(move || store.read_page(range, bytes_max)).await;
        records.and_then(|records| records).map_err(unreadable)
    }

    /// Like [`written`](Self::written), but blocks.
    pub fn written_blocking(&self, range: Range<u64>, bytes_max: usize) -> Result<Vec<Record>> {
        self.store.read_page(range, bytes_max.min(READ_BYTES_MAX)).map_err(unreadable)
    }

    /// Waits until all writes are on disk.
    pub async fn flush(&self) -> Result<()> {
        self.store.durably(|_| Ok(())).await.map_err(|error| self.fault.error(error))
    }

    /// The last entry known to be on disk.
    pub fn flushed(&self) -> Option<Id> {
        self.engine.watch_log_progress().get()?.last_log_id.as_ref().map(id_of)
    }

    /// Returns the first unpurged index, or the next index if the log is empty.
    pub fn first_kept(&self) -> Result<u64> {
        let state = self.state()?;
        Ok(state.purged.map_or(0, |id| id.index + 1))
    }

    /// The last entry written, committed or not. `None` if the log was never initialized.
    pub fn last(&self) -> Result<Option<u64>> {
        Ok(self.state()?.last.map(|id| id.index))
    }

    /// Purges entries up to `upto`, but never past the replica's durable position. Returns the first index kept.
    pub async fn compact(&self, upto: u64) -> Result<u64> {
        let _one_at_a_time = self.compacting.lock().await;
        let on_disk =
            self.replica.snapshot().await.map_err(|halt| self.fault.error(halt))?.position;
        let first = self.first_kept()?;
        let upto = upto.min(on_disk.index);
        if on_disk.is_start() || upto < first {
            return Ok(first);
        }
        let fatal = |fatal| self.fault.error(fatal);
        self.engine.trigger().snapshot().await.map_err(fatal)?;
        self.wait_for("the snapshot", |seen| seen.snapshot.is_some_and(|id| id.index >= upto))
            .await?;
        self.engine.trigger().purge_log(upto).await.map_err(fatal)?;
        self.wait_for("the purge", |seen| seen.purged.is_some_and(|id| id.index >= upto)).await?;
        self.store.purge_withheld(upto).await.map_err(|error| self.fault.error(error))?;
        self.first_kept()
    }

    /// The first index of the newest segments that fit into `bytes_max` together. See
    /// [`Storage::first_within`](crate::Storage::first_within).
    pub fn first_within(&self, bytes_max: u64) -> Result<u64> {
        self.store.first_within(bytes_max).map_err(|error| self.fault.error(error))
    }

    /// The current metrics of the log.
    pub fn metrics(&self) -> Metrics {
        let seen = self.raft_metrics();
        let Leadership { leader, leads, .. } = self.standing();
        let flush = self.store.stats().unwrap_or_default();
        let kept = self.state().ok().filter(|state| state.last > state.purged);
        Metrics {
            term: seen.current_term,
            leader,
            leads,
            last: seen.last_log_index,
            committed: seen.local_committed.map(|id| id.index),
            applied: seen.last_applied.map(|id| id.index),
            first_kept: kept.map(|state| state.purged.map_or(0, |id| id.index + 1)),
            snapshot: seen.snapshot.map(|id| id.index),
            flush,
            fault: self.fault(),
        }
    }

    /// Returns the fatal error that stopped the log, if any.
    pub fn fault(&self) -> Option<String> {
        self.fault.get().map(str::to_owned)
    }

    /// Stops the engine, flushes and unlocks the directory. The log cannot be used afterwards.
    pub async fn shutdown(&self) -> Result<()> {
        // An engine failure is already recorded in `fault`. The files must still be closed.
        if let Err(error) = self.engine.shutdown().await {
            tracing::warn!(%error, "the consensus engine did not stop cleanly");
        }
        let store = self.store.clone();
        let closed = T::spawn_blocking(move || store.close()).await;
        closed.and_then(|closed| closed).map_err(|error| self.fault.error(error))
    }

    pub(crate) fn raft_metrics(&self) -> RaftMetrics<Types<R::Response, T>> {
        self.engine.metrics().borrow_watched().clone()
    }

    /// Returns the vote and the log's bounds, including unflushed changes.
    pub fn state(&self) -> Result<State> {
        self.store.state().map_err(|error| self.fault.error(error))
    }

    async fn wait_for(
        &self,
        what: &str,
        seen: impl Fn(&RaftMetrics<Types<R::Response, T>>) -> bool + Send,
    ) -> Result<()> {
        let waited = self.engine.wait(Some(COMPACT_WAIT)).metrics(seen, what).await;
        waited.map(|_| ()).map_err(|error| match (self.fault.get(), error) {
            (None, WaitError::Timeout(..)) => Error::unavailable(format!(
                "{what} did not finish within {} s: a follower is still reading the entries, or the disk is \
                 busy; try again",
                COMPACT_WAIT.as_secs()
            )),
            (_, error) => self.fault.error(format_args!("waiting for {what}: {error}")),
        })
    }
}

fn check_size(bytes: &Bytes) -> Result<()> {
    if bytes.len() > ENTRY_BYTES_MAX {
        return Err(Error::invalid(format!(
            "an entry of {} bytes; the limit is {ENTRY_BYTES_MAX}: send it in parts",
            bytes.len()
        )));
    }
    Ok(())
}

/// Converts the engine's error. Returns `None` if the leader had no lease: nothing was written, so the caller may
/// retry.
pub(crate) fn refusal<A: Send + Sync + 'static, T: AsyncRuntime>(
    error: ClientWriteError<Types<A, T>>,
) -> Option<Refusal> {
    Some(match error {
        ClientWriteError::ForwardToLeader(forward)
            if forward.reason == ForwardReason::LeaseExpired =>
        {
            return None;
        }
        ClientWriteError::ForwardToLeader(forward) => {
            Refusal::Elsewhere { leader: forward.leader_id }
        }
        ClientWriteError::LogEntryDiscarded(_) => Error::unavailable(format!(
            "the leader changed: {error}; send the same instruction again, it takes effect once"
        ))
        .into(),
        ClientWriteError::ChangeMembershipError(ChangeMembershipError::InProgress(_)) => {
            Error::unavailable(format!("the members are being changed: {error}; try again"))
                .retry_after_ms(100)
                .into()
        }
        error => Error::internal(format!("the entry was refused: {error}")).into(),
    })
}

pub(crate) fn no_lease() -> Error {
    Error::unavailable("the leader's lease is not valid: no quorum is responding; try again")
        .retry_after_ms(1_000)
}

fn undecided(config: &LogConfig) -> Error {
    Error::unavailable(format!(
        "not decided within {} ms: no quorum is responding, or the state is behind; send the same \
         instruction again, it takes effect once",
        config.decide_wait_ms
    ))
}

fn unanswered(index: u64) -> Error {
    Error::internal(format!("entry {index} was applied without a response"))
}

fn unreadable(error: io::Error) -> Error {
    Error::internal(format!("reading the log: {error}; check the disk, then the log's files"))
}
