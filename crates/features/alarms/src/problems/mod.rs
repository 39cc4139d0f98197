//! Alarms on the problems that `althing status` shows.
//!
//! ```text
//!   each member ──── ProblemReport ──> the leader: watch ─┬─> record ──> sender
//!                                                         └─> feed ──> other features
//! ```
//!
//! These alarms are stored as records instead of actors, because the deployed actor tracks only one condition at a
//! time, and a missing actor program must itself be reportable.

pub(crate) mod feed;
pub(crate) mod record;
mod shown;
#[cfg(test)]
mod tests;
pub(crate) mod watch;
