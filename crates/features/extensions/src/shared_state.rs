//! The things that supervisor, runner, guest and peer service share of one extension. Each member has a shared state for each one.

use crate::{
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

pub(crate) struct SharedState {
    pub(crate) name: String,
    pub(crate) record: watch::Sender<Arc<Record>>,
    pub(crate) listening: watch::Sender<Listening>,
    /// Lives while this node runs the extension.
    pub(crate) queue: Mutex<Weak<Queue>>,
    /// Lives while this node runs the single instance.
    pub(crate) lease: Mutex<Weak<Lease>>,
    /// Held while the code loads, so that a node which takes over does not compile the same code twice at once.
    pub(crate) loading: tokio::sync::Mutex<()>,
    pub(crate) lines: Arc<Lines>,
    pub(crate) journal: Journal,
    /// Cancelled when the extension is removed, or this node stops.
    pub(crate) ended: CancellationToken,
}

fn listening(record: &Record) -> Listening {
    record.running().map(|version| Arc::new(Interests::of(&version.manifest)))
}

impl SharedState {
    pub(crate) fn new(name: String, record: Record, ended: CancellationToken) -> Arc<Self> {
        Arc::new(Self {
            name,
            listening: watch::Sender::new(listening(&record)),
            record: watch::Sender::new(Arc::new(record)),
            queue: Mutex::default(),
            lease: Mutex::default(),
            loading: tokio::sync::Mutex::default(),
            lines: Arc::default(),
            journal: Journal::default(),
            ended,
        })
    }

    pub(crate) fn record(&self) -> Arc<Record> {
        Arc::clone(&self.record.borrow())
    }

    /// The record has changed.
    pub(crate) fn tell(&self, record: Record) {
        self.listening.send_replace(listening(&record));
        self.record.send_replace(Arc::new(record));
    }

    pub(crate) fn has_lease(&self) -> bool {
        self.lease.lock().upgrade().is_some_and(|lease| lease.is_fresh())
    }

    /// Adds a line of the host to the extension's log.
    pub(crate) fn note(&self, level: Level, text: &str) {
        self.lines.add(level, &format!("[host] {text}"));
    }
}
