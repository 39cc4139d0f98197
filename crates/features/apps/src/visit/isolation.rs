//! Keeps an app apart from other origins. `SameSite` is not enough: under a DNS name, all apps are one site.

use super::cookies;
use crate::relay::{contains, retain};
use althing_protocol::{Error, Result};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::Response;

/// Prefixes of response headers that open the app to other origins, outlast it, affect its siblings, report the
/// addresses of sign-ins, or command a proxy.
const FORBIDDEN: [&str; 9] = [
    "access-control-",
    "alt-svc",
    "cdn-cache-control",
    "clear-site-data",
    "nel",
    "report-to",
    "strict-transport-security",
    "x-accel-",
    "x-sendfile",
];
const IMPOSED: [(&str, &str); 4] = [
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("origin-agent-cluster", "?1"),
    ("x-content-type-options", "nosniff"),
];

/// Whether a browser is loading a whole tab.
pub(super) fn is_navigation(method: &Method, headers: &HeaderMap) -> bool {
    let wants_html = || headers.get(header::ACCEPT).is_some_and(|it| contains(it, "text/html"));
    let is_document = match (text(headers, "sec-fetch-dest"), text(headers, "sec-fetch-mode")) {
        // The node's worker has passed it on. No other origin can cause these pairs.
        (Some("empty"), Some("navigate" | "same-origin")) => wants_html(),
        (Some(destination), _) => destination == "document",
        (None, Some(mode)) => mode == "navigate",
        (None, None) => wants_html(),
    };
    is_document && *method == Method::GET
}

/// Refuses everything that another origin can cause, except following a link.
pub(super) fn check_request(method: &Method, headers: &HeaderMap, own: &str) -> Result<()> {
    // A worker would see the tickets of later sign-ins, and would control the next app of this name.
    if headers.contains_key("service-worker") {
        return Err(Error::denied("apps cannot have service workers; remove the registration"));
    }
    let site = text(headers, "sec-fetch-site");
    let has_own_origin = match text(headers, "origin") {
        // The app's own forms send this under `Referrer-Policy: no-referrer`.
        Some("null") => site == Some("same-origin"),
        Some(origin) => origin == own,
        None => method.is_safe(),
    };
    let is_from_app = matches!(site, None | Some("same-origin" | "none"));
    if has_own_origin && (is_from_app || is_navigation(method, headers)) {
        return Ok(());
    }
    Err(Error::denied(format!(
        "this request does not come from the app's own origin; open {own}, or use a webhook for a program"
    )))
}

pub(super) fn confine_response(headers: &mut HeaderMap) {
    retain(headers, |name, value| match name.as_str() {
        "set-cookie" => cookies::may_set(value),
        name => !FORBIDDEN.iter().any(|prefix| name.starts_with(prefix)),
    });
    for (name, value) in IMPOSED {
        headers.insert(name, HeaderValue::from_static(value));
    }
    // Browsers enforce each policy, so the app's own can only add limits.
    headers.append(
        header::CONTENT_SECURITY_POLICY,
        HeaderValue::from_static("frame-ancestors 'self'"),
    );
    headers.entry(header::REFERRER_POLICY).or_insert(HeaderValue::from_static("same-origin"));
    let caching = private_caching(headers);
    headers.insert(header::CACHE_CONTROL, caching);
}

/// A browser that may not guess a type starts a download, or calls the site broken. axum's own 404 has no type.
pub(super) fn default_to_text(response: &mut Response) {
    // The type of a 304 would replace the cached one.
    if response.status() != StatusCode::NOT_MODIFIED {
        let text = HeaderValue::from_static("text/plain; charset=utf-8");
        response.headers_mut().entry(header::CONTENT_TYPE).or_insert(text);
    }
}

/// A proxy's cache would hand a response to people who have not signed in.
fn private_caching(headers: &HeaderMap) -> HeaderValue {
    let given = text(headers, "cache-control").unwrap_or("no-cache").to_ascii_lowercase();
    let is_kept = |it: &&str| !["public", "private", "s-maxage"].iter().any(|x| it.starts_with(x));
    let mut directives = vec!["private"];
    directives.extend(given.split(',').map(str::trim).filter(is_kept));
    HeaderValue::try_from(directives.join(", ")).unwrap_or(HeaderValue::from_static("no-store"))
}

fn text<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::relay::tests::headers;

    fn passes(method: Method, lines: &[&str]) -> bool {
        check_request(&method, &headers(lines), "https://shop.house.test").is_ok()
    }

    #[test]
    fn a_write_needs_the_own_origin() {
        assert!(passes(Method::POST, &["origin: https://shop.house.test"]));
        assert!(passes(Method::POST, &["origin: null", "sec-fetch-site: same-origin"]));
        assert!(!passes(Method::POST, &[]));
        for origin in ["null", "https://other.house.test", "https://shop.house.test:8443"] {
            assert!(!passes(Method::DELETE, &[&format!("origin: {origin}")]), "{origin}");
        }
    }

    #[test]
    fn a_sibling_can_only_link_to_the_app() {
        for destination in ["document", "iframe", "script", "image", "empty"] {
            let line = format!("sec-fetch-dest: {destination}");
            let passed = passes(Method::GET, &["sec-fetch-site: same-site", &line]);
            assert_eq!(passed, destination == "document", "{destination}");
        }
    }

    #[test]
    fn a_link_passes_through_the_worker_but_a_fetch_cannot_pose_as_one() {
        for mode in ["navigate", "cors", "no-cors"] {
            let line = format!("sec-fetch-mode: {mode}");
            let lines =
                ["sec-fetch-site: same-site", "sec-fetch-dest: empty", "accept: text/html", &line];
            assert_eq!(passes(Method::GET, &lines), mode == "navigate", "{mode}");
        }
    }

    #[test]
    fn service_workers_are_refused() {
        assert!(!passes(Method::GET, &["sec-fetch-site: same-origin", "service-worker: script"]));
    }

    #[test]
    fn an_app_cannot_loosen_its_isolation() {
        let mut response = headers(&[
            "access-control-allow-origin: *",
            "cache-control: Public, max-age=60",
            "content-security-policy: frame-ancestors *",
            "cross-origin-resource-policy: cross-origin",
            "set-cookie: a=1; Domain=house.test",
            "set-cookie: b=2",
        ]);
        confine_response(&mut response);
        assert!(!response.contains_key("access-control-allow-origin"));
        assert_eq!(response["cache-control"], "private, max-age=60");
        assert_eq!(response["cross-origin-resource-policy"], "same-origin");
        assert_eq!(response["set-cookie"], "b=2");
        assert_eq!(response.get_all("content-security-policy").iter().count(), 2);
    }
}
