//! Feeds entries committed by a cluster to a log that is not a member of it.
//!
//! No leader replicates to such a log, so its owner supplies the entries. The engine writes and applies them as if they
//! came from a leader. It never votes, because its node is not in any membership.

use crate::machine::parts;
use crate::replica::{Replica, SnapshotFile};
use crate::store::{INDEX_MAX, Id, Record, TERM_MAX, entry, log_id};
use crate::types::{LogId, RaftVote, Snapshot, SnapshotMeta};
use crate::{ENTRY_BYTES_MAX, Log, NODE_MAX};
use althing_protocol::{Error, Result};
use openraft::AsyncRuntime;
use openraft::raft::AppendEntriesRequest;
use std::ops::Range;

impl<R: Replica, T: AsyncRuntime> Log<R, T> {
    /// Like [`read`](Self::read), but returns the entries in their stored form.
    pub async fn records(&self, range: Range<u64>, bytes_max: usize) -> Result<Vec<Record>> {
        // The engine hands entries to the replica before it reports them as committed. A reader that has seen an
        // entry applied must find it.
        let reported = self.raft_metrics().local_committed.map_or(0, |id| id.index + 1);
        let applied = self.replica.applied();
        let committed = reported.max(if applied.is_start() { 0 } else { applied.index + 1 });
        self.written(range.start..range.end.min(committed), bytes_max).await
    }

    /// Appends entries that were committed elsewhere, and returns once they are on disk. Skips entries that the log
    /// already has.
    ///
    /// # Errors
    /// `conflict` if the entries would leave a gap or come from an earlier leader.
    pub async fn follow(&self, decided: Vec<Record>) -> Result<()> {
        let last = self.state()?.last;
        let next = last.map_or(0, |last| last.index + 1);
        let mut entries = Vec::with_capacity(decided.len());
        let mut end = last;
        for record in decided.into_iter().filter(|record| record.id.index >= next) {
            let wanted = end.map_or(0, |end| end.index + 1);
            if record.id.index != wanted || end.is_some_and(|end| end > record.id) {
                return Err(Error::conflict(format!(
                    "entry {}: is not a valid successor of {end:?}; read from another node",
                    record.id.index
                )));
            }
            let Id { term, node, index } = record.id;
            let is_named = term <= TERM_MAX && node <= NODE_MAX && index <= INDEX_MAX;
            if !is_named || record.body.len() > ENTRY_BYTES_MAX {
                return Err(Error::invalid(format!("entry {wanted}: exceeds the maximum size")));
            }
            end = Some(record.id);
            let entry = entry(record);
            entries
                .push(entry.map_err(|error| Error::invalid(format!("entry {wanted}: {error}")))?);
        }
        let Some(end) = end.filter(|_| !entries.is_empty()).map(log_id) else { return Ok(()) };
        let request = AppendEntriesRequest {
            vote: self.vote_of(&end),
            prev_log_id: last.map(log_id),
            leader_commit: Some(end),
            entries,
        };
        let answer = self.engine.append_entries(request).await;
        let answer = answer.map_err(|fatal| self.fault.error(fatal))?;
        answer.map(drop).map_err(|refused| {
            Error::conflict(format!("entry {next}: rejected by the log: {refused:?}"))
        })
    }

    /// Replaces the state with a snapshot that was committed elsewhere. The log continues after the snapshot.
    ///
    /// # Errors
    /// `invalid` when the snapshot's position is malformed.
    pub async fn take_state(&self, file: SnapshotFile) -> Result<()> {
        let malformed = |error| Error::invalid(format!("state: {error}"));
        let (last_log_id, last_membership) = parts(&file.position).map_err(malformed)?;
        let Some(at) = last_log_id else {
            return Err(Error::invalid("state: no entry has been applied"));
        };
        let meta = SnapshotMeta { last_log_id, last_membership };
        let snapshot = Snapshot { meta, snapshot: file };
        let taken = self.engine.install_full_snapshot(self.vote_of(&at), snapshot).await;
        taken.map(drop).map_err(|fatal| self.fault.error(fatal))
    }

    /// The vote of the leader that proposed `id`, or this node's current vote if that is higher.
    fn vote_of(&self, id: &LogId) -> RaftVote {
        let leaders = RaftVote { leader_id: id.leader_id, committed: true };
        let seen = self.raft_metrics().vote;
        if seen > leaders { seen } else { leaders }
    }
}
