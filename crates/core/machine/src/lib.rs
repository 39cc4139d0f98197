//! The deterministic core: (view, entry) -> (writes, result).
//!
//! Every node runs the same entries through [`Machine::apply`] and arrives at the same state. So
//! nothing here reads a clock, draws a random number, opens a file or a socket, or depends on the
//! order of a hash map: time and randomness come from the entry.
//!
//! ```text
//!   Machine        dispatcher: admits a batch, routes each instruction on its program
//!     | sessions   exactly once: a window of decided outcomes per session
//!     | idempotency  the same for callers who cannot sign
//!     | grants     permissions: one table for the intake and for apply
//!     | programs   which images run
//!     | versions   the version of a program's data, and when it is migrated
//!     | members    the intended membership of the realm
//!     | semantics  which version of the rules is in force, and the switch to a higher one
//!     | proposal   the checks of the intake, before an entry exists
//!     | upkeep     background work: periodic ticks and post-instruction hooks
//!     |-- Native   trait of programs in Rust; `sys` is one, and so is each family of its methods
//!     |-- actor    a native program: actors, their mail and their history
//!     |-- jobs     a family: the queue, workers, schedules; `calendar` finds their firings
//!     |-- leases   a family: exclusive, expiring claims on names
//!     |-- capsules a family: holds, mounts, and calls that open capsules through [`Contents`]
//!     |-- contract a WASM program, its keyspace given by the scope of the instruction; it may call
//!     |            others, each within its own part of that scope
//!     |-- tables   a contract's rows and indexes
//!     |-- later    the calls and jobs that a contract has scheduled
//!     |-- upgrade  a contract's change of version over many entries
//!     `-- explain  the same run with a trace of each instruction's host calls, grants and changes
//! ```
//!
//! An instruction's error is an outcome, identical on every node. A [`Halt`] is a local failure (disk, memory, a
//! missing image): it stops the realm on this node and is never an outcome.

mod actor;
mod apply;
mod bounds;
mod cached;
mod calendar;
pub mod capsules;
mod context;
mod contract;
mod explain;
mod family;
mod genesis;
mod grants;
mod halt;
mod idempotency;
pub mod jobs;
mod keyspace;
mod later;
pub mod leases;
mod machine;
mod members;
mod native;
mod natives;
mod people;
mod programs;
mod proposal;
mod query;
mod recovery;
mod semantics;
mod sessions;
mod sources;
pub mod sys;
mod tables;
mod upgrade;
mod upkeep;
mod versions;

pub use actor::{ActorDifference, ActorLetters, ActorPage, ActorReplay, ActorState};
pub use apply::{Applied, EntryAt, Granted, LogLine};
pub use calendar::Calendar;
pub use capsules::Contents;
pub use context::Context;
pub use explain::{
    CalleeExplained, DeliveryExplained, Explained, GrantUsed, HOST_CALLS_EXPLAINED_MAX, HostCall,
    InstructionExplained,
};
pub use genesis::{check_genesis, genesis_grants, genesis_writes};
pub use grants::{GrantTable, Subject};
pub use halt::{Fault, Halt};
pub use machine::{Images, Machine};
pub use native::{Call, Native};
pub use proposal::{Handling, IntakeDecision, Prerequisite};

pub use query::Queried;
pub use recovery::{Recovery, SoleMember, adoption_writes};
pub use sessions::Session;
pub use sources::{Consulted, source_of};
pub use tables::{RowPage, RowRange};
pub use upkeep::{Budget, Due, Tick, Upkeep};
pub use versions::DataVersion;
