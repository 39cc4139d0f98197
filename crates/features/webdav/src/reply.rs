//! Responses, and errors with the statuses that WebDAV clients act on.

use crate::Agent;
use althing_protocol::{Cause, Error, Kind, Result};
use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use http::{HeaderValue, StatusCode, header};

pub(crate) type Answer<T> = Result<T, Refusal>;

/// Why a request was not carried out.
#[derive(Debug)]
pub(crate) enum Refusal {
    Node(Error),
    /// The protocol prescribes the status.
    Protocol(StatusCode, String),
}

impl Refusal {
    pub(crate) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self::Protocol(status, message.into())
    }

    /// Gives a write that lost a race the same status as one whose condition was false from the start.
    pub(crate) fn of_write(error: Error, is_conditional: bool) -> Self {
        if is_conditional && error.kind == Kind::Conflict {
            return Self::new(StatusCode::PRECONDITION_FAILED, error.message);
        }
        Self::Node(error)
    }
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self::Node(error)
    }
}

/// The WebDAV response to `agent` for an error.
pub fn refuse(error: Error, agent: Agent) -> Response {
    let status = match error.kind {
        _ if error.is(Cause::DiskFull) => StatusCode::INSUFFICIENT_STORAGE,
        Kind::Invalid => StatusCode::BAD_REQUEST,
        Kind::NotFound => StatusCode::NOT_FOUND,
        // In WebDAV, 409 says that a folder is missing.
        Kind::Denied | Kind::Conflict => StatusCode::FORBIDDEN,
        // A Mac retries nothing, and would take the file for deleted. This status makes it say that the file is busy.
        Kind::Exhausted | Kind::Unavailable | Kind::Internal if agent == Agent::Mac => {
            StatusCode::LOCKED
        }
        Kind::Exhausted => StatusCode::TOO_MANY_REQUESTS,
        // Clients would retry a 500, although the transform fails again.
        Kind::GuestFailed | Kind::ContractViolation => StatusCode::UNPROCESSABLE_ENTITY,
        Kind::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Kind::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    };
    let mut response = text(status, &error.message);
    if matches!(status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE) {
        let seconds = error.retry_after_ms.unwrap_or(0).div_ceil(1_000).max(1);
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from(seconds));
    }
    response
}

pub(crate) fn text(status: StatusCode, message: &str) -> Response {
    (status, format!("{message}\n")).into_response()
}

pub(crate) fn document(status: StatusCode, root: &str) -> Response {
    let body = Body::from(format!(r#"<?xml version="1.0" encoding="utf-8"?>{root}"#));
    (status, [(header::CONTENT_TYPE, "application/xml; charset=utf-8")], body).into_response()
}

/// The response to a write.
pub(crate) fn written(has_replaced: bool) -> Response {
    let status = if has_replaced { StatusCode::NO_CONTENT } else { StatusCode::CREATED };
    status.into_response()
}

/// Turns an error of one of these `kinds` into `None`.
pub(crate) fn except<T>(kinds: &[Kind], result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(error) if kinds.contains(&error.kind) => Ok(None),
        result => result.map(Some),
    }
}
