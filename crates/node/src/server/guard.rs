//! Authenticates requests before they reach a route.
//!
//! Any web page can send requests to this node. Three checks block them: the token, the `Origin` header, and the `Host`
//! header (against DNS rebinding).

use super::app_connections::Slot;
use super::apps::Destination;
use super::refusal::Refusal;
use super::{board, cross_origin, identity, own_pages, page, proxy, push, sign_in, webdav};
use crate::catching_up::behind;
use crate::host::Host;
use crate::reach::{ConnectionInfo, Reach, split};
use althing_address::{Directory, Names};
use althing_operations::{Caller, Freshness};
use althing_protocol::{BEARER_PREFIX, Error, Result};
use axum::extract::{Request, State};
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Redirect, Response};
use futures::FutureExt as _;
use std::sync::Arc;

/// Paths that need no token: liveness, readiness, proof of the node's identity, and sign-in by a code. The only others
/// are page files, ticket addresses, webhooks, a hub's `/push`, and WebDAV, which checks device passwords.
const OPEN_PATHS: [&str; 6] = [
    "/healthz",
    "/readyz",
    identity::IDENTITY,
    identity::CERTIFICATE,
    identity::AUTHORITY,
    sign_in::REDEEM,
];
const GRPC: &str = "application/grpc";

/// How to handle an accepted request.
enum Admission {
    /// Forward the request to its route. The caller is `None` for public routes.
    Enters(Option<Caller>),
    /// Respond directly, without routing.
    Answered(Response),
    /// The state that this node has applied does not know the request's token.
    UnknownToken,
}

pub(super) async fn watch(
    State(host): State<Arc<Host>>,
    mut request: Request,
    next: Next,
) -> Response {
    let Some(way) = request.extensions().get::<ConnectionInfo>().copied() else {
        return Refusal::from(Error::internal("request: its connection is unknown"))
            .into_response();
    };
    if let Some(destination) = Destination::of(&host, &request, &way) {
        if let Err(error) = host.check_serves(None).await {
            return Refusal::from(error).into_response();
        }
        return destination.serve(host, way, request).boxed().await;
    }
    if let Some(slot) = request.extensions().get::<Arc<Slot>>() {
        slot.keep_open();
    }
    let is_grpc = request
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(GRPC.as_bytes()));
    let directory = host.features.address.directory();
    let member = cross_origin::member(request.headers(), &directory, &way);
    let mut admission = admit(&host, &directory, &request, &way, member.is_some());
    // The token may be newer than this node's state, above all after a restart. A client takes a refusal as final.
    if matches!(admission, Ok(Admission::UnknownToken)) {
        admission = match host.realm.view(Freshness::Linearizable).boxed().await {
            Ok(_) => admit(&host, &directory, &request, &way, member.is_some()),
            Err(_) => Err(behind().into()),
        };
    }
    if let Ok(Admission::Enters(Some(caller))) = &admission
        && let Err(error) = host.check_serves(Some(caller)).await
    {
        admission = Err(error.into());
    }
    let refuse = |refusal: Refusal| match is_grpc {
        true => althing_rpc::to_status(&refusal.error).into_http(),
        false => refusal.into_response(),
    };
    let mut response = match admission {
        Ok(Admission::Enters(caller)) => {
            if let Some(caller) = caller {
                request.extensions_mut().insert(caller);
            }
            next.run(request).await
        }
        Ok(Admission::Answered(response)) => response,
        Ok(Admission::UnknownToken) => refuse(unknown_token()),
        Err(refusal) => refuse(refusal),
    };
    let headers = response.headers_mut();
    if let Some(origin) = member {
        cross_origin::allow(headers, origin);
    }
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.entry(header::CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

fn admit(
    host: &Host,
    directory: &Directory,
    request: &Request,
    way: &ConnectionInfo,
    is_from_member: bool,
) -> Result<Admission, Refusal> {
    let path = request.uri().path();
    // Skip the host check: a push contains no secret, and its signature is bound to the realm.
    if path == althing_spokes::PUSH {
        push::hub(host)?;
        host.features.closure.check_is_open()?;
        check_origin(request.headers(), &host.reach, way)?;
        return Ok(Admission::Enters(None));
    }
    check_is_for_node(host, directory, request, way)?;
    let names = realm_names(host, directory);
    let way = &proxy::visitor(request, *way)?;
    if let Some(address) = encrypted_address(request, names, way) {
        return Ok(Admission::Answered(Redirect::temporary(&address).into_response()));
    }
    check_encrypted(request, &host.reach, way)?;
    if !is_from_member {
        check_origin(request.headers(), &host.reach, way)?;
    } else if let Some(permission) = cross_origin::preflight(request) {
        return Ok(Admission::Answered(permission));
    }
    if webdav::is_for_drive(path) {
        host.features.closure.check_is_open()?;
        return Ok(Admission::Enters(None));
    }
    if path == "/"
        && let Some(answer) = althing_webdav::probe(request.method(), request.headers())
    {
        return Ok(Admission::Answered(answer));
    }
    let is_of_page = ["/", page::WORKER, page::MANIFEST].contains(&path)
        || [page::ASSETS, board::PAGES, own_pages::PAGES].iter().any(|open| path.starts_with(open));
    if is_of_page && !host.settings.has_page() {
        return Err(Error::not_found(
            "page: this node serves none; open the page of another node, or remove `enabled = false` from \
             [plugins.dashboard] of its configuration",
        )
        .into());
    }
    if is_of_page || OPEN_PATHS.contains(&path) || path.starts_with(althing_downloads::ROOT) {
        return Ok(Admission::Enters(None));
    }
    if let Some(error) = webdav::misplaced_password(request.headers()) {
        return Err(Refusal::with_status(error, StatusCode::UNAUTHORIZED));
    }
    let token = bearer(request.headers()).ok_or_else(missing_token)?;
    let Some(caller) = host.authenticate(token) else {
        let may_be_new = token.starts_with(BEARER_PREFIX);
        return if may_be_new { Ok(Admission::UnknownToken) } else { Err(unknown_token()) };
    };
    let authority = request.uri().authority().map(|authority| authority.as_str());
    if !way.is_from_here
        && let Some(name) = authority.or(only(request.headers(), header::HOST)?)
    {
        host.features.address.note_arrival(name);
    }
    Ok(Admission::Enters(Some(caller)))
}

/// Checks that the request names this node or the realm as its host.
pub(super) fn check_is_for_node(
    host: &Host,
    directory: &Directory,
    request: &Request,
    way: &ConnectionInfo,
) -> Result<()> {
    let authority = request.uri().authority().map(|authority| authority.as_str());
    check_host(request.headers(), authority, (&host.reach, realm_names(host, directory)), way)
}

/// Whether `named`, a host with an optional port, is this node or the realm.
pub(super) fn is_our_host(host: &Host, named: &str, way: &ConnectionInfo) -> bool {
    let directory = host.features.address.directory();
    host.reach.is_own(named, way) || is_realm(named, realm_names(host, &directory))
}

/// Only a node that listens on the network tracks the realm's host names.
fn realm_names<'a>(host: &Host, directory: &'a Directory) -> Option<&'a Names> {
    host.reach.is_on_network().then_some(&directory.names)
}

/// Returns the HTTPS redirect target for a browser visit over plain HTTP. Other clients, and requests with a token, get
/// an explanatory error instead.
fn encrypted_address(
    request: &Request,
    names: Option<&Names>,
    way: &ConnectionInfo,
) -> Option<String> {
    let headers = request.headers();
    let uri = request.uri();
    let host = headers.get(header::HOST)?.to_str().ok()?;
    let is_visit = request.method() == Method::GET
        && (uri.path() == "/" || uri.path().starts_with(own_pages::PAGES))
        && !headers.contains_key(header::AUTHORIZATION);
    // The realm's host name requires HTTPS even for local clients.
    let needs_encryption = !way.is_encrypted && (!way.is_from_here || is_realm(host, names));
    let path = uri.path_and_query().filter(|_| is_visit && needs_encryption)?;
    Some(format!("https://{host}{path}"))
}

/// Whether a request's `host` is a name of the realm.
fn is_realm(host: &str, names: Option<&Names>) -> bool {
    names.zip(split(host, 443)).is_some_and(|(names, (host, _))| names.has(&host))
}

/// Rejects remote plaintext requests, even valid ones, because they may have been intercepted.
fn check_encrypted(request: &Request, reach: &Reach, way: &ConnectionInfo) -> Result<()> {
    if way.is_encrypted || way.is_from_here {
        return Ok(());
    }
    // The host has been checked. It may be the realm's name, which outlives this machine's address.
    let named = only(request.headers(), header::HOST)?;
    let origin = named.map_or_else(|| reach.url(way), |host| format!("https://{host}"));
    let path = request.uri().path();
    Err(Error::denied(format!(
        "connection: is not encrypted, and comes from another machine; use {origin}{path} instead. If this \
         request had a token or a password, make a new one: others may have read it"
    )))
}

fn unknown_token() -> Refusal {
    let error = Error::denied(
        "token: is not valid here: it was revoked, or all its grants have expired, or it belongs to another \
         realm, or only the node that made it accepts it. A shared link also ends when its files are deleted, \
         replaced or hidden; ask whoever gave it to you for a new one",
    );
    Refusal::with_status(error, StatusCode::UNAUTHORIZED)
}

fn missing_token() -> Refusal {
    let error = Error::denied(format!(
        "token: missing; send `authorization: Bearer TOKEN`, the one in \
         DATA/callers/{}.token or one that `althing token new` made",
        crate::callers::LOCAL
    ));
    Refusal::with_status(error, StatusCode::UNAUTHORIZED)
}

pub(super) fn bearer(headers: &HeaderMap) -> Option<&str> {
    let value = only(headers, header::AUTHORIZATION).ok()??;
    let (scheme, token) = value.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Validates the HTTP/1 `Host` header and the HTTP/2 authority. A client may send both.
fn check_host(
    headers: &HeaderMap,
    authority: Option<&str>,
    (reach, names): (&Reach, Option<&Names>),
    way: &ConnectionInfo,
) -> Result<()> {
    let host = only(headers, header::HOST)?;
    if authority.is_none() && host.is_none() {
        return Err(Error::denied(
            "host: missing; send the header `host` with this node's address",
        ));
    }
    let is_ours = |host: &str| reach.is_own(host, way) || is_realm(host, names);
    match authority.into_iter().chain(host).find(|host| !is_ours(host)) {
        Some(foreign) => Err(Error::denied(format!(
            "host {foreign:?}: is not this node; use {}, or add the name to http.names of the node. If the node is \
             behind published ports, set node.address (ALTHING_NODE_ADDRESS) to its outer address",
            reach.url(way)
        ))),
        None => Ok(()),
    }
}

fn check_origin(headers: &HeaderMap, reach: &Reach, way: &ConnectionInfo) -> Result<()> {
    let Some(origin) = only(headers, header::ORIGIN)? else { return Ok(()) };
    // A proxy in front of the node may terminate TLS.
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

/// Returns a header's value, rejecting duplicates.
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
            check_host(headers, authority, (&reach(3000), None), &way("127.0.0.1", false))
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
    fn unencrypted_remote_requests_are_refused() {
        let from_here = way("192.168.1.4", false);
        let from_elsewhere = ConnectionInfo { is_from_here: false, ..from_here };
        let request = Request::get("/dav/docs/").header(header::HOST, "home.local:3000");
        let request: Request = request.body(Default::default()).unwrap();
        assert!(check_encrypted(&request, &reach(3000), &from_here).is_ok());
        let refusal =
            check_encrypted(&request, &reach(3000), &from_elsewhere).unwrap_err().to_string();
        assert!(refusal.contains("https://home.local:3000/dav/docs/"), "{refusal}");
        let encrypted = ConnectionInfo { is_encrypted: true, ..from_elsewhere };
        assert!(check_encrypted(&request, &reach(3000), &encrypted).is_ok());
    }

    #[test]
    fn a_browser_is_redirected_to_https() {
        let from_here = way("192.168.1.4", false);
        let names = Names::default();
        let from_elsewhere = ConnectionInfo { is_from_here: false, ..from_here };
        let visit = |host: &str, path: &str| Request::get(path).header(header::HOST, host);
        let sent = |request: axum::http::request::Builder, way: &ConnectionInfo| {
            encrypted_address(&request.body(Default::default()).unwrap(), Some(&names), way)
        };
        let own = "192.168.1.4:3000";
        assert_eq!(
            sent(visit(own, "/?a"), &from_elsewhere).unwrap(),
            "https://192.168.1.4:3000/?a"
        );
        assert_eq!(
            sent(visit("home.local:3000", "/"), &from_here).unwrap(),
            "https://home.local:3000/"
        );
        assert_eq!(sent(visit(own, "/"), &from_here), None);
        assert_eq!(sent(visit(own, "/v1/identity"), &from_elsewhere), None);
        let with_token = visit(own, "/").header(header::AUTHORIZATION, "Bearer abc");
        assert_eq!(sent(with_token, &from_elsewhere), None);
    }

    #[test]
    fn only_own_origins_are_accepted() {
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
        for app in [
            "http://shop.localhost:3000",
            "https://shop-home.local:3000",
            "https://shop.pi.example.org",
        ] {
            assert!(!check(app, false) && !check(app, true), "{app}");
        }
        assert!(
            !check("http://pi.lan:3000", true),
            "anybody may write a page that is not encrypted"
        );
    }

    #[test]
    fn parses_bearer_tokens() {
        let of = |value| headers(&[(header::AUTHORIZATION, value)]);
        assert_eq!(bearer(&of("Bearer abc")), Some("abc"));
        assert_eq!(bearer(&of("bearer  abc ")), Some("abc"));
        assert_eq!(bearer(&of("Basic abc")), None);
        assert_eq!(bearer(&of("abc")), None);
    }
}
