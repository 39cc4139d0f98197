//! Periodic maintenance that bounds disk usage and log size.

use crate::{
    Opening, bases::Bases, blocking, blocking_with, compaction::compact, halt::internal,
    realm::Core, replica::RealmLog, transfer, upgrade,
};
use althing_blobs::Blobs;
use althing_machine::Machine;
use althing_protocol::{Error, Hash, Result};
use althing_state::View;
use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

/// How often to check the disk and the length of the log.
const TICK: Duration = Duration::from_secs(1);
/// How often to scan for unused files: blobs, and partial or expired snapshots.
const FILES_TICK: Duration = Duration::from_secs(3_600);
/// Age at which unreferenced blobs are deleted, leaving the uploader time to stage them. Staging resets the age.
const BLOB_AGE: Duration = Duration::from_secs(7 * 24 * 3_600);

/// Runs periodic maintenance until aborted.
pub(crate) async fn run(core: Arc<Core>, log: RealmLog) {
    // Side by side, so that a long snapshot does not hide a filling disk.
    tokio::join!(watch_disk(&core), tidy(Arc::clone(&core), log));
}

async fn watch_disk(core: &Core) {
    loop {
        core.disk.refresh();
        core.pause(TICK).await;
    }
}

async fn tidy(core: Arc<Core>, log: RealmLog) {
    if let Err(error) = crate::compaction::note_new_beginning(&core, &log).await {
        tracing::warn!(%error, "`althing log verify` cannot run until the log is compacted again");
    }
    let bases = blocking_with(&core, |core| Ok(Bases::open(&core.options.dir))).await;
    let Ok(mut bases) = bases else { return };
    let mut files_looked_at = Instant::now();
    loop {
        if files_looked_at.elapsed() >= FILES_TICK {
            files_looked_at = Instant::now();
            let first_kept = log.first_kept();
            let removed = async { remove_files(Arc::clone(&core), first_kept?).await };
            if let Err(error) = removed.await {
                tracing::warn!(%error, "removing unused files failed");
            }
            if let Err(error) = blocking_with(&core, upgrade::expire_snapshots).await {
                tracing::warn!(%error, "removing an expired snapshot failed");
            }
        }
        if let Err(error) = bases.tend(&core, &log).await {
            tracing::warn!(%error, "keeping a snapshot for `althing explain` failed");
        }
        if let Err(error) = compact(&core, &log).await {
            tracing::warn!(%error, "compaction");
        }
        core.pause(TICK).await;
    }
}

impl Opening {
    /// Returns the blob store. Its users must call [`Blobs::add_owner`] before [`Opening::finish`], which starts
    /// garbage collection.
    pub fn blobs(&self) -> &Arc<Blobs> {
        &self.core.blobs
    }
}

/// Deletes abandoned partial snapshots and old unreferenced blobs. `first_kept` is the log's first index.
async fn remove_files(core: Arc<Core>, first_kept: u64) -> Result<()> {
    let remove = move || {
        let discarded = match core.cluster.receiving.try_lock() {
            Ok(_nobody_sends) => transfer::discard_old(&core.options.dir),
            Err(_) => Ok(()),
        };
        let view = core.store.view();
        let in_use = images_in_use(&core.machine, &view)?;
        core.execution.images.kept.update(view.applied().index, &in_use, first_kept);
        core.execution.images.kept.save(&core.store).map_err(internal)?;
        for hash in core.blobs.remove_unheld(BLOB_AGE).map_err(Error::from)? {
            tracing::info!(%hash, "removed a blob that is no longer in use");
        }
        discarded
    };
    blocking(remove).await
}

/// Returns the active, staged and rollback images of all programs in `view`.
pub(crate) fn images_in_use(machine: &Machine, view: &View) -> Result<BTreeSet<Hash>> {
    let images = machine.images_in_use(view).map_err(internal)?;
    images.iter().map(|image| Hash::try_from(image.as_slice())).collect()
}

#[cfg(test)]
mod tests;
