//! Read access to state views, log entries and their results.

use crate::{Realm, blocking, halt::internal};
use althing_machine::{GrantTable, Machine};
use althing_protocol::{Batch, Error, PublicKey, RequiredGrant, Result, decode, v1};
use althing_state::View;
use bytes::Bytes;
use std::sync::Arc;
use tokio::sync::watch;

pub use althing_operations::Freshness;

/// Maximum total size of the results in one page. A small entry can have a large result.
const RESULTS_BYTES_MAX: usize = 16 << 20;

/// An entry of the log with its result.
#[derive(Clone, Debug)]
pub struct LogEntry {
    /// Log index.
    pub index: u64,
    /// Term in which the entry was proposed.
    pub term: u64,
    /// The encoded [`Entry`](althing_protocol::v1::Entry), or `None` for Raft-internal entries, such as a new leader's
    /// first.
    pub entry: Option<Bytes>,
    /// The encoded [`Result`](althing_protocol::v1::Result), or `None` for Raft-internal entries.
    pub result: Option<Vec<u8>>,
}

impl LogEntry {
    /// Returns the entry's timestamp and batch, if it is signed.
    pub fn signed(&self) -> Result<Option<(u64, Batch)>> {
        let Some(bytes) = &self.entry else { return Ok(None) };
        let entry: v1::Entry = decode("entry", bytes).map_err(internal)?;
        let Some(v1::entry::Kind::Signed(signed)) = entry.kind else { return Ok(None) };
        // A malformed envelope was rejected when applied, so it had no effect.
        let batch = Batch::decode(&signed.envelope.unwrap_or_default()).ok();
        Ok(batch.map(|batch| (entry.timestamp_us, batch)))
    }
}

impl Realm {
    /// Returns a state view with the requested freshness.
    ///
    /// # Errors
    /// `unavailable` when the realm has stopped, no leader answers, or this node does not reach the index in time.
    pub async fn view(&self, read: Freshness) -> Result<View> {
        self.core.stop.check()?;
        match read {
            Freshness::Local => {}
            Freshness::Linearizable => {
                // Boxed because almost every future awaits a view, and the compiler limits type nesting depth.
                let index = Box::pin(self.core.cluster.read_index()).await?;
                self.core.progress.reach(index).await?;
            }
            Freshness::AtLeast(index) => self.core.progress.reach(index).await?,
        }
        Ok(self.core.store.view())
    }

    /// The state that this node has applied. Unlike [`view`](Self::view), this works after the realm has stopped.
    pub fn local_view(&self) -> View {
        self.core.store.view()
    }

    /// Returns the state machine, for reading its tables. Grants are not checked.
    pub fn machine(&self) -> &Machine {
        &self.core.machine
    }

    /// Checks that the current grants allow `need` for `key`.
    ///
    /// # Errors
    /// `denied`, with the missing grant and the command to add it.
    pub fn allow(&self, key: &PublicKey, need: &RequiredGrant) -> Result<()> {
        let (grants, now_us) = self.grants_for(key)?;
        grants.allow(key, need, now_us)
    }

    /// Returns the grants required to run `instructions`.
    pub fn needs_of(&self, instructions: &[v1::Instruction]) -> Result<Vec<RequiredGrant>> {
        let semantics = self.grants()?.0.semantics();
        let each = instructions.iter().map(|it| self.core.machine.needs_of(semantics, it));
        Ok(each.collect::<Result<Vec<_>>>()?.concat())
    }

    /// The current grants, and the [time](Self::log_time_us) at which to read them. They say who people and tokens are.
    /// Whether a request may go on is for its `Context` and for [`crate::access`] to decide.
    pub fn grants(&self) -> Result<(Arc<GrantTable>, u64)> {
        let view = self.core.store.view();
        Ok((self.core.machine.grants(&view).map_err(internal)?, self.time_us_after(&view)))
    }

    /// The log's current time, in microseconds since the Unix epoch. Timers and grants follow this clock.
    pub fn log_time_us(&self) -> u64 {
        self.time_us_after(&self.core.store.view())
    }

    fn time_us_after(&self, view: &View) -> u64 {
        self.core.clock.now_us().max(view.applied().timestamp_us)
    }

    /// All grants in `view`, with their ids. Reads the disk.
    pub fn grant_list(&self, view: &View) -> Result<Vec<(u64, v1::Grant)>> {
        self.core.machine.grant_list(view).map_err(internal)
    }

    /// Watches the index of the last entry applied here.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.core.progress.watch()
    }

    /// Returns up to `limit` locally applied entries starting at `from`. Only the first may exceed `bytes_max`.
    ///
    /// # Errors
    /// `not-found` if `from` has been truncated.
    pub async fn entries(&self, from: u64, limit: u64, bytes_max: usize) -> Result<Vec<LogEntry>> {
        let first = self.log.first_kept()?;
        if from < first {
            return Err(Error::not_found(format!(
                "entry {from}: compacted away; the first entry kept is {first}"
            )));
        }
        let view = self.core.store.view();
        let end = from.saturating_add(limit).min(view.applied().index + 1);
        if from >= end {
            return Ok(Vec::new());
        }
        let items = self.log.read(from..end, bytes_max).await?;
        let attach = move || {
            let mut entries = Vec::new();
            let mut result_bytes = 0;
            for item in items {
                let result = match item.bytes {
                    Some(_) => view.result(item.index).map_err(internal)?,
                    None => None,
                };
                result_bytes += result.as_ref().map_or(0, |result| result.len());
                let index = item.index;
                let term = item.term;
                let entry = item.bytes;
                entries.push(LogEntry { index, term, entry, result });
                if result_bytes > RESULTS_BYTES_MAX {
                    break;
                }
            }
            Ok(entries)
        };
        blocking(attach).await
    }

    /// Returns up to `window` entries from the end of `range`, within `bytes_max`. Shrinks `window` if they do not fit,
    /// to avoid wasted reads when paging backwards.
    pub async fn entries_before(
        &self,
        range: std::ops::Range<u64>,
        window: &mut u64,
        bytes_max: usize,
    ) -> Result<Vec<LogEntry>> {
        loop {
            let begin = range.end.saturating_sub(*window).max(range.start);
            let entries = self.entries(begin, range.end - begin, bytes_max).await?;
            if entries.len() as u64 == range.end - begin {
                return Ok(entries);
            }
            // One entry always fits.
            *window = (*window / 2).max(1);
        }
    }

    /// Returns the index of the oldest retained entry.
    ///
    /// # Errors
    /// `unavailable` when the log has stopped.
    pub fn first_kept(&self) -> Result<u64> {
        self.log.first_kept()
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{put, realm};
    use std::sync::Arc;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn applied_entry_is_readable_while_commit_metrics_lag() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        let writer = Arc::clone(&realm);
        let writing = tokio::spawn(async move {
            for name in ["a", "b", "c", "d"] {
                put(&writer, name, 250).await;
            }
        });
        // The metrics lag only for a moment, so the reader must not sleep.
        let applied = realm.applied();
        let mut seen = 0;
        while !writing.is_finished() {
            let index = *applied.borrow();
            if std::mem::replace(&mut seen, index) < index {
                assert_eq!(realm.entries(index, 1, 0).await.unwrap().len(), 1, "entry {index}");
            }
        }
        writing.await.unwrap();
        realm.shutdown().await.unwrap();
    }
}
