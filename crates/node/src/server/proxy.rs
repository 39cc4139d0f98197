//! Support for reverse proxies in front of the node.
//!
//! A proxied request has two hops, and neither may cross a network unencrypted. Any client can send the headers read
//! here, so they never excuse plaintext from another machine.

use crate::reach::{ConnectionInfo, split};
use althing_protocol::{Error, Result};
use axum::body::HttpBody;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Version, header};
use axum::response::Response;
use std::net::IpAddr;

const FORWARDED: &str = "forwarded";
const FORWARDED_FOR: &str = "x-forwarded-for";
const FORWARDED_PROTO: &str = "x-forwarded-proto";
const PROXY_HEADERS: [&str; 4] = [FORWARDED, FORWARDED_FOR, FORWARDED_PROTO, "x-real-ip"];
/// Browsers send this header only to HTTPS and loopback URLs.
pub(super) const FETCH_SITE: &str = "sec-fetch-site";
const BUFFERING: HeaderName = HeaderName::from_static("x-accel-buffering");

/// How the visitor reached the proxy.
#[derive(PartialEq, Eq)]
enum Scheme {
    Https,
    Http,
    Unknown,
}

/// Describes the whole path from the visitor, given the last `hop`.
///
/// # Errors
/// `denied` if a proxied request has crossed a network unencrypted. A redirect would only loop through the proxy.
pub(super) fn visitor(request: &Request, hop: ConnectionInfo) -> Result<ConnectionInfo> {
    if !is_proxied(request, hop) {
        return Ok(hop);
    }
    if !hop.is_encrypted && !hop.is_from_here {
        return Err(Error::denied(
            "connection: is not encrypted, and comes from another machine; make the proxy connect to this node \
             with https://. If this request had a token or a password, make a new one: \
             others may have read it",
        ));
    }
    // A development server may forward requests that never leave this machine.
    if hop.is_from_here && is_local_plaintext(request.headers()) {
        return Ok(hop);
    }
    let remote = ConnectionInfo { is_encrypted: true, is_from_here: false, ..hop };
    match scheme(request.headers()) {
        Scheme::Https => Ok(remote),
        Scheme::Unknown if hop.is_encrypted => Ok(remote),
        // nginx reports nothing by default, and its owner decides how visitors reach it.
        Scheme::Unknown => Ok(hop),
        Scheme::Http => Err(Error::denied(
            "connection: reached the proxy unencrypted; use https://. If this request had a token or a password, \
             make a new one: others may have read it",
        )),
    }
}

/// Tells nginx to pass a streamed response on at once. It would otherwise hold events back, and spool downloads to its
/// disk.
pub(super) fn disable_buffering(mut response: Response) -> Response {
    if response.body().size_hint().exact().is_none() {
        response.headers_mut().insert(BUFFERING, HeaderValue::from_static("no"));
    }
    response
}

fn is_proxied(request: &Request, hop: ConnectionInfo) -> bool {
    let headers = request.headers();
    if PROXY_HEADERS.iter().any(|name| headers.contains_key(*name)) {
        return true;
    }
    if hop.is_encrypted {
        return false;
    }
    // nginx adds no header by default, so look for signs that the visitor connected to something else.
    let host = headers.get(header::HOST).and_then(|host| split(host.to_str().ok()?, 80));
    let is_for_network = host.is_some_and(|(name, _)| !is_loopback(&name));
    // HTTP/1.0 is nginx's default, and no browser uses it.
    is_for_network && (headers.contains_key(FETCH_SITE) || request.version() == Version::HTTP_10)
}

fn scheme(headers: &HeaderMap) -> Scheme {
    // In a chain of proxies, an inner one may have replaced the report of the outer one.
    if headers.contains_key(FETCH_SITE) { Scheme::Https } else { reported_scheme(headers) }
}

fn reported_scheme(headers: &HeaderMap) -> Scheme {
    let standard = items(headers, FORWARDED).filter_map(|item| {
        let (name, value) = item.split_once('=')?;
        name.eq_ignore_ascii_case("proto").then(|| value.trim_matches('"'))
    });
    match items(headers, FORWARDED_PROTO).chain(standard).next() {
        Some(scheme) if scheme.eq_ignore_ascii_case("https") => Scheme::Https,
        Some(_) => Scheme::Http,
        None => Scheme::Unknown,
    }
}

/// Whether the proxy reports a visitor on its own machine, and no TLS.
fn is_local_plaintext(headers: &HeaderMap) -> bool {
    headers.contains_key(FORWARDED_FOR)
        && items(headers, FORWARDED_FOR).all(is_loopback)
        && reported_scheme(headers) != Scheme::Https
}

fn is_loopback(host: &str) -> bool {
    host.rsplit('.').next() == Some("localhost")
        || host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback())
}

fn items<'a>(headers: &'a HeaderMap, name: &'static str) -> impl Iterator<Item = &'a str> {
    let texts = headers.get_all(name).into_iter().map(|value| value.to_str().unwrap_or_default());
    texts.flat_map(|text| text.split([',', ';'])).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use std::net::Ipv4Addr;

    const LOCAL: ConnectionInfo = ConnectionInfo {
        is_encrypted: false,
        is_from_here: true,
        local: IpAddr::V4(Ipv4Addr::LOCALHOST),
    };
    const REMOTE: ConnectionInfo = ConnectionInfo { is_from_here: false, ..LOCAL };
    const ENCRYPTED: ConnectionInfo = ConnectionInfo { is_encrypted: true, ..REMOTE };
    const HTTPS_REPORTS: [&str; 5] = [
        "x-forwarded-proto: https",
        "x-forwarded-proto: HTTPS, http",
        "forwarded: for=192.0.2.1;proto=\"https\"",
        "host: house.test\nsec-fetch-site: none",
        "x-forwarded-for: 127.0.0.1\nx-forwarded-proto: https",
    ];

    fn visit(hop: ConnectionInfo, headers: &str) -> Result<ConnectionInfo> {
        let mut request = axum::http::Request::builder();
        for line in headers.lines() {
            let (name, value) = line.split_once(": ").unwrap();
            request = request.header(name, value);
        }
        visitor(&request.body(Body::empty()).unwrap(), hop)
    }

    #[test]
    fn local_clients_stay_local() {
        for headers in [
            "host: 127.0.0.1:3000\nsec-fetch-site: none",
            "host: localhost:8300",
            "host: photos.localhost:8300",
            "host: pi.lan:3000",
            "x-forwarded-for: ::1\nx-forwarded-proto: http",
        ] {
            let way = visit(LOCAL, headers).unwrap();
            assert!(way.is_from_here && !way.is_encrypted, "{headers}");
        }
    }

    #[test]
    fn visitors_of_a_local_proxy_are_remote_and_need_https() {
        for headers in HTTPS_REPORTS {
            let way = visit(LOCAL, headers).unwrap();
            assert!(way.is_encrypted && !way.is_from_here, "{headers}");
        }
        for headers in [
            "x-forwarded-for: 127.0.0.1, 192.0.2.1\nx-forwarded-proto: http",
            "x-forwarded-proto: http",
            "forwarded: proto=http",
        ] {
            assert!(visit(LOCAL, headers).is_err(), "{headers}");
        }
    }

    #[test]
    fn a_local_proxy_need_not_report_a_scheme() {
        for headers in ["host: house.test", "host: 127.0.0.1:3000\nx-real-ip: 192.0.2.1"] {
            assert!(visit(LOCAL, headers).is_ok(), "{headers}");
        }
    }

    #[test]
    fn headers_never_admit_remote_plaintext() {
        for headers in HTTPS_REPORTS.into_iter().chain(["x-forwarded-for: 127.0.0.1"]) {
            assert!(visit(REMOTE, headers).is_err(), "{headers}");
        }
    }

    #[test]
    fn a_forwarded_port_is_not_a_proxy() {
        assert!(!visit(REMOTE, "host: 192.168.1.4:8300").unwrap().is_encrypted);
    }

    #[test]
    fn an_encrypted_hop_is_refused_only_for_a_plaintext_visitor() {
        assert!(visit(ENCRYPTED, "x-forwarded-for: 192.0.2.1").is_ok());
        assert!(visit(ENCRYPTED, "x-forwarded-proto: http").is_err());
    }
}
