//! The `jobs.*` actions, and the JSON types for its queries. The queries are implemented in `realm`.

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
pub use work::omitted_fields;

/// Name of the operation that workers long-poll for jobs.
pub const POLL: &str = crate::api::JOBS_POLL.name();
/// Maximum long-poll timeout, in milliseconds.
pub const POLL_WAIT_MS_MAX: u64 = 20_000;
/// Maximum number of attempts that one poll can watch.
pub const POLL_HELD_MAX: usize = 4_096;
