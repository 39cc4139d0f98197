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
//! Votes and heartbeats are calls. Entries go through an exchange: a pipeline of appends, bounded in number and in
//! bytes, and answered in order. A follower whose next entry is purged gets a snapshot. A request that times out is
//! retried with backoff, and a silent node delays no other. `wire.rs` refuses messages that no correct node would send.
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
//! A proposal is acknowledged after the `fdatasync` that covers its record. A file's name is flushed before its first
//! record. A vote is flushed before it counts. So power loss can tear only the bytes after the last flush, which were
//! never acknowledged. Opening drops such a tail. Damage to flushed bytes makes opening fail, and the error names the
//! place. Bytes count as flushed if they lie before the offset in `durable`, or before the durable offset that a later
//! record carries. Any failed write or flush stops the log for good, and so does an entry that the engine cannot read.

mod cluster;
mod config;
mod copy;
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
