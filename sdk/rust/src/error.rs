use serde_json::Value;
use std::{fmt, io};

/// A `Result` whose error type defaults to [`Error`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The category of an error, shared by all of Althing's APIs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// The request is malformed or exceeds a limit. Retrying will not help.
    Invalid,
    /// The requested resource does not exist.
    NotFound,
    /// The operation is not permitted.
    Denied,
    /// The request conflicts with the current state.
    Conflict,
    /// A usage limit was reached.
    Exhausted,
    /// An actor's contract was violated.
    ContractViolation,
    /// A guest trapped or returned an error.
    GuestFailed,
    /// The service is temporarily unavailable.
    Unavailable,
    /// A bug in Althing.
    Internal,
}

/// An error that fails a call. Its message becomes the outcome, so it should state what failed, why, and how to fix it.
///
/// The text is part of the replicated state, so it must be identical on every node. That is guaranteed, because a
/// contract cannot observe anything that differs between nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    kind: Kind,
    message: String,
    cause: Option<String>,
    /// A code, and data as JSON.
    refusal: Option<Box<(String, String)>>,
}

impl Error {
    /// Creates a `guest-failed` error.
    pub fn new(message: impl Into<String>) -> Self {
        Self::of(Kind::GuestFailed, message)
    }

    pub(crate) fn of(kind: Kind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), cause: None, refusal: None }
    }

    /// Sets what a contract's client gets besides the message: a `code` of `a-z 0-9 - _`, and up to 4 KiB of `data`.
    /// Without this, the code is `refused`, or the kind of the host's error.
    #[must_use]
    pub fn with_code(self, code: &str, data: impl Into<Value>) -> Self {
        Self { refusal: Some(Box::new((code.into(), data.into().to_string()))), ..self }
    }

    /// The contract's caller has sent an unknown method, or arguments that do not fit.
    pub(crate) fn bad_arguments(message: String) -> Self {
        Self {
            refusal: Some(Box::new(("bad-arguments".into(), "null".into()))),
            ..Self::new(message)
        }
    }

    /// Sets the error's [cause](Self::cause). Intended for mock responses in tests.
    pub fn because(self, cause: impl Into<String>) -> Self {
        Self { cause: Some(cause.into()), ..self }
    }

    /// Returns the kind reported by the host, or `guest-failed` for the contract's own errors.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// The cause that the node reported for an extension's failed operation, like `disk-full`. Match on this, never on
    /// the text.
    pub fn cause(&self) -> Option<&str> {
        self.cause.as_deref()
    }

    /// The code and data of a refusal, as an extension gets them from a contract. A crash has none.
    pub fn refusal(&self) -> Option<(&str, Value)> {
        self.refusal
            .as_deref()
            .map(|(code, data)| (code.as_str(), data.parse().unwrap_or_default()))
    }

    /// Returns the error message.
    pub fn message(&self) -> &str {
        &self.message
    }

    pub(crate) fn into_text(self) -> String {
        self.message
    }

    /// The error of a contract's export, as `wit/contract/world.wit` describes it. A defect is no refusal.
    pub(crate) fn into_outcome(self) -> String {
        let (code, data) = match (self.refusal.as_deref(), self.kind) {
            (Some((code, data)), _) => (code.as_str(), data.as_str()),
            (None, Kind::GuestFailed) => ("refused", "null"),
            (None, Kind::Invalid) => ("invalid", "null"),
            (None, Kind::NotFound) => ("not-found", "null"),
            (None, Kind::Denied) => ("denied", "null"),
            (None, Kind::Conflict) => ("conflict", "null"),
            (None, Kind::Exhausted) => ("exhausted", "null"),
            (None, Kind::ContractViolation | Kind::Unavailable | Kind::Internal) => {
                return self.message;
            }
        };
        [&self.message, code, data].join("\0")
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for Error {}

impl From<&str> for Error {
    fn from(message: &str) -> Self {
        Self::new(message)
    }
}

impl From<String> for Error {
    fn from(message: String) -> Self {
        Self::new(message)
    }
}

/// Preserves the host's error kind and message for errors from a capsule reader or writer.
impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        error.downcast().unwrap_or_else(|error| Self::new(error.to_string()))
    }
}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        let kind = match error.kind {
            Kind::Invalid => io::ErrorKind::InvalidInput,
            Kind::NotFound => io::ErrorKind::NotFound,
            Kind::Denied => io::ErrorKind::PermissionDenied,
            _ => io::ErrorKind::Other,
        };
        Self::new(kind, error)
    }
}

/// Returns early with a formatted error.
#[macro_export]
macro_rules! bail {
    ($($text:tt)*) => { return ::std::result::Result::Err($crate::Error::new(::std::format!($($text)*))) };
}

/// Returns early with a formatted error if the condition is false.
#[macro_export]
macro_rules! ensure {
    ($condition:expr, $($text:tt)*) => { if !$condition { $crate::bail!($($text)*); } };
}
