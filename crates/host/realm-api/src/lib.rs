//! The realm's client-facing API: operations, their JSON types, and human-readable log summaries.
//!
//! This crate uses only the public methods of [`Realm`](althing_realm::Realm), so a change of wording does not rebuild
//! the realm.
//!
//! ```text
//!   operations   queries and local actions; `operations/jobs/` also explains why jobs are waiting
//!   show         entries, outcomes and explanations as JSON, and their summaries
//!   audit        searches the log
//!   api          the typed operations, for Rust code that calls them
//!   outputs      the output types, for clients in Rust
//! ```

pub mod api;
mod audit;
mod errors;
mod operations;
pub mod outputs;
mod show;
#[cfg(test)]
mod testing;

pub use operations::{JobTroubles, job_troubles, jobs_overview, operations};
pub use show::{
    BytesShown, CallShown, ChangeShown, DeliveryShown, Difference, GrantShown, InstructionShown,
    LogShown, ShownCheckpoint, ShownEntry, ShownEvent, ShownExplanation, ShownInstruction,
    ShownOutcome, explanation_json, show_entry, show_event, show_explanation, show_outcome,
};
