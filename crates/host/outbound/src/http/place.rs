//! Maps URLs to grant paths, e.g. `node/http_get` at `https://HOST[:PORT]/PATH`.
//!
//! The grant table compares whole segments. So a grant at `https://a.example` covers neither `https://a.example.org`
//! nor `https://a.example:8443`.

use super::{Method, Url};
use crate::credentials::HOST_BYTES_MAX;
use althing_operations::text::on_one_line;
use althing_protocol::{Error, RequiredGrant, Result};
use percent_encoding::percent_decode_str;
use std::net::IpAddr;

/// The program name used in HTTP grants.
pub const PROGRAM: &str = "node";
/// The prefix of each grant's method. The HTTP method follows, in lower case.
pub const METHODS: &str = "http_";
/// Grant method that allows loopback, private and link-local addresses, for one origin or IP address.
pub const PRIVATE: &str = "http_private";
/// Maximum length of a URL.
pub const URL_BYTES_MAX: usize = 8 << 10;
const METHOD_BYTES_MAX: usize = 32;

/// Parses an HTTP method, ignoring case.
///
/// # Errors
/// `invalid` for an unsupported method.
pub fn method(name: &str) -> Result<Method> {
    let upper = name.to_ascii_uppercase();
    let is_word = upper.len() <= METHOD_BYTES_MAX
        && upper.bytes().all(|byte| byte.is_ascii_uppercase() || byte == b'-');
    // CONNECT opens a tunnel, TRACE echoes the credential, and PRIVATE would collide with `http_private`.
    let is_sent = is_word && !matches!(upper.as_str(), "CONNECT" | "TRACE" | "TRACK" | "PRIVATE");
    Method::from_bytes(upper.as_bytes()).ok().filter(|_| is_sent).ok_or_else(|| {
        let name = on_one_line(name, METHOD_BYTES_MAX);
        Error::invalid(format!("method {name:?}: is not supported; use one like GET or POST"))
    })
}

/// The grant's method name. HEAD reveals less than GET, so it has no grant of its own.
pub fn granted_as(method: &Method) -> String {
    let name = if method == Method::HEAD { "GET" } else { method.as_str() };
    format!("{METHODS}{}", name.to_ascii_lowercase())
}

/// Rejects URLs that cannot be expressed as a grant path. The error omits the URL.
pub(super) fn check(url: &Url) -> Result<()> {
    let is_label = |label: &str| {
        !label.is_empty()
            && label.bytes().all(|it| it.is_ascii_alphanumeric() || b"-_".contains(&it))
    };
    let is_name = |name: &str| name.len() <= HOST_BYTES_MAX && name.split('.').all(is_label);
    let fault = if !matches!(url.scheme(), "http" | "https") {
        "is not HTTP; use an address like https://HOST/PATH"
    } else if !url.username().is_empty() || url.password().is_some() {
        "has a user or a password; store them as a credential"
    } else if !url.domain().is_none_or(is_name) {
        "has a malformed host; use a name like api.example.com, without a dot at its end"
    } else if url.as_str().len() > URL_BYTES_MAX {
        "is longer than 8 KiB; send the data as a body"
    } else {
        return Ok(());
    };
    Err(Error::invalid(format!("the address {fault}")))
}

/// Formats `url` as `SCHEME://HOST[:PORT]`, omitting the default port.
pub(super) fn origin(url: &Url) -> String {
    let port = url.port().map(|port| format!(":{port}")).unwrap_or_default();
    format!("{}://{}{port}", url.scheme(), url.host_str().unwrap_or_default())
}

/// The host, if it is an IP address.
pub(super) fn literal(host: &str) -> Option<IpAddr> {
    host.trim_start_matches('[').trim_end_matches(']').parse().ok()
}

/// Returns the grant required for a request. The query string is ignored.
pub(super) fn need(method: &Method, url: &Url) -> RequiredGrant {
    // A path that may contain traversal requires a grant for the entire host.
    let path = if may_contain_traversal(url.path()) { "/" } else { url.path() };
    RequiredGrant::new(PROGRAM, granted_as(method)).at(format!("{}{path}", origin(url)))
}

/// Detects path traversal that some servers resolve, such as `..%2f`, `..;` and `%252e%252e`. The URL parser already
/// handles `..` and `%2e%2e`.
fn may_contain_traversal(path: &str) -> bool {
    let once = percent_decode_str(path).decode_utf8_lossy();
    let twice = percent_decode_str(&once).decode_utf8_lossy();
    twice.split(['/', '\\', ';', '?', '#', '\0']).any(|segment| segment.trim() == "..")
}

/// The wildcard grants that also satisfy `need`: the same one at `*.PARENT`, for each parent domain.
pub fn wider(need: &RequiredGrant) -> Vec<RequiredGrant> {
    let place = String::from_utf8_lossy(&need.path);
    let is_http = need.program == PROGRAM && need.method.starts_with(METHODS);
    let Some((scheme, rest)) = place.split_once("://").filter(|_| is_http) else {
        return Vec::new();
    };
    let (host, behind) = rest.split_at(rest.find([':', '/']).unwrap_or(rest.len()));
    if host.starts_with('[') || literal(host).is_some() {
        return Vec::new();
    }
    let parents = host.match_indices('.').map(|(dot, _)| &host[dot..]);
    parents.map(|parent| need.clone().at(format!("{scheme}://*{parent}{behind}"))).collect()
}

/// An item of `allowed_domains`: `[METHOD ...] [SCHEME://][*.]HOST[:PORT][/PATH]`.
#[derive(Debug, PartialEq, Eq)]
pub struct Allowed {
    /// The HTTP methods listed.
    pub methods: Vec<Method>,
    /// Grant path for access to private addresses.
    pub origin: String,
    /// Grant path for requests.
    pub prefix: String,
}

impl Allowed {
    /// Parses an `allowed_domains` item. The scheme defaults to `https`.
    ///
    /// # Errors
    /// `invalid`, naming the item.
    pub fn parse(item: &str) -> Result<Self> {
        Self::read(item).map_err(|error| {
            Error::invalid(format!("{:?}: {}", on_one_line(item, HOST_BYTES_MAX), error.message))
        })
    }

    fn read(item: &str) -> Result<Self> {
        let malformed = || {
            Error::invalid(
                "is not a valid destination; use one like api.example.com or GET https://*.example.com:8443/v1",
            )
        };
        let (methods, place) = item.trim().rsplit_once(' ').unwrap_or(("", item.trim()));
        let methods = methods.split([' ', ',']).filter(|name| !name.is_empty());
        let (scheme, rest) = place.split_once("://").unwrap_or(("https", place));
        let (star, rest) = rest.strip_prefix("*.").map_or(("", rest), |rest| ("*.", rest));
        if rest.contains(['*', '?', '#']) || rest.starts_with(['/', '\\']) {
            return Err(malformed());
        }
        let url = Url::parse(&format!("{scheme}://{rest}")).map_err(|_| malformed())?;
        check(&url)?;
        if may_contain_traversal(url.path()) || (!star.is_empty() && url.domain().is_none()) {
            return Err(malformed());
        }
        let origin = origin(&url).replacen("://", &format!("://{star}"), 1);
        let prefix = format!("{origin}{}", url.path().trim_end_matches('/'));
        Ok(Self { methods: methods.map(method).collect::<Result<_>>()?, origin, prefix })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::is_prefix;

    #[test]
    fn allowed_domain_permits_only_matching_urls() {
        let table = [
            ("a.example", "https://a.example", true),
            ("A.Example:443/", "HTTPS://a.EXAMPLE:443/x?y#z", true),
            ("a.example", "http://a.example/", false),
            ("a.example", "https://a.example:8443/", false),
            ("a.example", "https://a.example.evil.example/", false),
            ("a.example", "https://b.a.example/", false),
            ("a.example", "https://evil.example\\@a.example/", false),
            ("*.a.example", "https://c.b.a.example/x", true),
            ("*.a.example", "https://a.example/", false),
            ("*.a.example", "https://ba.example/", false),
            ("*.a.example", "https://evil.example/.a.example", false),
            ("*.a.example:8443/v1", "https://b.a.example:8443/v1/x", true),
            ("*.a.example:8443/v1", "https://b.a.example/v1/x", false),
            ("http://127.0.0.1:81", "http://0x7f.1:81/", true),
            ("http://[::1]:81", "http://[0:0::1]:81/", true),
            ("a.example/v1/", "https://a.example/v1", true),
            ("a.example/v1", "https://a.example/v1/a%2Fb..c", true),
            ("a.example/v1", "https://a.example/v10", false),
            ("a.example/v1", "https://a.example/v1/../admin", false),
            ("a.example/v1", "https://a.example/v1/%2e%2E/admin", false),
            ("a.example/v1", "https://a.example/v1/..%2fadmin", false),
            ("a.example/v1", "https://a.example/v1/..%5cadmin", false),
            ("a.example/v1", "https://a.example/v1/..;/admin", false),
            ("a.example/v1", "https://a.example/v1/%252e%252e/admin", false),
            ("a.example", "https://a.example/v1/..;/admin", true),
        ];
        for (item, url, is_open) in table {
            let prefix = Allowed::parse(item).unwrap().prefix;
            let need = need(&Method::GET, &url.parse().unwrap());
            let mut all = wider(&need).into_iter().chain([need]);
            let opens = all.any(|need| is_prefix(prefix.as_bytes(), &need.path));
            assert_eq!(opens, is_open, "{item} and {url}");
        }
        assert!(wider(&need(&Method::GET, &"http://127.0.0.1/".parse().unwrap())).is_empty());
    }

    #[test]
    fn malformed_allowed_domains_are_rejected() {
        let long = format!("a.example/{}", "a".repeat(URL_BYTES_MAX));
        let items = "|*|*.|a.*.example|*a.example|a.example/v1/*|a.example?x|/a.example|a.example.|\
            a..example|ftp://a.example|me:pw@a.example|a.example:99999|*.127.0.0.1|TRACE a.example|\
            a.example b.example";
        for item in items.split('|').chain([long.as_str()]) {
            assert!(Allowed::parse(item).is_err(), "{item}");
        }
        let methods = Allowed::parse(" get, POST a.example ").unwrap().methods;
        assert_eq!(methods, [Method::GET, Method::POST]);
    }
}
