//! Lossless conversion between our errors and gRPC statuses.

use althing_protocol::{Error, Kind, v1};
use std::error::Error as _;
use tonic::{Code, Status, metadata::MetadataValue};

const KIND: &str = "althing-kind";
const CAUSE: &str = "althing-cause";
const REFUSAL_CODE: &str = "althing-refusal-code";
const REFUSAL_DATA: &str = "althing-refusal-data-bin";
const RETRY_AFTER_MS: &str = "althing-retry-after-ms";

/// The status for `error`.
pub fn to_status(error: &Error) -> Status {
    let code = match error.kind {
        Kind::Invalid => Code::InvalidArgument,
        Kind::NotFound => Code::NotFound,
        Kind::Denied => Code::PermissionDenied,
        Kind::Conflict => Code::Aborted,
        Kind::Exhausted => Code::ResourceExhausted,
        Kind::ContractViolation | Kind::GuestFailed => Code::FailedPrecondition,
        Kind::Unavailable => Code::Unavailable,
        Kind::Internal => Code::Internal,
    };
    let mut status = Status::new(code, &error.message);
    let metadata = status.metadata_mut();
    metadata.insert(KIND, MetadataValue::from_static(error.kind.name()));
    if let Some(cause) = error.cause {
        metadata.insert(CAUSE, MetadataValue::from_static(cause.name()));
    }
    if let Some(ms) = error.retry_after_ms {
        metadata.insert(RETRY_AFTER_MS, ms.into());
    }
    if let Some(refusal) = &error.refusal
        && let Ok(code) = refusal.code.parse()
    {
        metadata.insert(REFUSAL_CODE, code);
        metadata.insert_bin(REFUSAL_DATA, MetadataValue::from_bytes(refusal.data.as_bytes()));
    }
    status
}

fn refusal_in(status: &Status) -> Option<v1::Refusal> {
    let code = status.metadata().get(REFUSAL_CODE)?.to_str().ok()?.to_owned();
    let data = status.metadata().get_bin(REFUSAL_DATA)?.to_bytes().ok()?;
    Some(v1::Refusal { code, data: String::from_utf8(data.into()).ok()? })
}

/// Converts `status` to an error. For a status from the transport or a proxy, the kind indicates whether a retry makes
/// sense.
pub fn from_status(status: &Status) -> Error {
    let text = |name| status.metadata().get(name).and_then(|value| value.to_str().ok());
    let named = text(KIND).and_then(|name| Kind::ALL.into_iter().find(|kind| kind.name() == name));
    let Some(kind) = named else { return foreign(status) };
    let error = Error::received(kind, status.message(), text(CAUSE));
    Error {
        retry_after_ms: text(RETRY_AFTER_MS).and_then(|ms| ms.parse().ok()),
        refusal: refusal_in(status).map(Box::new),
        ..error
    }
}

fn foreign(status: &Status) -> Error {
    let kind = match status.code() {
        Code::InvalidArgument | Code::OutOfRange | Code::Unimplemented => Kind::Invalid,
        Code::NotFound => Kind::NotFound,
        Code::Unauthenticated | Code::PermissionDenied => Kind::Denied,
        Code::AlreadyExists | Code::Aborted | Code::FailedPrecondition => Kind::Conflict,
        Code::ResourceExhausted => Kind::Exhausted,
        Code::Unavailable | Code::DeadlineExceeded | Code::Cancelled => Kind::Unavailable,
        // If the connection breaks during a call, the status has a source error.
        Code::Unknown | Code::Internal if status.source().is_some() => Kind::Unavailable,
        Code::Ok | Code::Unknown | Code::Internal | Code::DataLoss => Kind::Internal,
    };
    let message = match status.message() {
        "" => status.code().description(),
        message => message,
    };
    Error::new(kind, format!("gRPC: {message}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_round_trips() {
        for kind in Kind::ALL {
            for retry_after_ms in [None, Some(0), Some(7), Some(u64::MAX)] {
                let message = "key \"/ä/\u{0}\n%41\": reason; remedy";
                let error = Error { retry_after_ms, ..Error::new(kind, message) };
                assert_eq!(from_status(&to_status(&error)), error);
            }
        }
    }

    #[test]
    fn every_kind_round_trips_through_http_headers() {
        for kind in Kind::ALL {
            let error = Error::new(kind, "größer\nals % 100\u{1f980}").retry_after_ms(3);
            let mut headers = tonic::codegen::http::HeaderMap::new();
            assert!(to_status(&error).add_header(&mut headers).is_ok());
            let received = Status::from_header_map(&headers);
            assert_eq!(received.as_ref().map(from_status), Some(error));
        }
    }

    #[test]
    fn every_cause_round_trips() {
        for &cause in althing_protocol::Cause::ALL {
            let error = Error::conflict("in any words").because(cause);
            assert_eq!(from_status(&to_status(&error)).cause, Some(cause));
        }
    }

    #[test]
    fn a_refusal_round_trips() {
        let refusal = Some(Box::new(v1::Refusal { code: "taken".into(), data: "\"ä\"".into() }));
        let error = Error { refusal: refusal.clone(), ..Error::guest_failed("no") };
        assert_eq!(from_status(&to_status(&error)).refusal, refusal);
    }

    #[test]
    fn transport_errors_are_retryable() {
        let broken = Status::from_error(Box::new(std::io::Error::other("connection reset")));
        assert_eq!(from_status(&broken).kind, Kind::Unavailable);
        assert_eq!(from_status(&Status::unavailable("no")).kind, Kind::Unavailable);
        assert_eq!(from_status(&Status::unknown("panic")).kind, Kind::Internal);
        assert_eq!(from_status(&Status::unauthenticated("token")).kind, Kind::Denied);
    }
}
