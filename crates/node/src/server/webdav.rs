//! `/dav/`: admits WebDAV requests by their device password. The guard has checked the host and the encryption, so no
//! client is ever asked for a password over a plain connection from another machine.

use super::{guard, lingering::Lingering, proxy};
use crate::host::Host;
use crate::reach::ConnectionInfo;
use althing_operations::GrantCheck;
use althing_protocol::{Error, Kind, Result};
use althing_webdav::{Admitted, Agent, ROOT, metric_name, refuse, split_url};
use axum::Extension;
use axum::extract::{ConnectInfo, Request, State};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header, request::Parts};
use axum::response::{IntoResponse, Response};
use futures::FutureExt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

const CHALLENGE: &str = r#"Basic realm="Althing", charset="UTF-8""#;
/// Stored pages never run, and no other site can embed a file.
const ISOLATION: [(&str, &str); 2] = [
    ("content-security-policy", "sandbox; default-src 'none'; frame-ancestors 'none'"),
    ("cross-origin-resource-policy", "same-origin"),
];

pub(super) fn is_for_drive(path: &str) -> bool {
    path.strip_prefix(ROOT).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// The refusal of a request that brings a password where a token is needed.
pub(super) fn misplaced_password(headers: &HeaderMap) -> Option<Error> {
    let (scheme, _) = headers.get(header::AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("basic").then(|| {
        Error::denied(format!(
            "a password works only for WebDAV; correct the address, so that its path begins with {ROOT}/. \
             Everything else needs a token"
        ))
    })
}

pub(super) async fn serve(
    State(host): State<Arc<Host>>,
    Extension(way): Extension<ConnectionInfo>,
    ConnectInfo(peer): ConnectInfo<SocketAddr>,
    request: Request,
) -> Response {
    // A guesser could make up the address that a proxy reports, so its visitors count as one source.
    let source = peer.ip().to_canonical();
    let awaits_continue = request.headers().contains_key(header::EXPECT);
    let agent = Agent::of(request.headers());
    let answered = answer(host, way, source, request).await;
    let mut response = answered.unwrap_or_else(|error| refuse(error, agent));
    // Without a `100 Continue`, the two sides may disagree about where the next request begins.
    if awaits_continue && !response.status().is_success() {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    (ISOLATION, response).into_response()
}

async fn answer(
    host: Arc<Host>,
    way: ConnectionInfo,
    source: IpAddr,
    request: Request,
) -> Result<Response> {
    let (head, body) = request.into_parts();
    let body = Lingering::of(body);
    check_is_not_from_page(&head.headers)?;
    host.features.webdav.note_arrival(&head);
    let login = match host.features.passwords.authenticate(&head.headers, source).boxed().await {
        Err(error) if error.kind == Kind::Denied => {
            let challenge = [(header::WWW_AUTHENTICATE, CHALLENGE)];
            let refusal = refuse(error, Agent::of(&head.headers));
            return Ok((StatusCode::UNAUTHORIZED, challenge, refusal).into_response());
        }
        login => login?,
    };
    if leads_elsewhere(&host, &head, &way) {
        let message = "header destination: names another server; use this drive's address\n";
        return Ok((StatusCode::BAD_GATEWAY, message).into_response());
    }
    let name = metric_name(&head.method);
    let check = grant_check(&head.method);
    let free_bytes = free_bytes(Arc::clone(&host)).boxed();
    let service = &host.features.webdav;
    let caller = login.caller.clone();
    let work = move |context, permit| {
        service.answer(login, context, Admitted { head, body, permit, free_bytes })
    };
    host.stream(&name, caller, check, work).await
}

fn grant_check(method: &Method) -> GrantCheck {
    match method.as_str() {
        "GET" | "HEAD" | "OPTIONS" | "PROPFIND" => GrantCheck::BeforeAnswer,
        "PUT" => GrantCheck::Once,
        _ => GrantCheck::AfterCatchingUp,
    }
}

async fn free_bytes(host: Arc<Host>) -> Option<u64> {
    host.house.cached().await.ok()?.house.room.as_ref()?.free_bytes
}

/// A browser remembers a Basic password, and adds it to the requests of any page.
fn check_is_not_from_page(headers: &HeaderMap) -> Result<()> {
    let is_typed = headers.get(proxy::FETCH_SITE).is_none_or(|site| site == "none");
    if is_typed && !headers.contains_key(header::ORIGIN) {
        return Ok(());
    }
    Err(Error::denied("web pages may not use the drive; open this address in a file manager"))
}

/// Whether the destination of a copy or a move is on another server.
fn leads_elsewhere(host: &Host, head: &Parts, way: &ConnectionInfo) -> bool {
    let Some(value) = head.headers.get("destination") else { return false };
    let url = String::from_utf8_lossy(value.as_bytes());
    let Some(authority) = split_url(&url).0 else { return false };
    // Some clients repeat their user name here.
    let named = authority.rsplit_once('@').map_or(authority, |(_, named)| named);
    !guard::is_our_host(host, named, way)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_pointed_to_the_drive() {
        let refusal = |value| {
            let mut headers = HeaderMap::new();
            headers.insert(header::AUTHORIZATION, HeaderValue::from_static(value));
            misplaced_password(&headers)
        };
        assert!(refusal("Basic abc").unwrap().to_string().contains("/dav/"));
        assert!(refusal("Bearer abc").is_none());
    }

    #[test]
    fn a_browser_gets_only_what_its_user_typed() {
        let passes = |name: &'static str, value| {
            let mut headers = HeaderMap::new();
            headers.insert(name, HeaderValue::from_static(value));
            check_is_not_from_page(&headers).is_ok()
        };
        assert!(passes("user-agent", "rclone") && passes("sec-fetch-site", "none"));
        assert!(!passes("sec-fetch-site", "same-site") && !passes("origin", "https://home.local"));
    }
}
