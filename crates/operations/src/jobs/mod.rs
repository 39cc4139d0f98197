//! The actions of `jobs.*`, and the JSON of its queries. `realm` answers the queries.

mod actions;
mod inputs;
mod job;
mod queue;
mod requirements;
#[cfg(test)]
mod tests;
mod work;

pub use actions::actions;
pub use inputs::*;
pub use job::*;
pub use queue::*;
pub use requirements::{requirement, requirement_text};

/// The long poll of workers.
pub const POLL: &str = crate::api::JOBS_POLL.name();
/// The longest wait of one poll, in milliseconds.
pub const POLL_WAIT_MS_MAX: u64 = 20_000;
/// Attempts that one poll watches.
pub const POLL_HELD_MAX: usize = 4_096;
