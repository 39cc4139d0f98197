//! Cuts off the entries of the log that the state on disk already covers.
//!
//! The log is cut right after an entry whose hash chains this node keeps, so that `althing log verify` can start there.
//! Checkpoints are such entries. They are far apart, so a node whose log grows also keeps the chains of some flushed
//! states.

use crate::{blocking_with, cluster::history, halt::internal, realm::Core, replica::RealmLog};
use althing_operations::task::spawn_blocking;
use althing_protocol::Result;
use std::sync::Arc;

/// The number of states whose chains are noted while the log grows to its limit.
const NOTES: u64 = 8;
/// Length of the log when the disk runs short, in bytes.
const BYTES_KEEP_SHORT: u64 = 8 << 20;

/// The part of the log that is to stay.
#[derive(Clone, Copy, Debug)]
struct Keep {
    /// This entry and all later ones are kept.
    entries_from: u64,
    /// The first entry within the limit of bytes. 0 if the whole log fits.
    bytes_from: u64,
}

impl Keep {
    /// Chooses the entry to cut after from `known`, the sorted entries whose chains are kept. The cut leaves enough
    /// entries and not too many bytes. If these conflict, the byte limit wins.
    fn cut(&self, known: &[u64]) -> Option<u64> {
        let by_entries = known.iter().rfind(|index| **index < self.entries_from);
        let by_bytes = (self.bytes_from > 0)
            .then(|| known.iter().find(|index| **index + 1 >= self.bytes_from))
            .flatten();
        by_entries.max(by_bytes).copied()
    }
}

/// Cuts the log if it exceeds the configured limits.
pub(crate) async fn compact(core: &Arc<Core>, log: &RealmLog) -> Result<()> {
    // A backup is reading the log. If disk space is short, compaction takes priority and the backup fails.
    if core.flusher.is_saving() && !core.disk.is_short() {
        return Ok(());
    }
    let options = &core.options;
    let bytes_keep = match core.disk.is_short() {
        true => options.log_bytes_keep.min(BYTES_KEEP_SHORT),
        false => options.log_bytes_keep,
    };
    let next = log.last()?.map_or(0, |last| last + 1);
    let keep = Keep {
        entries_from: next.saturating_sub(options.log_entries_keep),
        bytes_from: log.first_within(bytes_keep)?,
    };
    if keep.bytes_from > core.store.durable().index + 1 {
        // The entries over the limit are not yet in the state on disk.
        core.flusher.request_flush();
    }
    let newest_part = log.first_within(bytes_keep / NOTES)?;
    let known = blocking_with(core, move |core| note_state(core, newest_part)).await?;
    let first = log.first_kept()?;
    let Some(cut) = keep.cut(&known).filter(|cut| *cut > first) else { return Ok(()) };
    // On a full disk, freeing space matters more than the summary.
    if let Err(error) = history::note_cut(core, log, first..=cut).await {
        tracing::warn!(%error, "summarising the oldest entries failed");
    }
    let first_kept = log.compact(cut).await?;
    if first_kept == first {
        return Ok(());
    }
    core.store.prune_results(first_kept);
    let cut = first_kept.saturating_sub(1);
    blocking_with(core, move |core| core.store.checkpoints_prune(cut).map_err(internal)).await?;
    tracing::info!(first_kept, "the log was compacted");
    Ok(())
}

/// If the state was ahead of the log at startup, the log restarts after the state's entry. That is a cut too, so this
/// node keeps the chains of that entry.
pub(crate) async fn note_new_beginning(core: &Arc<Core>, log: &RealmLog) -> Result<()> {
    let (durable, state_hash) = core.store.durable_values();
    if log.first_kept()? != durable.index + 1 {
        return Ok(());
    }
    let store = core.store.clone();
    let note = move || match store.checkpoint_get(durable.index)? {
        Some(_) => Ok(()),
        None => store.checkpoint_put(&durable.checkpoint(state_hash)),
    };
    spawn_blocking(note).await.map_err(internal)?.map_err(internal)
}

/// Saves the chains of the durable state, if the newest saved chains are from before entry `newest_part`. Returns all
/// entries that have saved chains and are covered by the durable state.
fn note_state(core: &Core, newest_part: u64) -> Result<Vec<u64>> {
    let (durable, state_hash) = core.store.durable_values();
    let mut known = core.store.checkpoints().map_err(internal)?;
    let newest = known.last().copied().unwrap_or(0);
    if newest < newest_part && newest < durable.index {
        core.store.checkpoint_put(&durable.checkpoint(state_hash)).map_err(internal)?;
        known.push(durable.index);
    }
    // The log would move a later cut back to the snapshot that is offered, and no chains are kept there.
    let offered = core.cluster.links.outbox.needed_from().map_or(u64::MAX, |file| file.index);
    known.retain(|index| *index <= durable.index.min(offered));
    Ok(known)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{flush, put, realm};

    #[tokio::test(flavor = "multi_thread")]
    async fn the_log_is_not_cut_past_an_offered_snapshot() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        let core = &realm.core;
        let write_and_note = async || {
            put(&realm, "key", 3).await;
            flush(core).await;
            note_state(core, u64::MAX).unwrap()
        };
        let before = write_and_note().await;
        assert_eq!(before.len(), 1);
        let _offered = crate::transfer::offer_state(core).await.unwrap();
        assert_eq!(write_and_note().await, before);
        realm.shutdown().await.unwrap();
    }

    /// Chains are known of the entries 10, 20 and 30.
    #[test]
    fn the_cut_leaves_enough_entries_and_not_too_many_bytes() {
        for (entries_from, bytes_from, cut) in [
            (0, 0, None),
            (10, 0, None),
            (11, 0, Some(10)),
            (25, 0, Some(20)),
            // The limit of bytes wins, though fewer entries stay than wanted.
            (0, 5, Some(10)),
            (0, 11, Some(10)),
            (0, 12, Some(20)),
            (25, 5, Some(20)),
            (11, 25, Some(30)),
            // The state of a later entry is not on disk yet.
            (11, 40, Some(10)),
        ] {
            let keep = Keep { entries_from, bytes_from };
            assert_eq!(keep.cut(&[10, 20, 30]), cut, "{keep:?}");
        }
    }
}
