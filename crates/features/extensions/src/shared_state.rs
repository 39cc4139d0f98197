//! Per-extension state that the supervisor, runner, guest and peer service share on each member.

use crate::{
    http::served::Loaded,
    journal::Journal,
    letter::Interests,
    queue::{Listening, Queue},
    record::Record,
};
use althing_context::lease::Lease;
use althing_plugins::{Level, Lines};
use parking_lot::Mutex;
use std::sync::{Arc, Weak};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

#[derive(Default)]
pub(crate) struct SharedState {
    pub(crate) name: String,
    pub(crate) record: watch::Sender<Arc<Record>>,
    pub(crate) listening: watch::Sender<Listening>,
    /// The event queue, while this node runs the extension.
    pub(crate) queue: Mutex<Weak<Queue>>,
    /// The lease, while this node runs the single instance.
    pub(crate) lease: Mutex<Weak<Lease>>,
    /// Held while loading code, to avoid compiling it twice concurrently during failover.
    pub(crate) loading: tokio::sync::Mutex<()>,
    /// The version that answers requests, if the extension is an app.
    pub(crate) loaded: watch::Sender<Option<Loaded>>,
    pub(crate) lines: Arc<Lines>,
    pub(crate) journal: Journal,
    /// Cancelled when the extension is removed, or this node stops.
    pub(crate) ended: CancellationToken,
}

impl SharedState {
    pub(crate) fn new(name: String, record: Record, ended: CancellationToken) -> Arc<Self> {
        let shared_state = Self { name, ended, ..Self::default() };
        shared_state.set_record(record);
        Arc::new(shared_state)
    }

    pub(crate) fn record(&self) -> Arc<Record> {
        Arc::clone(&self.record.borrow())
    }

    /// Publishes an updated record and its event filter.
    pub(crate) fn set_record(&self, record: Record) {
        let interests = record.running().map(|version| Interests::of(&version.manifest));
        self.listening.send_replace(interests.map(Arc::new));
        self.record.send_replace(Arc::new(record));
    }

    /// Returns once `run` is no longer the current one.
    pub(crate) async fn replaced(&self, run: u64) {
        drop(self.record.subscribe().wait_for(|now| now.run != run).await);
    }

    pub(crate) fn has_lease(&self) -> bool {
        self.lease.lock().upgrade().is_some_and(|lease| lease.is_fresh())
    }

    /// Appends a host message to the extension's log.
    pub(crate) fn note(&self, level: Level, text: &str) {
        self.lines.add(level, &format!("[host] {text}"));
    }
}
