//! Converts state machine and storage failures into API errors.

use althing_machine::Fault;
use althing_protocol::Error;

/// Reports a failure of this node to the caller as `internal`.
pub(crate) fn internal(error: impl std::fmt::Display) -> Error {
    Error::internal(error.to_string())
}

/// Passes instruction errors through, and maps node failures to `internal`.
pub(crate) fn outcome(fault: Fault) -> Error {
    match fault {
        Fault::Outcome(error) => error,
        Fault::Halt(halt) => internal(halt),
    }
}
