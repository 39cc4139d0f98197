//! The node's own responses at an app's host.

use althing_context::words::capital;
use althing_protocol::{Error, Kind};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{Html, IntoResponse as _, Response};

/// The address of such a response may hold a ticket, so the sandbox and the policies hide it from the app's scripts.
const HEADERS: [(&str, &str); 5] = [
    ("cache-control", "no-store"),
    (
        "content-security-policy",
        "sandbox; default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'",
    ),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

/// Explains `error` to a visitor.
pub fn error_page(error: &Error) -> Response {
    let (status, title) = match error.kind {
        Kind::Invalid => (StatusCode::BAD_REQUEST, "This address does not work"),
        Kind::Denied => (StatusCode::FORBIDDEN, "No access"),
        Kind::NotFound => (StatusCode::NOT_FOUND, "No such app"),
        _ => (StatusCode::SERVICE_UNAVAILABLE, "The app is not available"),
    };
    let mut response = page(status, title, &error.message);
    if status == StatusCode::SERVICE_UNAVAILABLE {
        response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
    }
    response
}

/// For a script or form, which cannot follow a redirect to the page.
pub(super) fn not_signed_in() -> Response {
    page(StatusCode::UNAUTHORIZED, "Not signed in", "reload the app in a browser to sign in")
}

pub(super) fn redirect(location: &str) -> Response {
    (StatusCode::SEE_OTHER, HEADERS, [(header::LOCATION, location)], ()).into_response()
}

fn page(status: StatusCode, title: &str, text: &str) -> Response {
    let text = capital(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let html = format!(
        r#"<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>{title}</title>
<main style="font: 1.1rem/1.5 system-ui, sans-serif; max-width: 34rem; margin: 3rem auto; padding: 1rem">
<h1>{title}</h1>
<p>{text}.</p>
<p><a href="/">Try again</a></p>
</main>
</html>
"#
    );
    (status, HEADERS, Html(html)).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_message_stays_text() {
        let response = error_page(&Error::denied("<b>&"));
        assert_eq!(response.status(), StatusCode::FORBIDDEN);
        let body = axum::body::to_bytes(response.into_body(), usize::MAX).await.unwrap();
        assert!(String::from_utf8_lossy(&body).contains("<p>&lt;b&gt;&amp;.</p>"));
    }
}
