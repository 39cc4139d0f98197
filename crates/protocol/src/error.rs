//! The error type shared by all APIs.

use crate::{Cause, limits, phrases, v1};
use serde_json::{Value, json};
use std::fmt;

/// `Result` with our [`Error`].
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// The category of an error, for programs to act on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// The request is malformed or exceeds a limit. Do not retry.
    Invalid,
    /// The requested resource does not exist.
    NotFound,
    /// A grant is missing.
    Denied,
    /// The request conflicts with the current state.
    Conflict,
    /// A rate or resource limit was reached. Retrying later may succeed.
    Exhausted,
    /// An actor's contract was violated.
    ContractViolation,
    /// A guest trapped or returned an error.
    GuestFailed,
    /// The node cannot serve the request now. Retry later, or on another node.
    Unavailable,
    /// A bug in Althing.
    Internal,
}

impl Kind {
    /// All kinds, in the order of the protocol.
    pub const ALL: [Self; 9] = [
        Self::Invalid,
        Self::NotFound,
        Self::Denied,
        Self::Conflict,
        Self::Exhausted,
        Self::ContractViolation,
        Self::GuestFailed,
        Self::Unavailable,
        Self::Internal,
    ];

    /// The name used in all APIs.
    pub fn name(self) -> &'static str {
        match self {
            Self::Invalid => "invalid",
            Self::NotFound => "not-found",
            Self::Denied => "denied",
            Self::Conflict => "conflict",
            Self::Exhausted => "exhausted",
            Self::ContractViolation => "contract-violation",
            Self::GuestFailed => "guest-failed",
            Self::Unavailable => "unavailable",
            Self::Internal => "internal",
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// An error with a kind, and a message that gives the subject, the reason and the remedy.
#[derive(Clone, Debug, Eq, thiserror::Error)]
#[error("{kind}: {message}")]
pub struct Error {
    /// The machine-readable category.
    pub kind: Kind,
    /// The human-readable message.
    pub message: String,
    /// When to try again, in milliseconds.
    pub retry_after_ms: Option<u64>,
    /// A machine-readable cause that is more specific than the kind, if any.
    pub cause: Option<Cause>,
    /// The code and data of a contract that has refused, rather than crashed.
    pub refusal: Option<Box<v1::Refusal>>,
}

/// Ignores the cause, because outcomes in the log do not store it.
impl PartialEq for Error {
    fn eq(&self, other: &Self) -> bool {
        self.kind == other.kind
            && self.message == other.message
            && self.retry_after_ms == other.retry_after_ms
    }
}

macro_rules! constructors {
    ($($name:ident $kind:ident),* $(,)?) => {
        $(
            #[doc = concat!("An error of kind [`Kind::", stringify!($kind), "`].")]
            pub fn $name(message: impl Into<String>) -> Self {
                Self::new(Kind::$kind, message)
            }
        )*
    };
}

impl Error {
    /// Creates an error, truncating its text to [`limits::ERROR_TEXT_BYTES_MAX`].
    pub fn new(kind: Kind, message: impl Into<String>) -> Self {
        let mut message = message.into();
        if message.len() > limits::ERROR_TEXT_BYTES_MAX {
            message.truncate(message.floor_char_boundary(limits::ERROR_TEXT_BYTES_MAX));
        }
        Self { kind, message, retry_after_ms: None, cause: None, refusal: None }
    }

    /// An error from another process or from the log. Outcomes carry no `cause`, so it is inferred from the message.
    pub fn received(kind: Kind, message: impl Into<String>, cause: Option<&str>) -> Self {
        let error = Self::new(kind, message);
        let cause = match cause {
            Some(name) => Cause::named(name),
            None => phrases::cause(kind, &error.message),
        };
        Self { cause, ..error }
    }

    /// The refusal of `thing` in a realm that has not switched to the newest semantics.
    pub fn awaits_upgrade(thing: &str) -> Self {
        Self::conflict(format!(
            "{thing}: waits for the end of the realm's upgrade; `althing status` names the step that is left"
        ))
        .because(Cause::SemanticsTooOld)
    }

    constructors! {
        invalid Invalid,
        not_found NotFound,
        denied Denied,
        conflict Conflict,
        exhausted Exhausted,
        contract_violation ContractViolation,
        guest_failed GuestFailed,
        unavailable Unavailable,
        internal Internal,
    }

    /// Prefixes the message with `thing`.
    pub fn at(self, thing: impl fmt::Display) -> Self {
        self.reworded(format!("{thing}: {}", self.message))
    }

    /// Returns a copy with a different message.
    pub fn reworded(&self, message: impl Into<String>) -> Self {
        Self {
            retry_after_ms: self.retry_after_ms,
            cause: self.cause,
            refusal: self.refusal.clone(),
            ..Self::new(self.kind, message)
        }
    }

    /// Sets the cause.
    pub fn because(self, cause: Cause) -> Self {
        Self { cause: Some(cause), ..self }
    }

    /// Returns whether the error has the given cause.
    pub fn is(&self, cause: Cause) -> bool {
        self.cause == Some(cause)
    }

    /// Returns whether the message contains `thing`, a path or name from the request. Do not use this to match on
    /// wording.
    pub fn mentions(&self, thing: &str) -> bool {
        self.message.contains(thing)
    }

    /// The JSON form used by HTTP, `--json` and extensions: `{"error": {"kind", "message", ...}}`.
    pub fn to_json(&self) -> Value {
        let mut fields = json!({ "kind": self.kind, "message": self.message });
        if let Some(ms) = self.retry_after_ms {
            fields["retry_after_ms"] = ms.into();
        }
        if let Some(cause) = self.cause {
            fields["cause"] = cause.name().into();
        }
        if let Some(refusal) = &self.refusal {
            fields["refusal"] = refusal.to_json();
        }
        if let Some(grant) = phrases::missing_grant(self) {
            fields["grant"] = json!(grant);
        }
        json!({ "error": fields })
    }

    /// Sets the retry delay.
    pub fn retry_after_ms(mut self, ms: u64) -> Self {
        self.retry_after_ms = Some(ms);
        self
    }
}

/// A `thing: reason; remedy` message split in two, for callers that display the parts separately or replace the remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageParts<'a> {
    /// What failed, and why.
    pub reason: &'a str,
    /// The suggested fix, if any.
    pub remedy: Option<&'a str>,
}

impl<'a> MessageParts<'a> {
    /// Splits `message` at the first semicolon.
    pub fn of(message: &'a str) -> Self {
        Self::from_split(message, message.split_once("; "))
    }

    /// Splits `message` at the last semicolon, for reasons that may contain semicolons.
    pub fn with_last_clause(message: &'a str) -> Self {
        Self::from_split(message, message.rsplit_once("; "))
    }

    fn from_split(message: &'a str, split: Option<(&'a str, &'a str)>) -> Self {
        match split {
            Some((reason, remedy)) => Self { reason, remedy: Some(remedy) },
            None => Self { reason: message, remedy: None },
        }
    }
}

/// Strips the `thing: ` prefix from `message`, for callers that display the subject separately. The inverse of
/// [`Error::at`].
pub fn without_subject<'a>(message: &'a str, thing: &str) -> &'a str {
    message.strip_prefix(thing).and_then(|rest| rest.strip_prefix(": ")).unwrap_or(message)
}

/// Drops the cause, because outcomes do not store it.
impl From<&Error> for v1::Failure {
    fn from(error: &Error) -> Self {
        let kind = match error.kind {
            Kind::Invalid => v1::Kind::Invalid,
            Kind::NotFound => v1::Kind::NotFound,
            Kind::Denied => v1::Kind::Denied,
            Kind::Conflict => v1::Kind::Conflict,
            Kind::Exhausted => v1::Kind::Exhausted,
            Kind::ContractViolation => v1::Kind::ContractViolation,
            Kind::GuestFailed => v1::Kind::GuestFailed,
            Kind::Unavailable => v1::Kind::Unavailable,
            Kind::Internal => v1::Kind::Internal,
        };
        Self {
            kind: kind.into(),
            message: error.message.clone(),
            retry_after_ms: error.retry_after_ms.unwrap_or(0),
            refusal: error.refusal.as_deref().cloned(),
        }
    }
}

impl From<&v1::Failure> for Error {
    fn from(failure: &v1::Failure) -> Self {
        let kind = match failure.kind() {
            v1::Kind::Invalid => Kind::Invalid,
            v1::Kind::NotFound => Kind::NotFound,
            v1::Kind::Denied => Kind::Denied,
            v1::Kind::Conflict => Kind::Conflict,
            v1::Kind::Exhausted => Kind::Exhausted,
            v1::Kind::ContractViolation => Kind::ContractViolation,
            v1::Kind::GuestFailed => Kind::GuestFailed,
            v1::Kind::Unavailable => Kind::Unavailable,
            v1::Kind::Internal | v1::Kind::Unspecified => Kind::Internal,
        };
        let retry = (failure.retry_after_ms > 0).then_some(failure.retry_after_ms);
        Self {
            retry_after_ms: retry,
            refusal: failure.refusal.clone().map(Box::new),
            ..Self::received(kind, failure.message.clone(), None)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_round_trips_through_the_wire_format() {
        for kind in Kind::ALL {
            let error = Error::new(kind, "thing: reason; remedy").retry_after_ms(7);
            assert_eq!(Error::from(&v1::Failure::from(&error)), error);
        }
    }

    #[test]
    fn adding_a_subject_keeps_the_kind_and_retry_delay() {
        let error = Error::exhausted("is full").retry_after_ms(7).at("disk");
        assert_eq!(error, Error::exhausted("disk: is full").retry_after_ms(7));
    }

    #[test]
    fn the_cause_survives_rewording_and_appears_in_json() {
        let error = Error::exhausted("no room").because(Cause::DiskFull).at("upload");
        let fields =
            json!({"kind": "exhausted", "message": "upload: no room", "cause": "disk-full"});
        assert_eq!(error.to_json(), json!({"error": fields}));
    }

    #[test]
    fn an_explicit_cause_takes_precedence_over_the_message() {
        let cause = |name| Error::received(Kind::Conflict, "lease /a: is held", name).cause;
        assert_eq!(cause(None), Some(Cause::LeaseConflict));
        assert_eq!(cause(Some("disk-full")), Some(Cause::DiskFull));
        assert_eq!(cause(Some("of-a-later-version")), None);
    }

    #[test]
    fn a_long_message_is_truncated_at_a_char_boundary() {
        let error = Error::invalid("ä".repeat(limits::ERROR_TEXT_BYTES_MAX));
        assert_eq!(error.message.len(), limits::ERROR_TEXT_BYTES_MAX);
    }
}
