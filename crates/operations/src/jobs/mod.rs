//! The actions of `jobs.*`, and the JSON of its queries. `realm` answers the queries.

/// Converts both ways between an enum of JSON and its twin in the log.
macro_rules! same_variants {
    ($json:ty, $log:ty: $($variant:ident),+) => {
        same_variants!($json => $log: $($variant),+);
        same_variants!($log => $json: $($variant),+);
    };
    ($from:ty => $to:ty: $($variant:ident),+) => {
        impl From<$from> for $to {
            fn from(value: $from) -> Self {
                match value {
                    $(<$from>::$variant => Self::$variant),+
                }
            }
        }
    };
}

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
