//! The metrics of a log, for operators.

use crate::store::FlushStats;

/// The metrics of a log at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metrics {
    /// Current term.
    pub term: u64,
    /// The leader, when one is known.
    pub leader: Option<u64>,
    /// Whether this node is the leader.
    pub leads: bool,
    /// The last entry written.
    pub last: Option<u64>,
    /// The last entry known to be committed.
    pub committed: Option<u64>,
    /// The last entry applied.
    pub applied: Option<u64>,
    /// The first unpurged entry, if any.
    pub first_kept: Option<u64>,
    /// The last entry that was durable in the state at the latest compaction.
    pub snapshot: Option<u64>,
    /// Flush statistics.
    pub flush: FlushStats,
    /// The fatal error that stopped the log, if any.
    pub fault: Option<String>,
}
