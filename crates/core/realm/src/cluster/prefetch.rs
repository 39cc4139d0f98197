//! Prefetches images. Staged images are fetched and compiled before their entry is applied. Rollback images are fetched
//! after installing a snapshot, which does not contain images.

use crate::{apply::batch_of, blocking_with, housekeeping::images_in_use, realm::Core};
use althing_log::Body;
use althing_operations::task::spawn_blocking;
use althing_protocol::{Hash, Result, SYS, decode, v1};
use bytes::Bytes;
use std::{sync::Arc, time::Duration};
use tokio::{sync::mpsc, time::sleep};

/// Capacity of the appended-entry queue. Entries that overflow it are not prefetched.
pub(crate) const APPENDED_MAX: usize = 256;
/// Maximum bytes per log read.
const PAGE_BYTES: usize = 1 << 20;
/// Retry interval for images that no node could provide.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);

/// Runs the prefetch tasks until aborted.
pub(crate) async fn run(core: Arc<Core>, appended: mpsc::Receiver<Bytes>) {
    tokio::join!(scan_log(&core, appended), fetch_images_in_use(&core));
}

/// Prepares the images that unapplied entries stage: first those already in the log, then newly appended ones.
async fn scan_log(core: &Arc<Core>, mut appended: mpsc::Receiver<Bytes>) {
    let next = core.progress.applied() + 1;
    if let Err(error) = scan_existing_entries(core, next).await {
        tracing::warn!(%error, "looking for staged images in the log failed");
    }
    while let Some(entry) = appended.recv().await {
        prepare(core, &entry).await;
    }
}

async fn scan_existing_entries(core: &Arc<Core>, mut at: u64) -> Result<()> {
    let log = core.cluster.log()?;
    let end = log.last()?.map_or(0, |last| last + 1);
    while at < end {
        let records = log.written(at..end, PAGE_BYTES).await?;
        let Some(last) = records.last() else { return Ok(()) };
        at = last.id.index + 1;
        for record in &records {
            if let Body::Command(bytes) = &record.body
                && may_stage(bytes)
            {
                prepare(core, bytes).await;
            }
        }
    }
    Ok(())
}

/// Begins to prepare the images that an entry stages.
async fn prepare(core: &Arc<Core>, entry: &[u8]) {
    for hash in staged(entry) {
        let core = Arc::clone(core);
        let prepare = move || {
            // Protect the blob from garbage collection: it is unreferenced until the entry is applied.
            core.blobs.touch(&hash)?;
            core.execution.images.prepare_from_anywhere(&hash)
        };
        // Failure is harmless: activating or calling the image retries.
        if let Ok(Err(error)) = spawn_blocking(prepare).await {
            tracing::warn!(%hash, %error, "preparing an image failed");
        }
    }
}

/// Cheaply checks the raw bytes for whether an entry might stage an image.
pub(crate) fn may_stage(entry: &[u8]) -> bool {
    memchr::memmem::find(entry, b"stage").is_some()
}

/// The images that an entry stages, whether or not it will be admitted.
fn staged(entry: &[u8]) -> Vec<Hash> {
    let Some(batch) = batch_of(entry) else { return Vec::new() };
    let is_stage = |i: &&v1::Instruction| i.program_id == SYS && i.method == "stage";
    let hash = |i: &v1::Instruction| {
        let stage: v1::Stage = decode("args of sys/stage", &i.args).ok()?;
        Hash::try_from(stage.image.as_slice()).ok()
    };
    batch.instructions.iter().filter(is_stage).filter_map(hash).collect()
}

/// Fetches missing program images at startup, and after each possible snapshot install or membership change.
async fn fetch_images_in_use(core: &Arc<Core>) {
    let mut changed = core.cluster.members_changed.subscribe();
    loop {
        let is_all_here = fetch_missing(core).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "looking for images that this node lacks failed");
            false
        });
        tokio::select! {
            told = changed.changed() => if told.is_err() { return },
            () = sleep(RETRY_INTERVAL), if !is_all_here => {}
        }
    }
}

/// Fetches missing program images and returns whether all are now present.
async fn fetch_missing(core: &Arc<Core>) -> Result<bool> {
    let look = |core: &Core| {
        let mut missing = images_in_use(&core.machine, &core.store.view())?;
        missing.retain(|hash| matches!(core.blobs.size(hash), Ok(None)));
        Ok(missing)
    };
    let mut is_all_here = true;
    for hash in blocking_with(core, look).await? {
        if let Err(error) = super::fetch_blob(core, &hash).await {
            tracing::debug!(%hash, %error, "a program's image is not on this node");
            is_all_here = false;
        }
    }
    Ok(is_all_here)
}

#[cfg(test)]
mod tests;
