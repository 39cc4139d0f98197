//! Detects a stalled log or apply thread, for a watchdog.

use crate::Realm;
use althing_protocol::Result;

impl Realm {
    /// Returns the last applied index if entries are pending with no known cause. If the value does not change for a
    /// long time, the log or the apply thread is stuck.
    ///
    /// Known causes are a missing leader, a missing image and low disk space. A restart would not fix those.
    pub fn backlog_behind(&self) -> Result<Option<u64>> {
        let status = self.status()?;
        let log = self.log.metrics();
        // A leader is also responsible for committing, so include its uncommitted entries.
        let due = if log.leads { log.last } else { log.committed };
        // Installing a large snapshot is slow, and the applied index only advances at the end.
        let installs = || self.core.cluster.receiving.try_lock().is_err();
        let is_due = due > log.applied && status.waits_for.is_none() && !installs();
        Ok(is_due.then_some(status.index))
    }
}
