//! Backs up and restores the state, the log and the images.
//!
//! ```text
//!   Moment    a consistent view of a running realm's state and log
//!   records   the log's encoding in a backup
//!   rebuild   verifies a backup and rebuilds the realm directory from it
//! ```

mod rebuild;
mod records;

pub use rebuild::Rebuild;

use crate::{
    Realm, cluster::fetch_blob, flusher::HeldView, halt::internal, housekeeping::images_in_use,
};
use althing_log::{Id, Record};
use althing_protocol::{Error, Hash, Result};
use althing_state::{View, snapshot};
use records::{Start, Stored};
use std::{
    collections::BTreeSet,
    io::Write,
    time::{Duration, Instant},
};
use tokio::runtime::Handle;

/// Maximum entries and bytes per read.
const PAGE_ENTRIES: u64 = 4_096;
const PAGE_BYTES: usize = 4 << 20;
/// Timeout for the log's commit index to catch up with the state, which it can briefly lag.
const COMMIT_WAIT: Duration = Duration::from_secs(10);
const COMMIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// A point-in-time view of a running realm. Holding it pauses log truncation and chunk garbage collection. All methods
/// block.
pub struct Moment<'a> {
    realm: &'a Realm,
    runtime: Handle,
    held: HeldView<'a>,
}

impl Realm {
    /// Pins the current state for a backup. Blocks. `runtime` must be the realm's runtime.
    pub fn moment(&self, runtime: Handle) -> Moment<'_> {
        Moment { realm: self, runtime, held: self.core.flusher.hold_to_save(&self.core.store) }
    }
}

impl Moment<'_> {
    /// Returns the pinned state.
    pub fn view(&self) -> &View {
        &self.held.view
    }

    /// Writes the state as a snapshot without compression.
    ///
    /// # Errors
    /// When the disk or `out` fails.
    pub fn write_state(&self, out: impl Write) -> Result<()> {
        let written = snapshot::write_plain(self.view(), out);
        written.map(drop).map_err(|error| Error::unavailable(error.to_string()))
    }

    /// Writes the retained log entries up to the pinned state, each with its result and note.
    ///
    /// # Errors
    /// Fails on I/O errors, or with `unavailable` if the log is truncated concurrently.
    pub fn write_log(&self, mut out: impl Write) -> Result<()> {
        let store = &self.realm.core.store;
        let last = self.view().applied().index;
        let purged: Option<Id> = self.realm.log.purged()?;
        let mut checkpoints = Vec::new();
        for index in store.checkpoints().map_err(internal)? {
            checkpoints.extend(store.checkpoint_get(index).map_err(internal)?);
        }
        checkpoints.retain(|values| values.index <= last);
        if purged.is_some_and(|id| checkpoints.iter().all(|values| values.index != id.index)) {
            return Err(was_cut());
        }
        records::write(&mut out, &Start::new(self.realm.me(), purged, &checkpoints))?;
        let mut next = purged.map_or(0, |id| id.index + 1);
        while next <= last {
            for record in self.page(next, last)? {
                let result = self.view().result(next).map_err(internal)?;
                let note = self.view().note(next).map_err(internal)?;
                records::write(&mut out, &Stored::new(record, result, note))?;
                next += 1;
            }
        }
        Ok(())
    }

    /// Reads a non-empty page of entries starting at index `next`.
    fn page(&self, next: u64, last: u64) -> Result<Vec<Record>> {
        let log = &self.realm.log;
        let until = Instant::now() + COMMIT_WAIT;
        loop {
            let range = next..(last + 1).min(next + PAGE_ENTRIES);
            let page = self.runtime.block_on(log.records(range, PAGE_BYTES))?;
            if page.first().is_some_and(|first| first.id.index == next) {
                return Ok(page);
            }
            if log.first_kept()? > next || Instant::now() >= until {
                return Err(was_cut());
            }
            std::thread::sleep(COMMIT_POLL_INTERVAL);
        }
    }

    /// Returns the locally stored images and those in use by programs. Fetches missing ones from other members.
    pub fn images(&self) -> Result<(BTreeSet<Hash>, BTreeSet<Hash>)> {
        let core = &self.realm.core;
        let needed = images_in_use(&core.machine, self.view())?;
        for image in &needed {
            if let Err(error) = self.runtime.block_on(fetch_blob(core, image)) {
                tracing::warn!(%image, %error, "fetching an image for a backup failed");
            }
        }
        Ok((core.blobs.list()?.into_iter().map(|(image, _)| image).collect(), needed))
    }
}

fn was_cut() -> Error {
    Error::unavailable(
        "backup: this node's log was truncated while the backup was reading it; free some space if the disk is \
         nearly full, then back up again",
    )
}
