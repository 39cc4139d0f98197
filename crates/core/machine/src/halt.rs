//! Separates the failures of a node from the errors of an instruction.

use althing_protocol::Error;
use althing_state::StateError;

/// A fatal local error. Other nodes may succeed, so it is never recorded as an outcome.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{0}")]
pub struct Halt(String);

impl Halt {
    /// Creates a halt. `reason` should state what failed, why, and how to fix it.
    pub fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}

impl From<StateError> for Halt {
    fn from(error: StateError) -> Self {
        Self(format!("state: {error}"))
    }
}

impl From<althing_sandbox::Halt> for Halt {
    fn from(halt: althing_sandbox::Halt) -> Self {
        Self(format!("sandbox: {halt}"))
    }
}

/// A failure while running an instruction.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// A deterministic error, recorded as the outcome on every node.
    #[error(transparent)]
    Outcome(#[from] Error),
    /// A failure of this node.
    #[error(transparent)]
    Halt(#[from] Halt),
}

impl From<StateError> for Fault {
    fn from(error: StateError) -> Self {
        Self::Halt(error.into())
    }
}

impl From<althing_sandbox::Halt> for Fault {
    fn from(halt: althing_sandbox::Halt) -> Self {
        Self::Halt(halt.into())
    }
}

impl Fault {
    /// Splits a result: a halt becomes the outer error, and an outcome the inner error.
    pub(crate) fn outcome<T>(result: Result<T, Self>) -> Result<Result<T, Error>, Halt> {
        match result {
            Ok(value) => Ok(Ok(value)),
            Err(Self::Outcome(error)) => Ok(Err(error)),
            Err(Self::Halt(halt)) => Err(halt),
        }
    }
}
