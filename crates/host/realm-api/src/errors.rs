//! Turns the failures of the machine and the state into errors for the caller.

use althing_machine::Fault;
use althing_protocol::Error;

/// Reports a failure of this node to the caller as `internal`.
pub(crate) fn internal(error: impl std::fmt::Display) -> Error {
    Error::internal(error.to_string())
}

/// Passes a refusal on to the caller, and reports a failure of this node as `internal`.
pub(crate) fn outcome(fault: Fault) -> Error {
    match fault {
        Fault::Outcome(error) => error,
        Fault::Halt(halt) => internal(halt),
    }
}
