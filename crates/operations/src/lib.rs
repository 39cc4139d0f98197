//! What an operation is: a named, versioned, schema-described thing that the node can do, JSON in
//! and JSON out. Knows no feature, no state and no I/O.
//!
//! A *query* reads. A replicated *action* becomes instructions: its two halves, [`Operation::plan`]
//! and [`Operation::render`], are pure, so that a client which holds its own key can run them and
//! sign what lies between. A *local action* changes the node that runs it and nothing else.
//!
//! Grants: queries and local actions are checked here, through [`Authority::allow`], before they
//! run. The instructions of replicated actions are checked at the realm's intake and again when they
//! are applied; the verdict at apply counts.

/// Converts between an enum of JSON and its twin in the log: both ways, or with `=>` one way.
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
pub mod jobs;
mod known;
pub mod memory;
mod name;
mod op;
mod operation;
pub mod presets;
mod rate;
mod registry;
mod requirement;
pub mod session;
pub mod shown;
pub mod sys;
pub mod task;
pub mod text;
pub mod uptime;

pub use context::{Authority, Caller, Context, Freshness, Need, RequiredGrant};
/// The former name of [`GrantTemplate`].
pub use descriptor::GrantTemplate as GrantNeeded;
pub use descriptor::{
    AddType, Descriptor, Descriptors, GrantTemplate, OperationKind, input_schema,
};
pub use known::known_fields;
pub use name::{is_unknown_to_node, unknown_operation};
pub use op::Op;
pub use operation::{Nothing, Operation, present, with};
pub use rate::RateLimit;
pub use registry::{Registry, RegistryError};
pub use requirement::{Quantifier, Requirement, Scope};

/// Every replicated action: all that becomes instructions.
pub fn actions() -> Vec<Operation> {
    [sys::actions(), actor::actions(), jobs::actions()].into_iter().flatten().collect()
}
