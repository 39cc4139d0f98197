//! Automations: rules that switch things. Each is a `record` in the `store`.
//!
//! ```text
//!   on the leader:   readings, needs, clock ──> watch ──> record ── owed ──> acting ──> any action
//!   on any node:     the history ─────────────> trial ──> record
//! ```

pub(crate) mod acting;
pub(crate) mod operations;
pub(crate) mod record;
pub(crate) mod rule;
pub(crate) mod shown;
#[cfg(test)]
mod tests;
pub(crate) mod trial;
pub(crate) mod watch;
