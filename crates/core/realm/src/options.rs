//! The settings of a realm on this node. No setting may change an outcome.

use crate::{Identity, ShowExplanation};
use althing_protocol::{PublicKey, v1};
use althing_sandbox::{Backend, Reservation};
use std::{path::PathBuf, time::Duration};

/// Node-local configuration for a realm.
#[derive(Clone, Debug)]
pub struct Options {
    /// The realm's directory.
    pub dir: PathBuf,
    /// This node's identity among its peers. `None` disables peer networking.
    pub identity: Option<Identity>,
    /// Addresses of other members that override those in the state.
    pub meet: Vec<Elsewhere>,
    /// Maximum number of in-flight envelopes. Further ones fail with `exhausted`.
    pub queue_envelopes_max: usize,
    /// Maximum total size of in-flight envelopes, in bytes.
    pub queue_bytes_max: usize,
    /// Free space of the file system below which writes are refused, in bytes.
    pub disk_low_water_bytes: u64,
    /// How long a flush of the log waits for more records, in microseconds.
    pub log_flush_wait_us: u64,
    /// Number of log entries retained by compaction.
    pub log_entries_keep: u64,
    /// Maximum log size after compaction, in bytes. Overrides `log_entries_keep`. Every 4 MiB needs an open file.
    pub log_bytes_keep: u64,
    /// The size of the state's page cache, in bytes.
    pub state_cache_bytes: usize,
    /// Unflushed state becomes durable after this long, in milliseconds.
    pub state_flush_idle_ms: u64,
    /// Maximum lifetime of a view, in milliseconds. Open views prevent the file from shrinking.
    pub view_lifetime_ms: u64,
    /// Maximum concurrent guest instances. Must exceed
    /// [`RESERVED_INSTANCES`](althing_sandbox::limits::RESERVED_INSTANCES), which queries cannot use.
    pub guest_instances_max: u32,
    /// Execution backend for guest code.
    pub guest_backend: Backend,
    /// Whether instances are allocated from a preallocated pool.
    pub guest_pooling: bool,
    /// Address space reserved for each guest's memory.
    pub guest_reservation: Reservation,
    /// Timeout for guest queries, in milliseconds.
    pub query_deadline_ms: u64,
    /// How long a voter of higher priority must be healthy before it gets the leadership. This keeps a flapping node
    /// from taking the leadership each time.
    pub handover_after: Duration,
    /// Election timeout. Failover takes about 2.75 times this long.
    pub election_timeout: Duration,
    /// Whether a recovered node asks the former members if they still run. A drill must not.
    pub probes_former_members: bool,
    /// Key prefixes to retain, if this node is a light observer.
    pub light: Option<Vec<Vec<u8>>>,
    /// Renders the first diverging entry's trace as JSON for the divergence report. If `None`, the trace is omitted.
    pub explanation_json: Option<ShowExplanation<serde_json::Value>>,
}

impl Options {
    /// Returns the default options for the realm in `dir`.
    pub fn new(dir: impl Into<PathBuf>) -> Self {
        Self {
            dir: dir.into(),
            identity: None,
            meet: Vec::new(),
            queue_envelopes_max: 4_096,
            queue_bytes_max: 64 << 20,
            disk_low_water_bytes: 256 << 20,
            log_flush_wait_us: 50,
            log_entries_keep: 1_000_000,
            log_bytes_keep: 1 << 30,
            state_cache_bytes: 16 << 20,
            state_flush_idle_ms: 60_000,
            view_lifetime_ms: 10_000,
            guest_instances_max: 64,
            guest_backend: Backend::Native,
            guest_pooling: true,
            guest_reservation: Reservation::Auto,
            query_deadline_ms: 5_000,
            handover_after: Duration::from_secs(10),
            election_timeout: Duration::from_millis(250),
            probes_former_members: true,
            light: None,
            explanation_json: None,
        }
    }
}

/// The new address of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Elsewhere {
    /// The member's public key or id.
    pub member: String,
    /// The member's new `HOST:PORT`.
    pub address: String,
}

/// Parameters for a new realm's genesis.
#[derive(Clone, Debug)]
pub struct Founding {
    /// The realm's display name.
    pub name: String,
    /// The key that initially holds every grant.
    pub founder: PublicKey,
    /// Public key of the first node, which becomes voter 1.
    pub node: PublicKey,
    /// Additional initial grants.
    pub grants: Vec<v1::Grant>,
}
