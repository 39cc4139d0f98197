//! Truncates log entries that are already covered by the durable state.
//!
//! The log is only truncated after an entry whose chain hashes are stored, so that `althing log verify` can start
//! there. Checkpoints qualify but are far apart, so the hashes of some flushed states are stored too as the log grows.

use crate::{blocking_with, cluster::history, halt::internal, realm::Core, replica::RealmLog};
use althing_operations::task::spawn_blocking;
use althing_protocol::Result;
use std::sync::Arc;

/// Number of truncation points recorded while the log grows to its size limit.
const TRUNCATION_POINTS: u64 = 8;
/// Log size limit when disk space is short, in bytes.
const BYTES_KEEP_SHORT: u64 = 8 << 20;

/// Bounds on the log suffix to retain.
#[derive(Clone, Copy, Debug)]
struct Keep {
    /// This entry and all later ones are kept.
    entries_from: u64,
    /// First entry within the size limit, or 0 if the whole log fits.
    bytes_from: u64,
}

impl Keep {
    /// Picks the truncation point from `known`, the sorted indices with stored chain hashes. The size limit takes
    /// precedence over the minimum entry count.
    fn cut(&self, known: &[u64]) -> Option<u64> {
        let by_entries = known.iter().rfind(|index| **index < self.entries_from);
        let by_bytes = (self.bytes_from > 0)
            .then(|| known.iter().find(|index| **index + 1 >= self.bytes_from))
            .flatten();
        by_entries.max(by_bytes).copied()
    }
}

/// Truncates the log if it exceeds the configured limits.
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
        // The excess entries cannot be truncated until the state is flushed.
        core.flusher.request_flush();
    }
    let newest_part = log.first_within(bytes_keep / TRUNCATION_POINTS)?;
    let known = blocking_with(core, move |core| save_truncation_point(core, newest_part)).await?;
    let first = log.first_kept()?;
    let Some(cut) = keep.cut(&known).filter(|cut| *cut > first) else { return Ok(()) };
    // Ignore failures: on a full disk, freeing space matters more than the history summary.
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

/// Stores the state's chain hashes if the log starts right after it. This happens when the state was ahead of the log
/// at startup, and amounts to a truncation.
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

/// Stores the durable state's chain hashes if none are stored from index `newest_part` onwards. Returns the possible
/// truncation points.
fn save_truncation_point(core: &Core, newest_part: u64) -> Result<Vec<u64>> {
    let (durable, state_hash) = core.store.durable_values();
    let mut known = core.store.checkpoints().map_err(internal)?;
    let newest = known.last().copied().unwrap_or(0);
    if newest < newest_part && newest < durable.index {
        core.store.checkpoint_put(&durable.checkpoint(state_hash)).map_err(internal)?;
        known.push(durable.index);
    }
    // The log would clamp a later truncation to the offered snapshot's index, which has no stored chain hashes.
    let offered = core.cluster.links.outbox.needed_from().map_or(u64::MAX, |file| file.index);
    known.retain(|index| *index <= durable.index.min(offered));
    Ok(known)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{flush, put, realm};

    #[tokio::test(flavor = "multi_thread")]
    async fn log_is_not_truncated_past_an_offered_snapshot() {
        let dir = tempfile::tempdir().unwrap();
        let realm = realm(dir.path()).await;
        let core = &realm.core;
        let write_and_note = async || {
            put(&realm, "key", 3).await;
            flush(core).await;
            save_truncation_point(core, u64::MAX).unwrap()
        };
        let before = write_and_note().await;
        assert_eq!(before.len(), 1);
        let _offered = crate::transfer::offer_state(core).await.unwrap();
        assert_eq!(write_and_note().await, before);
        realm.shutdown().await.unwrap();
    }

    /// Chain hashes are stored for entries 10, 20 and 30.
    #[test]
    fn truncation_respects_the_entry_and_size_limits() {
        for (entries_from, bytes_from, cut) in [
            (0, 0, None),
            (10, 0, None),
            (11, 0, Some(10)),
            (25, 0, Some(20)),
            // The size limit overrides the minimum entry count.
            (0, 5, Some(10)),
            (0, 11, Some(10)),
            (0, 12, Some(20)),
            (25, 5, Some(20)),
            (11, 25, Some(30)),
            // No later state has been flushed yet.
            (11, 40, Some(10)),
        ] {
            let keep = Keep { entries_from, bytes_from };
            assert_eq!(keep.cut(&[10, 20, 30]), cut, "{keep:?}");
        }
    }
}
