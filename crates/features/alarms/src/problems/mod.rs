//! Alarms on the problems that `althing status` shows.
//!
//! ```text
//!   each member ──── ProblemReport ──> the leader: watch ─┬─> record ──> sender
//!                                                         └─> feed ──> other features
//! ```
//!
//! Such an alarm is a record and not an actor. The actor that realms have deployed handles one trouble at a time, and a
//! missing program is itself a problem.

pub(crate) mod feed;
pub(crate) mod record;
mod shown;
#[cfg(test)]
mod tests;
pub(crate) mod watch;
