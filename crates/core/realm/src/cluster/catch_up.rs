//! Reports a node's progress in catching up with the leader.

use crate::Realm;
use std::time::Duration;
use tokio::time::timeout;

/// Timeout for the leader's read index.
const LEADER_WAIT: Duration = Duration::from_secs(1);
/// Timeout for applying up to the leader's read index. Under load, a node always lags slightly.
const CATCH_UP_WAIT: Duration = Duration::from_millis(200);

/// This node's progress in catching up.
#[derive(Clone, Debug)]
pub struct CatchUp {
    /// Last locally applied index.
    pub applied: u64,
    /// The leader's commit index, or `None` if the leader was unreachable.
    pub decided: Option<u64>,
    /// Received and total bytes of a snapshot in transfer.
    pub snapshot: Option<(u64, u64)>,
    /// Whether this node is in the Raft membership.
    pub is_in_log: bool,
}

impl CatchUp {
    /// Returns whether the node is a Raft member and has applied all committed entries.
    pub fn is_done(&self) -> bool {
        self.is_in_log && self.decided.is_some_and(|decided| self.applied >= decided)
    }
}

impl Realm {
    /// Compares this node's progress with the leader's.
    pub async fn catch_up(&self) -> CatchUp {
        let core = &self.core;
        let decided =
            timeout(LEADER_WAIT, core.cluster.read_index()).await.ok().and_then(Result::ok);
        let mut applied = core.progress.watch();
        if let Some(decided) = decided {
            // On timeout, the result simply has `applied` below `decided`.
            let _ = timeout(CATCH_UP_WAIT, applied.wait_for(|now| *now >= decided)).await;
        }
        let applied = *applied.borrow();
        let snapshot = *core.cluster.received.borrow();
        let is_in_log = self.standing().is_ok_and(|it| it.members.all().contains(&self.me()));
        CatchUp { applied, decided, snapshot, is_in_log }
    }
}
