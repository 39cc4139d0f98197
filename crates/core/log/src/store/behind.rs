//! Reconciles a log with a state that other nodes have committed.

use super::{Id, State, Storage};
use std::io;

/// Aligns a log with a state whose last applied entry is `at`.
///
/// A crash between installing a snapshot and purging can leave a log that lacks `at`. Its entries from that index on
/// will never commit, because all later leaders have `at`. Those between its last committed entry and the state may be
/// stale too. The engine would refuse to run with them, or treat them as committed. So they are removed, and the log
/// starts after the state.
pub(crate) fn resume_after(storage: &mut dyn Storage, at: Id) -> io::Result<()> {
    let State { committed, purged, .. } = storage.state();
    let found = storage.read(at.index..at.index + 1, 0)?.first().map(|record| record.id);
    if found.or(purged) == Some(at) {
        return Ok(());
    }
    let decided = committed.max(purged);
    if let Some(decided) = decided.filter(|decided| *decided >= at || decided.index >= at.index) {
        return Err(io::Error::other(if purged.is_some_and(|purged| purged.index > at.index) {
            format!("it begins after entry {}, the last one applied to the state", at.index)
        } else {
            format!(
                "it has committed entry {} of term {}, which contradicts the state at entry {} of term {}",
                decided.index, decided.term, at.index, at.term
            )
        }));
    }
    storage.truncate_after(decided)?;
    storage.purge(at)
}
