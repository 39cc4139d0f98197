//! The node's cookies at an app's host, which the app can neither read nor set.

use crate::limits::SESSION_LIFE_S;
use axum::http::{HeaderMap, HeaderValue, header};

/// Browsers accept such a cookie only from its own host, so a sibling app cannot plant one.
const HOST_PREFIX: &str = "__Host-";
/// The start of the names of our cookies.
const RESERVED: &str = "althing";

/// A cookie of the node.
#[derive(Clone, Copy)]
pub(super) struct Cookie {
    name: &'static str,
    life_s: u64,
}

pub(super) const SESSION: Cookie = Cookie { name: "althing-app", life_s: SESSION_LIFE_S };
/// Marks the browser that began a sign-in. It lasts while a person looks for their token.
pub(super) const STATE: Cookie = Cookie { name: "althing-state", life_s: 3_600 };

impl Cookie {
    pub(super) fn get(self, headers: &HeaderMap, is_encrypted: bool) -> Option<&str> {
        let with_prefix = |prefix: &str| {
            pairs(headers).find_map(|pair| {
                let pair = str::from_utf8(pair).ok()?;
                pair.strip_prefix(prefix)?.strip_prefix(self.name)?.strip_prefix('=')
            })
        };
        with_prefix(HOST_PREFIX).or_else(|| with_prefix("").filter(|_| !is_encrypted))
    }

    /// Not every browser accepts a secure cookie from `http://NAME.localhost`, so there it has an ordinary twin.
    pub(super) fn set(self, headers: &mut HeaderMap, is_encrypted: bool, value: &str) {
        let Self { name, life_s } = self;
        let plain = format!("{name}={value}; Path=/; Max-Age={life_s}; HttpOnly; SameSite=Lax");
        let secure = format!("{HOST_PREFIX}{plain}; Secure");
        let lines = [secure].into_iter().chain((!is_encrypted).then_some(plain));
        for line in lines.filter_map(|line| HeaderValue::try_from(line).ok()) {
            headers.append(header::SET_COOKIE, line);
        }
    }

    pub(super) fn clear(self, headers: &mut HeaderMap, is_encrypted: bool) {
        Self { life_s: 0, ..self }.set(headers, is_encrypted, "");
    }
}

/// Leaves only the app's own cookies in a request. They come in one line, even if HTTP/2 has split them.
pub(super) fn remove_ours(headers: &mut HeaderMap) {
    let kept: Vec<_> = pairs(headers).filter(|pair| !is_ours(pair)).collect();
    let line = HeaderValue::from_bytes(&kept.join(b"; ".as_slice())).ok();
    match line.filter(|line| !line.is_empty()) {
        Some(line) => headers.insert(header::COOKIE, line),
        None => headers.remove(header::COOKIE),
    };
}

/// Whether an app may send this `Set-Cookie` line.
pub(super) fn may_set(line: &HeaderValue) -> bool {
    // Some clients take a comma as the start of another cookie.
    line.as_bytes().split(|byte| *byte == b',').all(|cookie| {
        let mut attributes = cookie.split(|byte| *byte == b';').skip(1);
        !is_ours(cookie) && !attributes.any(|attribute| after(attribute, "domain").is_some())
    })
}

fn is_ours(pair: &[u8]) -> bool {
    // Browsers send the nameless cookie `=a=b` back as `a=b`.
    let pair = after(pair, "=").unwrap_or(pair);
    after(after(pair, HOST_PREFIX).unwrap_or(pair), RESERVED).is_some()
}

/// Strips leading spaces and `prefix`, ignoring case.
fn after<'a>(text: &'a [u8], prefix: &str) -> Option<&'a [u8]> {
    let (start, rest) = text.trim_ascii_start().split_at_checked(prefix.len())?;
    start.eq_ignore_ascii_case(prefix.as_bytes()).then_some(rest)
}

/// Works on bytes, because an app's cookie need not be ASCII.
fn pairs(headers: &HeaderMap) -> impl Iterator<Item = &[u8]> {
    let lines = headers.get_all(header::COOKIE).into_iter();
    lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b';')).map(<[u8]>::trim_ascii)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::relay::tests::headers;

    #[test]
    fn the_app_sees_only_its_own_cookies() {
        let mut sent = headers(&["cookie: a=ü; __Host-althing-app=x", "cookie: althing-app=y;b=2"]);
        assert_eq!(SESSION.get(&sent, true), Some("x"));
        remove_ours(&mut sent);
        assert_eq!(sent, headers(&["cookie: a=ü; b=2"]));
    }

    #[test]
    fn the_ordinary_twin_counts_only_without_tls() {
        let sent = headers(&["cookie: althing-app=y"]);
        assert_eq!(SESSION.get(&sent, false), Some("y"));
        assert_eq!(SESSION.get(&sent, true), None);
    }

    #[test]
    fn an_app_sets_neither_our_cookies_nor_those_of_other_hosts() {
        for (line, is_allowed) in [
            ("domain=1; Expires=Wed, 01 Jan 2031 00:00:00 GMT; HttpOnly", true),
            ("__Host-althing-app=x; Secure; Path=/", false),
            ("__HOST-Althing-state =x", false),
            ("= althing-app=x", false),
            ("a=1, althing-app=x", false),
            ("a=1;\tDOMAIN =example.org", false),
        ] {
            assert_eq!(may_set(&HeaderValue::from_static(line)), is_allowed, "{line}");
        }
    }
}
