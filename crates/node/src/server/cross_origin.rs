//! Requests of a page that another member has served. The page sends them when its own machine is dead.

use crate::reach::{Way, split};
use althing_address::Directory;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};

/// What such a page may send. A star does not cover `authorization`.
const PERMISSIONS: [(HeaderName, &str); 4] = [
    (header::ACCESS_CONTROL_ALLOW_METHODS, "*"),
    (header::ACCESS_CONTROL_ALLOW_HEADERS, "authorization, *"),
    (header::ACCESS_CONTROL_MAX_AGE, "600"),
    (HeaderName::from_static("access-control-allow-private-network"), "true"),
];

/// The origin of the request, if that is a member.
pub(super) fn member(headers: &HeaderMap, directory: &Directory, way: &Way) -> Option<HeaderValue> {
    let mut origins = headers.get_all(header::ORIGIN).iter();
    let origin = origins.next().filter(|_| way.is_encrypted && origins.next().is_none())?;
    let (host, port) = split(origin.to_str().ok()?.strip_prefix("https://")?, 443)?;
    directory.is_origin(&host, port).then(|| origin.clone())
}

/// The answer to a browser that asks whether it may send a request. It asks without the token.
pub(super) fn preflight(request: &Request) -> Option<Response> {
    let asks = request.headers().contains_key(header::ACCESS_CONTROL_REQUEST_METHOD);
    (asks && request.method() == Method::OPTIONS)
        .then(|| (StatusCode::NO_CONTENT, PERMISSIONS).into_response())
}

/// Lets the page at `origin` read an answer.
pub(super) fn allow(headers: &mut HeaderMap, origin: HeaderValue) {
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
    headers.append(header::VARY, HeaderValue::from_static("origin"));
}
