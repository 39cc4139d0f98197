//! Records why a realm stopped.

use althing_machine::Fault;
use althing_protocol::{Error, Result};
use std::sync::OnceLock;

/// Why the realm stopped. Set once, by the first thread or task to fail.
#[derive(Debug, Default)]
pub(crate) struct StopReason(OnceLock<String>);

impl StopReason {
    /// Stops the realm. Only the first reason is kept, since later failures result from it.
    pub(crate) fn set(&self, reason: impl Into<String>) {
        let reason = reason.into();
        tracing::error!(%reason, "the realm is stopping");
        let _ = self.0.set(reason);
    }

    /// Like `set`, but for an intentional stop, so no error is logged.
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

/// Converts a fault to an error: rejections pass through, and node failures become `internal`.
pub(crate) fn outcome(fault: Fault) -> Error {
    match fault {
        Fault::Outcome(error) => error,
        Fault::Halt(halt) => internal(halt),
    }
}
