//! Operations: named, versioned node functions with JSON input and output described by schemas. This crate has no
//! features, state or I/O.
//!
//! A *query* reads. A replicated *action* becomes instructions. Its two halves, [`Operation::plan`] and
//! [`Operation::render`], are pure, so a client with its own key can run them and sign the instructions itself. A
//! *local action* changes only the node that runs it.
//!
//! Grants: queries and local actions are checked here, through [`Authority::allow`], before they run. [`GrantCheck`]
//! keeps that verdict current. The instructions of replicated actions are checked at the realm's intake and again when
//! applied; the second check is authoritative.

/// Converts between a JSON enum and its counterpart in the log: both ways, or one way with `=>`.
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

pub mod actor;
pub mod api;
pub mod blob;
mod context;
mod descriptor;
pub mod edit;
mod gate;
pub mod jobs;
mod known;
pub mod memory;
mod name;
mod op;
mod operation;
mod paths;
pub mod presets;
mod rate;
mod registry;
mod requirement;
mod schema;
pub mod session;
pub mod shown;
pub mod sys;
pub mod task;
mod terms;
pub mod text;
pub mod uptime;

pub use context::{Authority, Caller, Context, Freshness, RequiredGrant};
pub use descriptor::{Descriptor, Descriptors, GrantTemplate, OperationKind, misspelt_method};
pub use gate::GrantCheck;
pub use known::known_fields;
pub use name::{is_unknown_to_node, unknown_operation};
pub use op::Op;
pub use operation::{Nothing, Operation, present, with};
pub use paths::{Among, Paths};
pub use rate::RateLimit;
pub use registry::{Registry, RegistryError};
pub use requirement::{Quantifier, Requirement, Scope};
pub use schema::{TypeSchema, input_schema};
pub use terms::{Effect, Polls, Terms};

/// All replicated actions, which are the operations that become instructions.
pub fn actions() -> Vec<Operation> {
    [sys::actions(), actor::actions(), jobs::actions()].into_iter().flatten().collect()
}
