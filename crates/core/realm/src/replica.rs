//! Adapts the realm to the log's replica interface.

use crate::{apply, cluster, realm::Core, transfer};
use althing_log::{Committed, Halt, Log, Position, Replica, SnapshotFile};
use althing_protocol::{Error, v1};
use althing_state::Applied;
use arc_swap::ArcSwapOption;
use bytes::Bytes;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

pub(crate) type RealmLog = Log<LogReplica>;

#[cfg(test)]
mod tests;

/// The outcomes of an entry, for its proposer.
pub(crate) type Outcomes = Vec<v1::Outcome>;

/// A request to the apply thread.
pub(crate) enum Work {
    /// Applies committed entries.
    Entries(Vec<Committed>, oneshot::Sender<Result<Vec<Outcomes>, Halt>>),
    /// Speculatively executes an uncommitted entry, given its index and bytes.
    Ahead(u64, Bytes),
    /// Replaces the state with a snapshot.
    Install(SnapshotFile, oneshot::Sender<Result<(), Halt>>),
}

/// The realm's implementation of the log's `Replica` trait.
pub(crate) struct LogReplica {
    pub(crate) core: Arc<Core>,
    pub(crate) applier: apply::Shared,
    /// The channel to the apply thread, until the realm shuts down.
    pub(crate) work: ArcSwapOption<std::sync::mpsc::Sender<Work>>,
    /// Sends newly appended entries that may stage an image to the prefetcher.
    pub(crate) staged: mpsc::Sender<Bytes>,
}

crate::prove_send_sync!(LogReplica { core, applier, work, staged });

impl Replica for LogReplica {
    type Response = Outcomes;

    fn applied(&self) -> Position {
        position(self.core.store.view().applied())
    }

    async fn apply(&self, entries: Vec<Committed>) -> Result<Vec<Self::Response>, Halt> {
        match self.applier.apply_in_place(&entries) {
            Some(ran) => ran,
            None => self.work(|done| Work::Entries(entries, done)).await,
        }
    }

    fn batch_entries_max(&self) -> usize {
        self.core.intake.shares.entries_per_answer()
    }

    fn appended(&self, index: u64, bytes: &Bytes) {
        if index == self.core.progress.applied() + 1
            && self.core.intake.shares.has_short_calls()
            && let Some(work) = self.work.load().as_ref()
        {
            // Sending only fails once the apply thread has exited, and the log stops with it.
            work.send(Work::Ahead(index, bytes.clone())).ok();
        }
        if cluster::may_stage(bytes) {
            // If the queue is full, the image is loaded only when apply needs it.
            self.staged.try_send(bytes.clone()).ok();
        }
    }

    /// A file offered to other nodes counts as the snapshot, so the log after it is kept.
    async fn snapshot(&self) -> Result<SnapshotFile, Halt> {
        let durable = position(&self.core.store.durable());
        let needed = self.core.cluster.links.outbox.needed_from();
        let needed = needed.filter(|needed| needed.index < durable.index);
        Ok(SnapshotFile { position: needed.unwrap_or(durable), path: None })
    }

    async fn snapshot_file(&self) -> Result<SnapshotFile, Error> {
        Ok(transfer::offer_state(&self.core).await?.as_file())
    }

    async fn install(&self, file: SnapshotFile) -> Result<(), Halt> {
        let received = file.path.clone();
        self.work(|done| Work::Install(file, done)).await?;
        // The new state is durable, so the file is no longer needed.
        if let Some(path) = received {
            transfer::discard(&path);
        }
        Ok(())
    }
}

impl LogReplica {
    /// Sends a request to the apply thread, and waits for the result.
    async fn work<T>(
        &self,
        what: impl FnOnce(oneshot::Sender<Result<T, Halt>>) -> Work,
    ) -> Result<T, Halt> {
        let (done, answer) = oneshot::channel();
        let stopped = || Halt(self.core.stop.reason().unwrap_or("apply has ended").to_owned());
        let work = self.work.load_full().ok_or_else(stopped)?;
        work.send(what(done)).map_err(|_| stopped())?;
        answer.await.map_err(|_| stopped())?
    }
}

pub(crate) fn position(applied: &Applied) -> Position {
    Position {
        index: applied.index,
        term: applied.term,
        node: applied.node,
        membership: applied.membership.to_vec(),
    }
}
