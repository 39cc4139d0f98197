//! Why a realm stopped, if it did.

use althing_machine::Fault;
use althing_protocol::{Error, Result};
use std::sync::OnceLock;

/// The reason for the stop. Set once, by the first thread or task that cannot go on.
#[derive(Debug, Default)]
pub(crate) struct StopReason(OnceLock<String>);

impl StopReason {
    /// Stops the realm. The first reason stays: all others are consequences.
    pub(crate) fn set(&self, reason: impl Into<String>) {
        let reason = reason.into();
        tracing::error!(%reason, "the realm is stopping");
        let _ = self.0.set(reason);
    }

    /// As `set`, for an intended stop: logs no error.
    pub(crate) fn end(&self, reason: impl Into<String>) {
        let reason = reason.into();
        tracing::info!(%reason, "the realm is shutting down on this node");
        let _ = self.0.set(reason);
    }

    pub(crate) fn reason(&self) -> Option<&str> {
        self.0.get().map(String::as_str)
    }

    pub(crate) fn check(&self) -> Result<()> {
        self.reason().map_or(Ok(()), |reason| Err(stopped(reason)))
    }
}

pub(crate) fn stopped(reason: &str) -> Error {
    Error::unavailable(format!(
        "the realm stopped on this node: {reason}; fix the cause, then restart the node"
    ))
}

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
