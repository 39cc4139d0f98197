//! The interface between a node and its features.
//!
//! ```text
//!   Features ── add ──> Feature          operations, tasks, problems, duties
//!                          │
//!                          └─> NodeContext    the realm, the node's key, leases, and supervised work
//!
//!   records                              versioned JSON storage for features
//!   Transaction, access                  writes to the reserved keys, and their grants
//!   Retries                              paces a change that lost a race
//!   titles                               user-assigned display names
//!   Follower                             reads the log, a page at a time
//! ```
//!
//! Out of scope: specific features, capsules, HTTP and tokens.

pub mod access;
mod closure;
pub mod container;
mod context;
pub mod durable;
mod duty;
mod failure;
mod feature;
mod follower;
pub mod json;
pub mod lease;
pub mod mounts;
mod problem;
pub mod records;
mod recovery;
mod retries;
mod supervisor;
mod task;
pub mod threads;
pub mod titles;
mod transaction;
pub mod tzdata;
pub mod words;
pub mod zone;

pub use closure::{ClosedBy, Closure};
pub use context::NodeContext;
pub use duty::Duty;
pub use failure::Failure;
pub use feature::{Feature, Features, NamedKey, RunningNode};
pub use follower::{Followed, Follower};
pub use problem::{Problem, ProblemKinds, ProblemReport, Problems, ReportedProblem, Urgency};
pub use recovery::LastRecovery;
pub use retries::Retries;
pub use supervisor::{Runs, Wake, Worker};
pub use task::{TaskError, TaskStatus, note_error, note_state};
pub use transaction::{Concluded, RevisionCheck, Transaction, Unsigned};
