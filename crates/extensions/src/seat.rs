//! The things that supervisor, runner, guest and desk share of one extension, while this node leads.

use crate::{journal::Journal, record::Record};
use althing_plugins::{Level, Lines};
use std::{ops::RangeInclusive, sync::Arc};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

pub(crate) struct Seat {
    pub(crate) name: String,
    pub(crate) record: watch::Sender<Arc<Record>>,
    /// The entries of the log that may hold events. The log itself is the queue, so a slow guest costs no memory.
    pub(crate) unread: watch::Sender<Option<RangeInclusive<u64>>>,
    pub(crate) lines: Arc<Lines>,
    pub(crate) journal: Journal,
    /// Cancelled when the extension is removed, or this node stops leading.
    pub(crate) ended: CancellationToken,
}

impl Seat {
    /// The supervisor tells the seat of the entries after `position`.
    pub(crate) fn new(
        name: String,
        record: Record,
        position: u64,
        ended: CancellationToken,
    ) -> Arc<Self> {
        Arc::new(Self {
            name,
            record: watch::Sender::new(Arc::new(record)),
            unread: watch::Sender::new(Some(0..=position)),
            lines: Arc::default(),
            journal: Journal::default(),
            ended,
        })
    }

    pub(crate) fn record(&self) -> Arc<Record> {
        Arc::clone(&self.record.borrow())
    }

    /// Says that these entries may hold events. They come after all entries that were told before.
    pub(crate) fn tell(&self, entries: &RangeInclusive<u64>) {
        self.unread.send_modify(|unread| {
            *unread = Some(*unread.as_ref().unwrap_or(entries).start()..=*entries.end())
        });
    }

    /// Adds a line of the host to the extension's log.
    pub(crate) fn note(&self, level: Level, text: &str) {
        self.lines.add(level, &format!("[host] {text}"));
    }
}
