//! Alarms on the needs of the house.
//!
//! ```text
//!   each member: its node ──── NeedReport ──> the leader: watch ──> record ──> store ──> sender
//! ```
//!
//! Such an alarm is a key, and no actor. The actor that realms have deployed holds one trouble at a time, and a missing
//! program is itself a need.

pub(crate) mod record;
mod shown;
#[cfg(test)]
mod tests;
pub(crate) mod watch;
