//! One request to one URL. Errors never include any part of the URL or the response: either may be secret.

use super::{
    Method, StatusCode, Url,
    body::Reader,
    echo::Echo,
    header::{ACCEPT_ENCODING, HeaderMap, HeaderValue},
    simulation,
};
use crate::tls;
use althing_capsules::collect;
use althing_protocol::{Error, Result, tls_failure};
use althing_realm::blocking;
use reqwest::{Client, redirect::Policy};
use std::{error::Error as StdError, io, mem, net::SocketAddr, time::Duration};
use tokio::time::{Instant, timeout_at};

/// A request. It has no `Debug`, because a header may hold a secret.
#[derive(Clone)]
pub struct Request {
    /// The method.
    pub method: Method,
    /// The address.
    pub url: Url,
    /// The headers. The node adds `Host`, `Content-Length`, `Accept-Encoding` and `User-Agent`.
    pub headers: HeaderMap,
    /// The body.
    pub body: Vec<u8>,
}

impl Request {
    /// A request without headers and body.
    pub fn new(method: Method, url: Url) -> Self {
        Self { method, url, headers: HeaderMap::new(), body: Vec::new() }
    }
}

/// The complete response, whatever its status.
pub struct Response {
    /// The status.
    pub status: StatusCode,
    /// The headers.
    pub headers: HeaderMap,
    /// The body, decompressed.
    pub body: Vec<u8>,
}

/// The limits of one request.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Maximum size of the response body, after decompression.
    pub bytes_max: u64,
    /// Timeout from the DNS lookup to the last byte of the response.
    pub time_max: Duration,
}

/// Sends a request on the node's own behalf, without checking grants or following redirects.
///
/// # Errors
/// `unavailable` for transient failures; `invalid` for an oversized or undecodable response. Messages omit the server
/// name, which the caller should add.
pub async fn send(request: Request, bounds: Bounds) -> Result<Response> {
    let deadline = Deadline::after(bounds.time_max);
    let answer = begin(&request, None, deadline, "the address").await?;
    let status = answer.status();
    let headers = answer.headers().clone();
    let body = Reader::new(answer, bounds.bytes_max, deadline)?.watched(Echo::default());
    Ok(Response { status, headers, body: collect("answer", body, usize::MAX).await? })
}

/// The deadline for a request, including all redirects.
#[derive(Clone, Copy)]
pub(super) struct Deadline {
    at: Instant,
    after: Duration,
}

impl Deadline {
    pub(super) fn after(after: Duration) -> Self {
        Self { at: Instant::now() + after, after }
    }

    pub(super) async fn keep<T>(self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let late = || {
            let seconds = self.after.as_secs_f64();
            Err(Error::unavailable(format!("no response within {seconds} s; check the server")))
        };
        // Check explicitly, since a future that never yields would never time out.
        if Instant::now() >= self.at {
            return late();
        }
        self.within(work).await.unwrap_or_else(late)
    }

    /// None if `work` is still pending at the deadline.
    pub(super) async fn within<T>(self, work: impl Future<Output = T>) -> Option<T> {
        timeout_at(self.at, work).await.ok()
    }
}

/// Sends `request` and waits for the response headers. `pinned` bypasses DNS. `address` is the label for the URL in
/// error hints.
pub(super) async fn begin(
    request: &Request,
    pinned: Option<Vec<SocketAddr>>,
    deadline: Deadline,
    address: &str,
) -> Result<reqwest::Response> {
    let Request { method, url, mut headers, body } = request.clone();
    headers.insert(ACCEPT_ENCODING, HeaderValue::from_static("gzip"));
    let mut request = reqwest::Request::new(method, url);
    *request.headers_mut() = headers;
    *request.body_mut() = (!body.is_empty()).then(|| body.into());
    execute(request, pinned, deadline, address).await
}

/// Like [`begin`], for a request whose body may be a stream.
pub(super) async fn execute(
    mut request: reqwest::Request,
    pinned: Option<Vec<SocketAddr>>,
    deadline: Deadline,
    address: &str,
) -> Result<reqwest::Response> {
    if let Some(answer) = simulation::answer(&request) {
        return answer;
    }
    let reached = request.url().clone();
    // Loading the system certificates reads files.
    let client = blocking(move || client(&reached, pinned.as_deref())).await?;
    let mut headers = mem::take(request.headers_mut());
    let body = request.body_mut().take();
    // Some servers refuse a POST without a length, and the library sends none for an empty body.
    if body.is_none() && matches!(*request.method(), Method::POST | Method::PUT | Method::PATCH) {
        headers.insert(reqwest::header::CONTENT_LENGTH, HeaderValue::from(0));
    }
    // Only the builder turns the password in a webhook's address into a header.
    let builder = client.request(request.method().clone(), request.url().clone());
    let sent = builder.headers(headers).body(body.unwrap_or_default()).send();
    deadline.keep(async { sent.await.map_err(|error| failure(&error, address)) }).await
}

/// Builds a per-request client, so that pooled connections cannot bypass the address check.
fn client(url: &Url, pinned: Option<&[SocketAddr]>) -> Result<Client> {
    // Plain HTTP must work on a machine without certificates.
    let tls = if url.scheme() == "https" { tls::config(None) } else { tls::trusting(Vec::new()) };
    let mut builder = Client::builder()
        .user_agent(concat!("althing/", env!("CARGO_PKG_VERSION")))
        .tls_backend_preconfigured(tls?)
        .no_proxy()
        .redirect(Policy::none());
    if let Some((domain, addresses)) = url.domain().zip(pinned) {
        builder = builder.resolve_to_addrs(domain, addresses);
    }
    builder.build().map_err(|error| Error::internal(format!("HTTP: {error}")))
}

/// Library error messages include the host, so this function only classifies them.
fn failure(error: &reqwest::Error, address: &str) -> Error {
    let causes = || std::iter::successors(error.source(), |cause| (*cause).source());
    let io = causes().filter_map(|cause| cause.downcast_ref::<io::Error>());
    let system = io.filter(|cause| cause.raw_os_error().is_some()).map(io::Error::kind).next();
    let reason = if error.is_builder() {
        return Error::invalid(format!("HTTP cannot carry this request; check {address}"));
    } else if let Some(words) =
        causes().find_map(|it| tls_failure(it, "the machine's certificates"))
    {
        return Error::unavailable(words);
    } else if causes().any(|cause| cause.to_string().contains("dns error")) {
        "the host name is unknown".to_owned()
    } else if let Some(kind) = system {
        kind.to_string()
    } else {
        "the response is not in the protocol that the address names".to_owned()
    };
    Error::unavailable(format!("{reason}; check the server and {address}"))
}
