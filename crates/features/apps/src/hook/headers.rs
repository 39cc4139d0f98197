//! Filters the headers of webhooks. They share the page's origin, so a response must never act as part of the page.

use crate::relay::{contains, retain};
use axum::http::{HeaderMap, HeaderValue, header};

/// The last three answer the handshakes of some senders.
const ALLOWED: [&str; 8] = [
    "allow",
    "content-encoding",
    "content-language",
    "content-length",
    "retry-after",
    "webhook-allowed-origin",
    "webhook-allowed-rate",
    "x-hook-secret",
];
/// No script or style is among these, because the page trusts those of its own origin.
const TYPES: [&str; 12] = [
    "application/json",
    "application/problem+json",
    "application/x-www-form-urlencoded",
    "application/xml",
    "image/jpeg",
    "image/png",
    "text/calendar",
    "text/csv",
    "text/event-stream",
    "text/html",
    "text/plain",
    "text/xml",
];
const IMPOSED: [(&str, &str); 5] = [
    ("cache-control", "no-store"),
    ("content-security-policy", "sandbox; default-src 'none'; frame-ancestors 'none'"),
    ("cross-origin-resource-policy", "same-origin"),
    ("referrer-policy", "no-referrer"),
    ("x-content-type-options", "nosniff"),
];

/// Removes the cookies of the page's host, and headers in which a proxy repeats the address: the app might log them.
pub(super) fn clean_request(headers: &mut HeaderMap, secret: &str) {
    retain(headers, |name, value| *name != header::COOKIE && !contains(value, secret));
}

pub(super) fn confine_response(headers: &mut HeaderMap) {
    let media_type = headers.get(header::CONTENT_TYPE).filter(|it| is_harmless(it)).cloned();
    retain(headers, |name, _| ALLOWED.contains(&name.as_str()));
    let bytes = HeaderValue::from_static("application/octet-stream");
    headers.insert(header::CONTENT_TYPE, media_type.unwrap_or(bytes));
    for (name, value) in IMPOSED {
        headers.insert(name, HeaderValue::from_static(value));
    }
}

fn is_harmless(media_type: &HeaderValue) -> bool {
    let text = media_type.to_str().unwrap_or_default();
    let essence = text.split(';').next().unwrap_or_default().trim();
    // Browsers use the last type of a list.
    !text.contains(',') && TYPES.iter().any(|known| known.eq_ignore_ascii_case(essence))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::relay::tests::headers;

    #[test]
    fn signatures_reach_the_app_but_cookies_and_the_secret_do_not() {
        let signature = "x-hub-signature-256: sha256=00";
        let mut sent = headers(&[signature, "cookie: a=b", "x-original-uri: /hooks/a/s3cret/ring"]);
        clean_request(&mut sent, "s3cret");
        assert_eq!(sent, headers(&[signature]));
    }

    #[test]
    fn a_response_cannot_act_as_the_page() {
        for (given, sent) in [
            ("application/json; charset=utf-8", "application/json; charset=utf-8"),
            ("text/javascript", "application/octet-stream"),
            ("text/plain;a=b, text/javascript", "application/octet-stream"),
        ] {
            let mut response = headers(&[
                &format!("content-type: {given}"),
                "set-cookie: a=b",
                "location: /",
                "clear-site-data: \"*\"",
                "content-security-policy: default-src *",
            ]);
            confine_response(&mut response);
            assert_eq!(response["content-type"], sent);
            assert!(contains(&response["content-security-policy"], "sandbox;"));
            assert_eq!(response.len(), IMPOSED.len() + 1);
        }
    }
}
