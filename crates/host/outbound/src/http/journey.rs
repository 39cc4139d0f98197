//! Sends a client's or guest's HTTP request and follows redirects, authorising every hop.

use super::{
    Guard, Method, Request, StatusCode, Url,
    echo::Echo,
    exchange::{self, Deadline},
    header::{self, HeaderName, HeaderValue},
    limits::REDIRECTS_MAX,
    place,
};
use crate::{Outbound, credentials};
use althing_operations::Context;
use althing_protocol::{Error, Result};
use std::sync::Arc;

/// Headers preserved on cross-origin redirects. Any other could contain the caller's secrets.
const CROSS_ORIGIN_HEADERS: [HeaderName; 5] = [
    header::ACCEPT,
    header::ACCEPT_LANGUAGE,
    header::CONTENT_TYPE,
    header::RANGE,
    header::USER_AGENT,
];

/// State shared by all requests of a node.
pub(super) struct Gateway {
    pub(super) outbound: Arc<Outbound>,
    pub(super) guard: Guard,
}

pub(super) struct Journey {
    /// The next request to send, or the final one once [`travel`](Self::travel) returns.
    pub(super) request: Request,
    /// Name of a credential still to be added to the headers.
    pub(super) credential: Option<String>,
    pub(super) follows_redirects: bool,
    pub(super) deadline: Deadline,
    pub(super) echo: Echo,
    pub(super) redirects: usize,
    /// Whether a request may have reached a server.
    pub(super) has_begun: bool,
}

impl Journey {
    /// Returns the final response, with its body unread.
    pub(super) async fn travel(
        &mut self,
        gateway: &Gateway,
        context: &Context,
    ) -> Result<reqwest::Response> {
        loop {
            let answer = self.hop(gateway, context).await?;
            // This check also keeps a secret echoed in `Location` out of the next request and error messages.
            self.echo.check_headers(answer.headers())?;
            let is_redirect = matches!(answer.status().as_u16(), 301..=303 | 307 | 308);
            let location = answer.headers().get(header::LOCATION);
            let Some(location) = location.filter(|_| is_redirect && self.follows_redirects) else {
                return Ok(answer);
            };
            if self.redirects == REDIRECTS_MAX {
                return Err(Error::invalid(format!(
                    "the server redirects more than {REDIRECTS_MAX} times; use the final address"
                )));
            }
            let next = self.next_address(location)?;
            redirect(&mut self.request, answer.status(), next);
            self.redirects += 1;
        }
    }

    async fn hop(&mut self, gateway: &Gateway, context: &Context) -> Result<reqwest::Response> {
        gateway.outbound.quota.count(&context.caller.key)?;
        let (Request { method, url, .. }, deadline) = (&self.request, self.deadline);
        let addresses = deadline.keep(gateway.guard.request(context, method, url)).await?;
        if let Some(name) = self.credential.take() {
            deadline.keep(self.add_credential(&gateway.outbound, &name)).await?;
        }
        self.has_begun = true;
        exchange::begin(&self.request, Some(addresses), deadline, "the address").await
    }

    async fn add_credential(&mut self, outbound: &Arc<Outbound>, name: &str) -> Result<()> {
        let secret =
            credentials::secret_for(outbound, name, &place::origin(&self.request.url)).await?;
        let (header, value) = secret.header().ok_or_else(|| {
            Error::invalid(format!("credential {name}: cannot be used in a header; store it again"))
        })?;
        self.echo.watch(&secret.secret);
        if let Some(encoded) = String::from_utf8_lossy(value.as_bytes()).strip_prefix("Basic ") {
            self.echo.watch(encoded.trim_end_matches('='));
        }
        self.request.headers.insert(header, value);
        Ok(())
    }

    fn next_address(&self, location: &HeaderValue) -> Result<Url> {
        let next =
            str::from_utf8(location.as_bytes()).ok().and_then(|it| self.request.url.join(it).ok());
        let next = next.ok_or_else(|| Error::invalid("the address is malformed"));
        next.and_then(|next| place::check(&next).map(|()| next))
            .map_err(|error| Error::invalid(format!("the server redirects, and {}", error.message)))
    }
}

/// Rewrites `request` for a redirect, as browsers do.
fn redirect(request: &mut Request, status: StatusCode, next: Url) {
    let becomes_get = match status {
        StatusCode::SEE_OTHER => request.method != Method::HEAD,
        StatusCode::MOVED_PERMANENTLY | StatusCode::FOUND => request.method == Method::POST,
        _ => false,
    };
    if becomes_get {
        (request.method, request.body) = (Method::GET, Vec::new());
        request.headers.remove(header::CONTENT_TYPE);
    }
    // The credential is one of the headers. It is dropped for good, even if a later hop returns to the origin.
    if next.origin() != request.url.origin() {
        let all = request.headers.iter();
        let kept = all
            .filter(|(name, value)| CROSS_ORIGIN_HEADERS.contains(name) && !value.is_sensitive());
        request.headers = kept.map(|(name, value)| (name.clone(), value.clone())).collect();
    }
    request.url = next;
}
