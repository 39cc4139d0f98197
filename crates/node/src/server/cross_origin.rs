//! CORS for dashboards served by other members, which fail over to this node when their own is down.

use crate::reach::{ConnectionInfo, split};
use althing_address::Directory;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};

/// CORS preflight response headers. The `*` wildcard does not cover `authorization`.
const PERMISSIONS: [(HeaderName, &str); 4] = [
    (header::ACCESS_CONTROL_ALLOW_METHODS, "*"),
    (header::ACCESS_CONTROL_ALLOW_HEADERS, "authorization, *"),
    (header::ACCESS_CONTROL_MAX_AGE, "600"),
    (HeaderName::from_static("access-control-allow-private-network"), "true"),
];

/// Returns the request's `Origin` if it belongs to a member.
pub(super) fn member(
    headers: &HeaderMap,
    directory: &Directory,
    way: &ConnectionInfo,
) -> Option<HeaderValue> {
    let mut origins = headers.get_all(header::ORIGIN).iter();
    let origin = origins.next().filter(|_| way.is_encrypted && origins.next().is_none())?;
    let (host, port) = split(origin.to_str().ok()?.strip_prefix("https://")?, 443)?;
    directory.is_origin(&host, port).then(|| origin.clone())
}

/// Responds to a CORS preflight request. Browsers send these without the token.
pub(super) fn preflight(request: &Request) -> Option<Response> {
    let asks = request.headers().contains_key(header::ACCESS_CONTROL_REQUEST_METHOD);
    (asks && request.method() == Method::OPTIONS)
        .then(|| (StatusCode::NO_CONTENT, PERMISSIONS).into_response())
}

/// Adds the CORS headers that let `origin` read the response.
pub(super) fn allow(headers: &mut HeaderMap, origin: HeaderValue) {
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
    headers.append(header::VARY, HeaderValue::from_static("origin"));
}
