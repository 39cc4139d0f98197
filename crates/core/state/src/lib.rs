//! The replicated state on one node: redb on disk, immutable views, scopes, digests, snapshots.
//!
//! ```text
//!   Scope        one instruction's writes over a View; owned, rolled back or merged whole
//!     | into_writes
//!   Tip          the single writer's head: merges writes, publishes at a batch boundary
//!     | freeze                        \ publish
//!   Flusher      frozen writes -> one   View   a reader's state: disk + frozen + fresh, immutable
//!     |          sorted transaction    /
//!   redb         state, results, checkpoints, meta; position and state hash in the same commit
//! ```
//!
//! The on-disk state is a cache of the log. A crash loses unflushed changes, and entries after [`Applied::index`] are
//! replayed. This crate does not use clocks, randomness, threads or an async runtime.
//!
//! Keys live in *keyspaces*, one or more per program. Every pair in a keyspace is replicated and hashed. Node-local
//! data is stored in other tables (see [`tables`]).
//!
//! # Read errors
//! A [`StateError`] indicates a local disk or memory fault and stops the realm. It is never an outcome, since other
//! nodes are unaffected. Caller errors are reported as [`althing_protocol::Error`], and only by [`Scope`]'s writes.

#[cfg(target_endian = "big")]
compile_error!("the state hash reads lattice elements as little-endian integers");

mod applied;
mod check;
mod digest;
mod disk;
mod engine;
mod error;
mod fingerprint;
mod flush;
mod gaps;
mod key;
mod local;
mod merge;
mod page_cache;
mod past;
mod range;
mod scope;
mod semantics;
pub mod snapshot;
mod store;
pub mod tables;
mod tip;
mod view;
mod writes;

pub use althing_protocol::CheckpointValues;
pub use applied::Applied;
pub use check::{Report, check_file};
use error::Result;
pub use error::StateError;
pub use fingerprint::Fingerprint;
pub use flush::{FlushPolicy, Flushed, Flusher};
pub use key::{KEYSPACE_BYTES_MAX, Key};
pub use past::Past;
pub use range::{Order, Range};
pub use redb::{BackendError, StorageBackend, backends::InMemoryBackend};
pub use scope::{Change, Savepoint, Scope};
pub use semantics::{decode_semantics, encode_semantics};
pub use store::{Options, Store};
pub use tip::Tip;
pub use view::{Page, View};
pub use writes::{Value, Writes};
