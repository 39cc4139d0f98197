//! The replicated log of a realm. openraft orders the entries, segment files store them, a [`Transport`] carries them
//! to the other nodes, and a [`Replica`] applies them.
//!
//! A single voter is a cluster of one, and uses the same code. Proposals are opaque bytes here.
//!
//! ```text
//!  propose ──> openraft ──> Storage (segments, checksums, one fdatasync per merged batch)
//!                 │  ╲
//!                 │   ╲──> Transport ──> handle_exchange of each follower ──> its Storage
//!                 │  committed: durable on a quorum
//!                 └──────> Replica::apply ──> response ──> propose returns
//! ```
//!
//! # Between nodes
//! Votes and heartbeats are single RPCs. Entries use an exchange: a pipeline of appends, bounded in count and size,
//! with responses in order. A follower whose next entry has been purged gets a snapshot. Timed-out requests are retried
//! with backoff, and an unresponsive node does not delay the others. `wire.rs` rejects messages that no correct node
//! would send.
//!
//! # The directory
//! | name      | contents                                                                         |
//! |-----------|----------------------------------------------------------------------------------|
//! | `format`  | version, raft id of the node, a random salt; text                                |
//! | `lock`    | locked by the process that has the log open                                      |
//! | `durable` | up to which byte the log has been flushed; two checksummed slots, written in turn |
//! | `wal/`    | `r-OFFSET.wal`: records with a CRC-32 each; the name is the first byte's offset    |
//!
//! # Why a crash loses nothing that was acknowledged
//! A proposal is acknowledged after the `fdatasync` that covers its record. A file's directory entry is flushed before
//! its first record, and a vote is flushed before it takes effect. So power loss can only tear bytes written after the
//! last flush, which were never acknowledged, and opening the log truncates them. If flushed bytes are corrupt, opening
//! fails with their location. Bytes count as flushed if they precede the offset in `durable` or the durable offset
//! stored in a later record. A failed write or flush stops the log permanently, as does an entry that the engine cannot
//! read.

mod cluster;
mod config;
mod copy;
mod elastic;
mod fault;
mod flight;
mod follow;
mod log;
mod machine;
mod membership;
mod metrics;
mod offline;
mod recover;
mod refusal;
mod remote;
mod replica;
mod serve;
#[cfg(any(test, feature = "simulation"))]
pub mod simulated;
mod start;
mod store;
mod transport;
mod types;
mod wire;

// `suite.rs` includes the toy replica of the integration tests, which imports `althing_log`.
#[cfg(test)]
extern crate self as althing_log;
#[cfg(test)]
mod suite;

pub use cluster::{Leadership, Members, Progress, Watch};
pub use config::{LogConfig, NODE_MAX};
pub use copy::LogCopy;
pub use elastic::{Elastic, ElasticInstant};
pub use log::Log;
pub use membership::voters;
pub use metrics::Metrics;
pub use offline::{LogExtent, StoppedLog, fit};
pub use recover::{Rest, go_on_alone, owner};
pub use refusal::Refusal;
pub use replica::{Committed, Halt, Position, Replica, SnapshotFile};
pub use start::{Begin, Start};
pub use store::{Body, Done, FlushStats, Id, Later, Record, State, Storage, Vote};
pub use transport::{Alone, Transport};
pub use types::{Command, Types};

/// The size limit of a proposed entry, in bytes: the largest envelope plus its wrapping.
pub const ENTRY_BYTES_MAX: usize = althing_protocol::limits::ENVELOPE_BYTES_MAX + (64 << 10);
