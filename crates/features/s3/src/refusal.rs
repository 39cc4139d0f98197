//! Errors, with the codes that S3 clients act on.

use althing_protocol::{Error, Kind};
use hyper::{HeaderMap, StatusCode};
use s3s::{S3Error, S3ErrorCode as Code};
use std::fmt::Display;

pub(crate) type Answer<T> = Result<T, Refusal>;

/// An internal error for the node's metrics, paired with the S3 error code for the client.
#[derive(Debug)]
pub(crate) struct Refusal {
    pub(crate) code: Code,
    pub(crate) error: Error,
    /// Response headers that replace the usual ones.
    pub(crate) headers: Option<Box<HeaderMap>>,
}

impl Refusal {
    pub(crate) fn new(code: Code, message: impl Into<String>) -> Self {
        let kind = match code.status_code().map(|status| status.as_u16()) {
            Some(403) => Kind::Denied,
            Some(404) => Kind::NotFound,
            Some(304 | 409 | 412) => Kind::Conflict,
            Some(503) => Kind::Exhausted,
            _ => Kind::Invalid,
        };
        Self { code, error: Error::new(kind, message), headers: None }
    }

    /// Creates an error for an invalid parameter, header or field value.
    pub(crate) fn argument(message: impl Into<String>) -> Self {
        Self::new(Code::InvalidArgument, message)
    }

    /// Creates an error for an unsupported S3 feature.
    pub(crate) fn unsupported(feature: impl Display) -> Self {
        let message = format!("{feature}: Althing does not support this; leave it out");
        Self::new(Code::NotImplemented, message)
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        let code = match error.kind {
            // Avoid `InvalidArgument`, which makes s3cmd retry with an older signature and hide the message.
            Kind::Invalid => Code::InvalidRequest,
            Kind::NotFound => Code::NoSuchKey,
            Kind::Denied => Code::AccessDenied,
            Kind::Conflict => Code::OperationAborted,
            Kind::Exhausted => Code::SlowDown,
            Kind::GuestFailed | Kind::ContractViolation => Code::Custom("TransformFailed".into()),
            Kind::Unavailable => Code::ServiceUnavailable,
            Kind::Internal => Code::InternalError,
        };
        Self { code, error, headers: None }
    }
}

impl From<Refusal> for S3Error {
    fn from(refusal: Refusal) -> Self {
        // XML cannot hold control characters.
        let message = refusal.error.message.replace(char::is_control, " ");
        let mut error = Self::with_message(refusal.code, message);
        if matches!(refusal.error.kind, Kind::GuestFailed | Kind::ContractViolation) {
            // Avoid 500, which clients retry even though the transform would fail again.
            error.set_status_code(StatusCode::UNPROCESSABLE_ENTITY);
        }
        if let Some(headers) = refusal.headers {
            error.set_headers(*headers);
        }
        error
    }
}

/// Turns an error of this kind into None.
pub(crate) fn except<T>(kind: Kind, result: Result<T, Error>) -> Answer<Option<T>> {
    match result {
        Err(error) if error.kind == kind => Ok(None),
        result => Ok(Some(result?)),
    }
}
