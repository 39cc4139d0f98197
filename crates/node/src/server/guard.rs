//! Who is let in at all.
//!
//! Any page in a browser can send requests to this node. Three things keep it out: it has no token; its Origin is not
//! ours; and a name that somebody else lets resolve to this machine (rebinding) is not a Host of ours.

use super::refusal::Refusal;
use super::{board, identity, own_pages, page, push};
use crate::host::Host;
use crate::reach::{Reach, Way};
use althing_operations::Caller;
use althing_protocol::{Error, Result};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use std::sync::Arc;

/// Served without a token, beside the page's assets and what a ticket opens: the page, whether the process
/// lives and takes requests, and what shows that this node is the right one. Only a hub's `/push` besides.
const OPEN_PATHS: [&str; 5] =
    ["/", "/healthz", "/readyz", identity::IDENTITY, identity::CERTIFICATE];
const GRPC: &str = "application/grpc";

pub(super) async fn watch(
    State(host): State<Arc<Host>>,
    mut request: Request,
    next: Next,
) -> Response {
    let is_grpc = request
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(GRPC.as_bytes()));
    let mut response = match admit(&host, &request) {
        Ok(caller) => {
            if let Some(caller) = caller {
                request.extensions_mut().insert(caller);
            }
            next.run(request).await
        }
        Err(refusal) if is_grpc => althing_rpc::to_status(&refusal.error).into_http(),
        Err(refusal) => refusal.into_response(),
    };
    let headers = response.headers_mut();
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

fn admit(host: &Host, request: &Request) -> Result<Option<Caller>, Refusal> {
    let way = request.extensions().get::<Way>();
    let way = way.ok_or_else(|| Error::internal("request: its connection is unknown"))?;
    let path = request.uri().path();
    // A push has no secret, and its signature names the realm. So any name of this machine will do.
    if path == althing_spokes::PUSH {
        push::hub(host)?;
        check_origin(request.headers(), &host.reach, way)?;
        return Ok(None);
    }
    let authority = request.uri().authority().map(|authority| authority.as_str());
    check_host(request.headers(), authority, &host.reach, way)?;
    check_encrypted(&host.reach, way)?;
    check_origin(request.headers(), &host.reach, way)?;
    let is_open =
        [page::ASSETS, board::PAGES, own_pages::PAGES].iter().any(|open| path.starts_with(open));
    if (is_open || path == "/") && !host.settings.has_page() {
        return Err(Error::not_found(
            "page: this node serves none; open the page of another node, or remove `enabled = false` from \
             [plugins.dashboard] of its configuration",
        )
        .into());
    }
    if is_open || OPEN_PATHS.contains(&path) {
        return Ok(None);
    }
    let token = bearer(request.headers());
    let refused = || Refusal::with_status(unknown_token(token), StatusCode::UNAUTHORIZED);
    token.and_then(|token| host.authenticate(token)).map(Some).ok_or_else(refused)
}

/// Others on the network may have read a request in the clear. So it is refused, even if it is right.
fn check_encrypted(reach: &Reach, way: &Way) -> Result<()> {
    if way.is_encrypted || way.is_from_here {
        return Ok(());
    }
    Err(Error::denied(format!(
        "connection: is not encrypted, and comes from another machine; use {}. If this request had a token, \
         make a new one: others may have read it",
        reach.url(way)
    )))
}

fn unknown_token(token: Option<&str>) -> Error {
    Error::denied(match token {
        Some(_) => {
            "token: is not valid here: it was revoked, or all its grants have expired, or it belongs to another \
             realm, or only the node that made it accepts it; `althing token new` makes one"
                .to_owned()
        }
        None => format!(
            "token: missing; send `authorization: Bearer TOKEN`, the one in \
             DATA/callers/{}.token or one that `althing token new` made",
            crate::callers::LOCAL
        ),
    })
}

fn bearer(headers: &HeaderMap) -> Option<&str> {
    let value = only(headers, header::AUTHORIZATION).ok()??;
    let (scheme, token) = value.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// HTTP/1 says where it wants to go in `Host`, HTTP/2 in the authority, and a client may say both.
fn check_host(
    headers: &HeaderMap,
    authority: Option<&str>,
    reach: &Reach,
    way: &Way,
) -> Result<()> {
    let host = only(headers, header::HOST)?;
    if authority.is_none() && host.is_none() {
        return Err(Error::denied(
            "host: missing; send the header `host` with this node's address",
        ));
    }
    match authority.into_iter().chain(host).find(|host| !reach.is_own(host, way)) {
        Some(foreign) => Err(Error::denied(format!(
            "host {foreign:?}: is not this node; use {}, or add the name to http.names of the node",
            reach.url(way)
        ))),
        None => Ok(()),
    }
}

fn check_origin(headers: &HeaderMap, reach: &Reach, way: &Way) -> Result<()> {
    let Some(origin) = only(headers, header::ORIGIN)? else { return Ok(()) };
    // Something before the node may do the encryption for it.
    let encrypted = origin.strip_prefix("https://");
    let plain = origin.strip_prefix("http://").filter(|_| !way.is_encrypted);
    if encrypted.or(plain).is_some_and(|host| reach.is_own(host, way)) {
        return Ok(());
    }
    Err(Error::denied(format!(
        "origin {origin:?}: pages from elsewhere may not use this node; open {}",
        reach.url(way)
    )))
}

/// The value of a header that must not be there twice.
fn only(headers: &HeaderMap, name: HeaderName) -> Result<Option<&str>> {
    let mut values = headers.get_all(&name).iter();
    let first = values.next();
    if values.next().is_some() {
        return Err(Error::invalid(format!("header {name}: appears twice; send it once")));
    }
    let text = first.map(|value| value.to_str()).transpose();
    text.map_err(|_| Error::invalid(format!("header {name}: has bytes that are not ASCII text")))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::reach::tests::{reach, way};

    fn headers(pairs: &[(HeaderName, &'static str)]) -> HeaderMap {
        let mut headers = HeaderMap::new();
        for (name, value) in pairs {
            headers.append(name, HeaderValue::from_static(value));
        }
        headers
    }

    #[test]
    fn host_and_authority_must_both_be_ours() {
        let own = "127.0.0.1:3000";
        let check = |headers: &HeaderMap, authority: Option<&str>| {
            check_host(headers, authority, &reach(3000), &way("127.0.0.1", false))
        };
        let foreign = headers(&[(header::HOST, "evil.example:3000")]);
        assert!(check(&foreign, None).is_err());
        assert!(check(&foreign, Some(own)).is_err());
        assert!(check(&HeaderMap::new(), Some(own)).is_ok());
        assert!(check(&HeaderMap::new(), None).is_err());
        let twice = headers(&[(header::HOST, own), (header::HOST, "evil.example")]);
        assert!(check(&twice, None).is_err());
    }

    #[test]
    fn what_comes_in_the_clear_from_elsewhere_is_refused() {
        let from_here = way("192.168.1.4", false);
        let from_elsewhere = Way { is_from_here: false, ..from_here };
        assert!(check_encrypted(&reach(3000), &from_here).is_ok());
        assert!(check_encrypted(&reach(3000), &from_elsewhere).is_err());
        let encrypted = Way { is_encrypted: true, ..from_elsewhere };
        assert!(check_encrypted(&reach(3000), &encrypted).is_ok());
    }

    #[test]
    fn origins() {
        let check = |origin: &'static str, is_encrypted| {
            let way = way("192.168.1.4", is_encrypted);
            check_origin(&headers(&[(header::ORIGIN, origin)]), &reach(3000), &way).is_ok()
        };
        for own in ["http://127.0.0.1:3000", "http://localhost:3000", "https://pi.example.org"] {
            assert!(check(own, false), "{own}");
        }
        assert!(check("https://pi.lan:3000", true) && check("https://192.168.1.4:3000", true));
        for foreign in
            ["null", "https://localhost:1", "http://localhost:8080", "http://evil.example"]
        {
            assert!(!check(foreign, false) && !check(foreign, true), "{foreign}");
        }
        assert!(
            !check("http://pi.lan:3000", true),
            "anybody may write a page that is not encrypted"
        );
    }

    #[test]
    fn bearers() {
        let of = |value| headers(&[(header::AUTHORIZATION, value)]);
        assert_eq!(bearer(&of("Bearer abc")), Some("abc"));
        assert_eq!(bearer(&of("bearer  abc ")), Some("abc"));
        assert_eq!(bearer(&of("Basic abc")), None);
        assert_eq!(bearer(&of("abc")), None);
    }
}
