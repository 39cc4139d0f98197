//! Converts host errors to the guest-visible error type.

use super::world::althing::contract::types;
use crate::host::HostError;
use althing_protocol::{Error, Kind};

/// The expanded form of the WIT `error` type.
const WRITTEN_OUT: &str = "record { kind: enum { invalid, not-found, denied, conflict, exhausted, \
                           contract-violation, guest-failed, unavailable, internal }, message: \
                           string }";

/// Replaces the expanded error record in `signature` with the name `error`.
pub(crate) fn shorten(signature: &str) -> String {
    signature.replace(WRITTEN_OUT, "error")
}

impl From<Error> for types::Error {
    fn from(error: Error) -> Self {
        let kind = match error.kind {
            Kind::Invalid => types::Kind::Invalid,
            Kind::NotFound => types::Kind::NotFound,
            Kind::Denied => types::Kind::Denied,
            Kind::Conflict => types::Kind::Conflict,
            Kind::Exhausted => types::Kind::Exhausted,
            Kind::ContractViolation => types::Kind::ContractViolation,
            Kind::GuestFailed => types::Kind::GuestFailed,
            Kind::Unavailable => types::Kind::Unavailable,
            Kind::Internal => types::Kind::Internal,
        };
        Self { kind, message: error.message }
    }
}

/// Why a host function failed.
pub(super) enum Failed {
    /// A recoverable error, returned to the guest.
    Refused(Error),
    /// A fatal error that aborts the call.
    Stopped(wasmtime::Error),
}

impl From<HostError> for Failed {
    fn from(error: HostError) -> Self {
        match error {
            HostError::Refused(error) => Self::Refused(error),
            HostError::Halt(halt) => Self::Stopped(wasmtime::Error::new(halt)),
        }
    }
}

impl From<wasmtime::Error> for Failed {
    fn from(error: wasmtime::Error) -> Self {
        Self::Stopped(error)
    }
}

/// The result of a host function that can return an `error` to the guest.
pub(super) type Tried<T> = Result<T, Failed>;
