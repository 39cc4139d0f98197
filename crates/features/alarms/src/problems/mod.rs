//! Alarms on the problems that `althing status` shows.
//!
//! ```text
//!   each member ──── ProblemReport ──> the leader: watch ─┬─> record ──> sender
//!                                                         └─> feed ──> other features
//! ```

pub(crate) mod feed;
pub(crate) mod record;
mod shown;
#[cfg(test)]
mod tests;
pub(crate) mod watch;
