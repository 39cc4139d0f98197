use std::{fmt, io};

/// `Result` with our [`Error`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The category of an error, shared by all of Althing's APIs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Kind {
    /// The request is malformed or breaks a limit; sending it again is pointless.
    Invalid,
    /// The thing named does not exist.
    NotFound,
    /// It is not allowed here.
    Denied,
    /// The state is not what the request assumed.
    Conflict,
    /// A limit on use is reached.
    Exhausted,
    /// An actor's contract was violated.
    ContractViolation,
    /// A guest trapped or returned an error.
    GuestFailed,
    /// This cannot be served now; later it may.
    Unavailable,
    /// A bug in Althing.
    Internal,
}

/// Why a call fails. Its text becomes the outcome: name the thing, the reason and the remedy.
///
/// The text is part of the replicated state, so it must be identical on every node. That is guaranteed, because a
/// contract cannot observe anything that differs between nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error {
    kind: Kind,
    message: String,
    cause: Option<String>,
}

impl Error {
    /// An error of the contract.
    pub fn new(message: impl Into<String>) -> Self {
        Self::of(Kind::GuestFailed, message)
    }

    pub(crate) fn of(kind: Kind, message: impl Into<String>) -> Self {
        Self { kind, message: message.into(), cause: None }
    }

    /// The same error with a [cause](Self::cause), for the answers of a test host.
    pub fn because(self, cause: impl Into<String>) -> Self {
        Self { cause: Some(cause.into()), ..self }
    }

    /// What kind of error it is: one of the host's, or `guest-failed` for the contract's own.
    pub fn kind(&self) -> Kind {
        self.kind
    }

    /// The cause that the node reported for an extension's failed operation, like `disk-full`. Match on this, never on
    /// the text.
    pub fn cause(&self) -> Option<&str> {
        self.cause.as_deref()
    }

    /// The text.
    pub fn message(&self) -> &str {
        &self.message
    }

    pub(crate) fn into_text(self) -> String {
        self.message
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

/// If the error comes from a reader or a writer of a capsule, the host's kind and text stay.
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

/// Returns an error with a formatted text.
#[macro_export]
macro_rules! bail {
    ($($text:tt)*) => { return ::std::result::Result::Err($crate::Error::new(::std::format!($($text)*))) };
}

/// Returns an error with a formatted text unless the condition holds.
#[macro_export]
macro_rules! ensure {
    ($condition:expr, $($text:tt)*) => { if !$condition { $crate::bail!($($text)*); } };
}
