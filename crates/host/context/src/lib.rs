//! The seam between a node and its features.
//!
//! ```text
//!   Features ── add ──> Feature          operations, tasks, needs, duties
//!                          │
//!                          └─> NodeContext    the realm, the node's key, tasks, leases, the leader's work
//!
//!   Follower                             reads the log, a page at a time
//! ```
//!
//! Does not know: any feature, capsules, HTTP, tokens.

mod context;
mod duty;
mod feature;
mod follower;
pub mod lease;
mod need;
mod task;
pub mod words;
pub mod zone;

pub use context::NodeContext;
pub use duty::Duty;
pub use feature::{Feature, Features, RunningNode};
pub use follower::{Followed, Follower};
pub use need::{Need, NeedKinds, NeedReport, Needs, ReportedNeed, Urgency};
pub use task::{TaskError, TaskStatus, note_error};
