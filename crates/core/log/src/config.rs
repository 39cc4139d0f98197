//! Log configuration.

use althing_protocol::Error;
use openraft::{SnapshotPolicy, StepDownPolicy};
use std::num::NonZeroU64;
use std::path::PathBuf;
use std::sync::Arc;

/// The largest raft id of a node. An entry's id on disk has 20 bits for the node.
pub const NODE_MAX: u64 = (1 << 20) - 1;

pub(crate) const APPEND_ENTRIES_MAX: u64 = 1_024;

/// Options of a log. `LogConfig::new` has defaults for all but `dir` and `node`.
#[derive(Clone, Debug)]
pub struct LogConfig {
    /// The directory for the log's exclusive use.
    pub dir: PathBuf,
    /// Raft id of this node: assigned by the realm, never reused, at most [`NODE_MAX`]. Stored in the directory.
    pub node: u64,
    /// If several appends shared the last flush, the next flush waits this long for more, in microseconds. A
    /// lone writer never waits.
    pub flush_wait_us: u64,
    /// A segment is closed when it has grown past this many bytes.
    pub segment_bytes_max: usize,
    /// The segment index is saved whenever the log has grown by this many bytes, and opening the log reads only the
    /// segments written since. With `None`, opening checks every record.
    pub index_interval_bytes: Option<NonZeroU64>,
    /// Size of the in-memory cache of recent entries, in bytes. Older entries are read from disk.
    pub cache_bytes_max: usize,
    /// The interval of a leader's heartbeats, in milliseconds. The next is sent only after the answer.
    pub heartbeat_ms: u64,
    /// The election timeout, in milliseconds. Must exceed two heartbeats. The leader's lease lasts 1.5 timeouts. After
    /// a full lease without contact, a voter campaigns within another 1 to 1.5 timeouts, so failover takes about 2.75
    /// timeouts. A candidate that sees a longer log than its own waits up to 3 more.
    pub election_ms: u64,
    /// How long opening the log waits for leadership if this node is the only voter, in milliseconds. Replay has no
    /// time limit.
    pub leader_wait_ms: u64,
    /// How long a proposal waits to be committed and applied, in milliseconds. A proposal that times out may still take
    /// effect.
    pub decide_wait_ms: u64,
    /// Followers get a snapshot in place of the entries up to this index. This node can still read those entries.
    pub withheld_upto: Option<u64>,
    /// Whether this node stands for election from the start. If not, even a sole voter adds nothing to its log.
    pub campaigns: bool,
}

impl LogConfig {
    /// Creates a default configuration for `dir` and `node`.
    pub fn new(dir: impl Into<PathBuf>, node: u64) -> Self {
        Self {
            dir: dir.into(),
            node,
            flush_wait_us: 50,
            segment_bytes_max: 4 << 20,
            index_interval_bytes: NonZeroU64::new(64 << 20),
            cache_bytes_max: 2 << 20,
            heartbeat_ms: 100,
            election_ms: 250,
            leader_wait_ms: 10_000,
            decide_wait_ms: 30_000,
            withheld_upto: None,
            campaigns: true,
        }
    }

    /// The longest election timeout, which is also the lease.
    pub(crate) fn election_max_ms(&self) -> u64 {
        self.election_ms.saturating_mul(3) / 2
    }

    /// Checks the options, and builds the engine's configuration. The engine never snapshots or purges by itself. The
    /// realm decides on compaction, because only the realm knows how much of the state is durable.
    pub(crate) fn engine(&self) -> Result<Arc<openraft::Config>, Error> {
        if self.node > NODE_MAX {
            return Err(Error::invalid(format!(
                "node {}: the largest raft id is {NODE_MAX}",
                self.node
            )));
        }
        openraft::Config {
            cluster_name: "althing".into(),
            heartbeat_interval: self.heartbeat_ms,
            election_timeout_min: self.election_ms,
            election_timeout_max: self.election_max_ms(),
            enable_elect: self.campaigns,
            // Pre-vote stops a rejoining node from deposing the leader with a higher term.
            enable_pre_vote: Some(true),
            // A restarted leader must be elected again. Its saved commit index, and so its state, may lack writes that
            // it had acknowledged.
            enable_leader_restore: Some(false),
            // The store also bounds an append in bytes: see `limited_get_log_entries`.
            max_payload_entries: APPEND_ENTRIES_MAX,
            // Backoff between attempts to contact an unreachable node.
            backoff: Some("50ms 100ms 200ms ...1s".into()),
            // Delay a removed leader's step-down so that it can replicate its own removal.
            removed_leader_step_down: StepDownPolicy::After(self.election_ms),
            snapshot_policy: SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: u64::MAX,
            purge_batch_size: 4_096,
            ..Default::default()
        }
        .validate()
        .map(Arc::new)
        .map_err(|error| {
            Error::invalid(format!("log timing: {error}; correct heartbeat_ms or election_ms"))
        })
    }
}
