//! Serves the embedded dashboard files without authentication.
//!
//! The files contain no secrets or realm data. The dashboard fetches its data like any other client, using the token
//! stored in the browser.

use super::{etag::is_cached, refusal::Reply};
use crate::host::Host;
use althing_address::Member;
use althing_protocol::Error;
use axum::extract::State;
use axum::http::{HeaderMap, HeaderName, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use std::sync::Arc;

/// URL prefix for the dashboard's assets.
pub(super) const ASSETS: &str = "/assets/";
/// Path of the service worker, which loads the dashboard while its node is down. A service worker's scope is limited to
/// its own directory.
pub(super) const WORKER: &str = "/sw.js";
/// Path of the web app manifest, which defines the home screen icon.
pub(super) const MANIFEST: &str = "/manifest.webmanifest";

/// An embedded dashboard file.
struct File {
    path: &'static str,
    bytes: &'static [u8],
    gzip: Option<&'static [u8]>,
    /// Whether the file name is content-hashed, so that browsers can cache it forever.
    is_hashed: bool,
}

const FILES: &[File] = include!(concat!(env!("OUT_DIR"), "/site.rs"));

/// Allows scripts, styles, requests and frames from this origin only, and forbids embedding the page.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
    font-src 'self'; frame-src 'self'; worker-src 'self'; manifest-src 'self'; base-uri 'none'; form-action 'none'; \
    frame-ancestors 'none'; connect-src 'self'";

/// Response headers sent with every file.
pub(super) const HEADERS: [(HeaderName, &str); 5] = [
    (header::CONTENT_SECURITY_POLICY, POLICY),
    (header::REFERRER_POLICY, "no-referrer"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    (header::VARY, "accept-encoding"),
];

pub(super) async fn file(
    State(host): State<Arc<Host>>,
    uri: Uri,
    asked: HeaderMap,
) -> Reply<Response> {
    let path = uri.path();
    let file = FILES.iter().find(|file| file.path == path).ok_or_else(|| {
        Error::not_found(format!("path {path:?}: is not a file of the page; reload the page"))
    })?;
    Ok(file.answer(&asked, &policy(&host)))
}

/// Builds the content security policy, which also allows requests to other members and playing their videos.
fn policy(host: &Host) -> String {
    let members = member_sources(host);
    format!("{POLICY}{members}; media-src 'self'{members}")
}

/// Returns the members' origins, each preceded by a space.
fn member_sources(host: &Host) -> String {
    if !host.reach.is_on_network() {
        return String::new();
    }
    let address = &host.features.address;
    let directory = address.directory();
    let urls = directory.members.iter().map(Member::url).chain(address.url());
    // CSP source lists cannot express IPv6 addresses.
    urls.filter(|url| !url.contains('[')).fold(String::new(), |sources, url| sources + " " + &url)
}

impl File {
    fn answer(&self, asked: &HeaderMap, policy: &str) -> Response {
        // Include the policy in the ETag, because browsers may cache it with the page.
        let hash = blake3::Hasher::new().update(self.bytes).update(policy.as_bytes()).finalize();
        // A weak ETag, because the compressed bytes differ.
        let tag = format!("W/\"{}\"", &hash.to_hex()[..16]);
        let keep = if self.is_hashed { "public, max-age=31536000, immutable" } else { "no-cache" };
        let own = [
            (header::CONTENT_TYPE, kind_of(self.path)),
            (header::CACHE_CONTROL, keep),
            (header::ETAG, tag.as_str()),
            (header::CONTENT_SECURITY_POLICY, policy),
        ];
        if is_cached(asked, &tag) {
            return (StatusCode::NOT_MODIFIED, HEADERS, own, ()).into_response();
        }
        let gzip = self.gzip.filter(|_| takes_gzip(asked));
        let encoding = gzip.map(|_| [(header::CONTENT_ENCODING, "gzip")]);
        (HEADERS, own, encoding, gzip.unwrap_or(self.bytes)).into_response()
    }
}

pub(super) fn kind_of(path: &str) -> &'static str {
    match path.rsplit_once('.').map(|(_, ending)| ending.to_ascii_lowercase()).as_deref() {
        None | Some("html" | "htm") => "text/html; charset=utf-8",
        Some("js" | "mjs") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        Some("jpg" | "jpeg") => "image/jpeg",
        Some("woff2") => "font/woff2",
        Some("json" | "webmanifest") => "application/json",
        Some(_) => "application/octet-stream",
    }
}

/// Iterates over the items of a comma-separated header.
fn values(headers: &HeaderMap, name: HeaderName) -> impl Iterator<Item = &str> {
    let texts = headers.get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    texts.flat_map(|text| text.split(',')).map(str::trim)
}

fn takes_gzip(asked: &HeaderMap) -> bool {
    values(asked, header::ACCEPT_ENCODING).any(|item| {
        let (coding, quality) = item.split_once(';').unwrap_or((item, ""));
        let quality = quality.trim().strip_prefix("q=").map_or(Ok(1.0), str::parse::<f32>);
        coding.trim().eq_ignore_ascii_case("gzip") && quality.is_ok_and(|quality| quality > 0.0)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::http::HeaderValue;

    fn asking(name: HeaderName, value: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(name, HeaderValue::from_static(value))])
    }

    #[test]
    fn gzip_is_used_only_if_the_client_accepts_it() {
        for (value, takes) in [
            ("gzip", true),
            ("br, GZIP;q=0.5", true),
            ("gzip;q=0", false),
            ("gzip;q=0.000", false),
            ("identity", false),
            ("xgzip", false),
            ("", false),
        ] {
            assert_eq!(takes_gzip(&asking(header::ACCEPT_ENCODING, value)), takes, "{value:?}");
        }
        assert!(!takes_gzip(&HeaderMap::new()));
    }

    #[test]
    fn hashed_files_are_cached_and_the_page_is_revalidated() {
        let file = |path, is_hashed| File { path, bytes: b"x", gzip: Some(b"z"), is_hashed };
        let script = file("/assets/a-1.js", true).answer(&HeaderMap::new(), POLICY);
        assert!(
            script.headers()[header::CACHE_CONTROL].to_str().is_ok_and(|v| v.contains("immutable"))
        );
        assert_eq!(script.headers()[header::CONTENT_TYPE], "text/javascript; charset=utf-8");
        let page = file("/", false).answer(&asking(header::ACCEPT_ENCODING, "gzip"), POLICY);
        assert_eq!(page.headers()[header::CACHE_CONTROL], "no-cache");
        assert_eq!(page.headers()[header::CONTENT_ENCODING], "gzip");
        let mut again = HeaderMap::new();
        again.insert(header::IF_NONE_MATCH, page.headers()[header::ETAG].clone());
        let known = file("/", false).answer(&again, POLICY);
        assert_eq!(known.status(), StatusCode::NOT_MODIFIED);
        assert!(!known.headers().contains_key(header::CONTENT_ENCODING));
        // Browsers also update the policy from a 304 response.
        let any = asking(header::IF_NONE_MATCH, "*");
        let known = file("/", false).answer(&any, "with members");
        assert_eq!(known.headers()[header::CONTENT_SECURITY_POLICY], "with members");
    }
}
