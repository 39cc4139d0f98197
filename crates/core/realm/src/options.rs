//! The settings of a realm on this node. No setting may change an outcome.

use crate::{Identity, ShowExplanation};
use althing_protocol::{PublicKey, v1};
use althing_sandbox::{Backend, Reservation};
use std::{path::PathBuf, time::Duration};

/// How a node runs a realm.
#[derive(Clone, Debug)]
pub struct Options {
    /// The realm's directory.
    pub dir: PathBuf,
    /// This node's identity among its peers. `None` for a node that connects to no other.
    pub identity: Option<Identity>,
    /// Addresses of other members that override those in the state.
    pub meet: Vec<Elsewhere>,
    /// The most envelopes between the intake and their outcome. Further ones fail with `exhausted`.
    pub queue_envelopes_max: usize,
    /// The limit on their total size, in bytes.
    pub queue_bytes_max: usize,
    /// Free space of the file system below which writes are refused, in bytes.
    pub disk_low_water_bytes: u64,
    /// How long a flush of the log waits for more records, in microseconds.
    pub log_flush_wait_us: u64,
    /// Entries that compaction leaves in the log.
    pub log_entries_keep: u64,
    /// Bytes that compaction leaves in the log at most, even where that is fewer entries. Each 4 MiB
    /// cost an open file.
    pub log_bytes_keep: u64,
    /// The size of the state's page cache, in bytes.
    pub state_cache_bytes: usize,
    /// Unflushed state becomes durable after this long, in milliseconds.
    pub state_flush_idle_ms: u64,
    /// A reader may hold one view for this long, in milliseconds: it keeps the file from shrinking.
    pub view_lifetime_ms: u64,
    /// The most concurrent guest instances. Must exceed the number that queries never take
    /// ([`RESERVED_INSTANCES`](althing_sandbox::limits::RESERVED_INSTANCES)).
    pub guest_instances_max: u32,
    /// The backend that runs the code of guests.
    pub guest_backend: Backend,
    /// Whether instances live in slots that are reserved once.
    pub guest_pooling: bool,
    /// How much address space the memory of a guest has.
    pub guest_reservation: Reservation,
    /// A query of a guest may take this long, in milliseconds.
    pub query_deadline_ms: u64,
    /// How long a voter of higher priority must be healthy before it gets the leadership. This keeps a flapping node
    /// from taking the leadership each time.
    pub handover_after: Duration,
    /// The election timeout. A lost leader has a successor after about 2.75 times this long.
    pub election_timeout: Duration,
    /// For an observer that runs no entry: the keys that it keeps, by their prefixes.
    pub light: Option<Vec<Vec<u8>>>,
    /// Makes the JSON that explains the first differing entry in the report of a divergence. Without it, the report
    /// has no explanation.
    pub explanation_json: Option<ShowExplanation<serde_json::Value>>,
}

impl Options {
    /// The defaults for a directory.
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
            light: None,
            explanation_json: None,
        }
    }
}

/// The new address of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Elsewhere {
    /// Its key or its number.
    pub member: String,
    /// `HOST:PORT` at which it is reached.
    pub address: String,
}

/// The inputs of a realm's genesis.
#[derive(Clone, Debug)]
pub struct Founding {
    /// The realm's display name.
    pub name: String,
    /// Holds every grant.
    pub founder: PublicKey,
    /// The first node's own key: it is member 1, a voter.
    pub node: PublicKey,
    /// Further grants that exist from the start.
    pub grants: Vec<v1::Grant>,
}
