//! Backs up and restores the state, the log and the images.
//!
//! ```text
//!   Moment    one state of a running realm, and the log that leads to it
//!   records   the bytes of the log in a backup
//!   rebuild   builds a realm's folder from these bytes, and verifies them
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

/// The most entries and bytes per read.
const PAGE_ENTRIES: u64 = 4_096;
const PAGE_BYTES: usize = 4 << 20;
/// The log may report an entry as committed a little after the state shows the entry.
const COMMIT_WAIT: Duration = Duration::from_secs(10);
const COMMIT_POLL_INTERVAL: Duration = Duration::from_millis(10);

/// One state of a running realm. While it is held, the log is not truncated and chunk collection waits. All functions
/// block.
pub struct Moment<'a> {
    realm: &'a Realm,
    runtime: Handle,
    held: HeldView<'a>,
}

impl Realm {
    /// Holds the current state. Blocks. `runtime` is the one that runs the realm.
    pub fn moment(&self, runtime: Handle) -> Moment<'_> {
        Moment { realm: self, runtime, held: self.core.flusher.hold_to_save(&self.core.store) }
    }
}

impl Moment<'_> {
    /// The state.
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

    /// Writes the kept entries up to the state's entry, each with its result and its note.
    ///
    /// # Errors
    /// When the disk or `out` fails; `unavailable` when the log is cut meanwhile.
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

    /// At least one entry from `next` on.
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

    /// The images on this node, and the images that programs need. Asks the other members for missing ones.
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
