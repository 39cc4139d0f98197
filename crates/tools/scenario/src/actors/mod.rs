//! Actor scenarios: messages and their expected results, run without a node.
//!
//! ```text
//!   file    the YAML format
//!   stage   the actors and their mailboxes: messages are delivered as a realm delivers them
//!   run     runs and checks the steps
//! ```

mod file;
mod run;
mod stage;

pub use file::Scenario;
pub use run::{Cast, run};
