//! Errors as guests see them.

use crate::host::HostError;
use althing_protocol::{Error, Kind};
use wasmtime::component::{ComponentType, Lower};

/// The type `error` of the world, written out.
const WRITTEN_OUT: &str = "record { kind: enum { invalid, not-found, denied, conflict, exhausted, \
                           contract-violation, guest-failed, unavailable, internal }, message: \
                           string }";

/// Replaces the expanded error record in `signature` with the name `error`.
pub(crate) fn shorten(signature: &str) -> String {
    signature.replace(WRITTEN_OUT, "error")
}

/// `kind` of the world.
#[derive(Clone, Copy, ComponentType, Lower)]
#[component(enum)]
#[repr(u8)]
pub(super) enum WitKind {
    #[component(name = "invalid")]
    Invalid,
    #[component(name = "not-found")]
    NotFound,
    #[component(name = "denied")]
    Denied,
    #[component(name = "conflict")]
    Conflict,
    #[component(name = "exhausted")]
    Exhausted,
    #[component(name = "contract-violation")]
    ContractViolation,
    #[component(name = "guest-failed")]
    GuestFailed,
    #[component(name = "unavailable")]
    Unavailable,
    #[component(name = "internal")]
    Internal,
}

/// `error` of the world.
#[derive(ComponentType, Lower)]
#[component(record)]
pub(super) struct WitError {
    kind: WitKind,
    message: String,
}

impl From<Error> for WitError {
    fn from(error: Error) -> Self {
        let kind = match error.kind {
            Kind::Invalid => WitKind::Invalid,
            Kind::NotFound => WitKind::NotFound,
            Kind::Denied => WitKind::Denied,
            Kind::Conflict => WitKind::Conflict,
            Kind::Exhausted => WitKind::Exhausted,
            Kind::ContractViolation => WitKind::ContractViolation,
            Kind::GuestFailed => WitKind::GuestFailed,
            Kind::Unavailable => WitKind::Unavailable,
            Kind::Internal => WitKind::Internal,
        };
        Self { kind, message: error.message }
    }
}

/// Why a host function failed.
pub(super) enum Failed {
    /// The guest gets the error and goes on.
    Refused(Error),
    /// The call ends.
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
