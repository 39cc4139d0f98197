//! Tracks how far this node has applied the log.

use crate::halt::internal;
use althing_protocol::{Error, Result, v1};
use std::{
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};
use tokio::{sync::watch, time::timeout};

/// How long a read waits for this node to have applied an index.
const AT_LEAST_WAIT: Duration = Duration::from_secs(30);
/// Maximum number of entries replayed before they are published to readers.
const REPLAY_HIDDEN_MAX: u64 = 4_096;

/// Tracks the applied index visible to readers, and where the startup replay ends.
#[derive(Default)]
pub(crate) struct ApplyProgress {
    applied: watch::Sender<u64>,
    /// Last index of the startup replay, whose entries have no individual waiters. Covers all entries while the log is
    /// opening.
    replayed_to: AtomicU64,
    /// The newest checkpoint that this node has computed since it started.
    checkpoint: watch::Sender<Option<u64>>,
    instructions: AtomicU64,
    failures: AtomicU64,
    fuel: AtomicU64,
}

impl ApplyProgress {
    pub(crate) fn new(applied: u64) -> Self {
        let applied = watch::Sender::new(applied);
        let replayed_to = AtomicU64::new(u64::MAX);
        Self { applied, replayed_to, ..Self::default() }
    }

    pub(crate) fn applied(&self) -> u64 {
        *self.applied.borrow()
    }

    pub(crate) fn watch(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    /// Notifies readers that entry `index` is applied. It must already be visible in the store's views.
    pub(crate) fn publish(&self, index: u64) {
        self.applied.send_replace(index);
    }

    pub(crate) async fn reach(&self, index: u64) -> Result<()> {
        let mut applied = self.applied.subscribe();
        match timeout(AT_LEAST_WAIT, applied.wait_for(|now| *now >= index)).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(internal(error)),
            Err(_) => Err(Error::unavailable(format!(
                "entry {index}: this node has not applied it within {} s, only up to entry {}; try another node, \
                 or read with the freshness `local`",
                AT_LEAST_WAIT.as_secs(),
                self.applied()
            ))),
        }
    }

    pub(crate) fn replay_ends_at(&self, index: u64) {
        self.replayed_to.store(index, Ordering::Release);
    }

    /// Returns whether publishing entries up to `newest` can be deferred because a replay is in progress.
    pub(crate) fn may_hide(&self, newest: u64) -> bool {
        newest < self.replayed_to.load(Ordering::Acquire)
            && newest.saturating_sub(self.applied()) < REPLAY_HIDDEN_MAX
    }

    /// Notifies the signing task of a new local checkpoint. Skipped during replay, when that task is not running and
    /// the checkpoint is already in the log.
    pub(crate) fn checkpoint_found(&self, index: u64) {
        if index > self.replayed_to.load(Ordering::Acquire) {
            self.checkpoint.send_replace(Some(index));
        }
    }

    pub(crate) fn watch_checkpoint(&self) -> watch::Receiver<Option<u64>> {
        self.checkpoint.subscribe()
    }

    pub(crate) fn count(&self, outcomes: &[v1::Outcome]) {
        let failed = |o: &&v1::Outcome| matches!(o.result, Some(v1::outcome::Result::Failure(_)));
        self.instructions.fetch_add(outcomes.len() as u64, Ordering::Relaxed);
        let failures = outcomes.iter().filter(failed).count() as u64;
        self.failures.fetch_add(failures, Ordering::Relaxed);
        self.fuel.fetch_add(outcomes.iter().map(|o| o.fuel).sum(), Ordering::Relaxed);
    }

    /// Returns the instruction, failure and fuel totals since startup.
    pub(crate) fn counts(&self) -> [u64; 3] {
        [&self.instructions, &self.failures, &self.fuel].map(|it| it.load(Ordering::Relaxed))
    }
}
