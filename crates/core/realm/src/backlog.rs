//! Detects a stalled log or apply thread, for a watchdog.

use crate::Realm;
use althing_protocol::Result;

impl Realm {
    /// The last applied entry, if later entries are due and the node knows no reason to wait. A result that
    /// stays the same for long means that the log or apply hangs.
    ///
    /// A node that lacks a leader, an image or disk space has a known reason to wait. A restart would not help it.
    pub fn backlog_behind(&self) -> Result<Option<u64>> {
        let status = self.status()?;
        let log = self.log.metrics();
        // A leader is also responsible for the commit, so its last entry counts.
        let due = if log.leads { log.last } else { log.committed };
        // The installation of a large snapshot takes long, and moves no index until it is done.
        let installs = || self.core.cluster.receiving.try_lock().is_err();
        let is_due = due > log.applied && status.waits_for.is_none() && !installs();
        Ok(is_due.then_some(status.index))
    }
}
