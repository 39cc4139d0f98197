//! Turns an HTTP request into its response.

use crate::{
    body::{self, Backlog},
    cors,
    dispatch::Dispatcher,
    form,
    functions::Api,
    host::Hosts,
    lifecycle,
    limits::XML_BYTES_MAX,
    refusal::{Answer, Refusal},
    screen,
};
use althing_capsules::{Body, Capsules};
use althing_operations::{Caller, Context};
use althing_protocol::{Error, Result};
use futures::{FutureExt, StreamExt, future::BoxFuture, stream};
use hyper::{
    Method, Request, StatusCode, Version,
    header::{self, HeaderValue},
    http::request::Parts,
};
use s3s::{
    HttpRequest, HttpResponse, S3Error,
    config::{S3Config, StaticConfigProvider},
    service::{S3Service, S3ServiceBuilder},
};
use std::{
    convert::Infallible,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::sync::OwnedSemaphorePermit;

const EXPIRE_EVERY: Duration = Duration::from_secs(60);

/// The work of one request. It keeps the permit until the last byte has passed.
pub type Work<'a> =
    Box<dyn FnOnce(Context, OwnedSemaphorePermit) -> BoxFuture<'a, Result<()>> + Send + 'a>;

/// The node, which decides whether a request may run.
pub trait Gate: Send + Sync {
    /// The caller whose token has this secret, while the token is valid.
    fn caller(&self, secret: &str) -> Option<Caller>;

    /// Runs `work` within the node's limits, and counts it under `name`.
    fn admit<'a>(
        self: Arc<Self>,
        name: &'a str,
        caller: Caller,
        work: Work<'a>,
    ) -> BoxFuture<'a, Result<()>>;
}

/// The S3 server of one node.
#[derive(Clone)]
pub struct Service {
    /// Checks the signature, and calls the dispatcher.
    signatures: S3Service,
    dispatcher: Dispatcher,
    hosts: Arc<Hosts>,
    api: Api,
}

impl Service {
    /// Serves `capsules` to the callers that `gate` admits.
    pub fn new(capsules: Arc<Capsules>, gate: Arc<dyn Gate>, hosts: Hosts) -> Self {
        let mut config = S3Config::default();
        config.xml_max_body_size = XML_BYTES_MAX;
        let api = Api { capsules, gate, uploads: Arc::default(), secrets: Arc::default() };
        let mut functions = S3ServiceBuilder::new(api.clone());
        functions.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
        let dispatcher = Dispatcher(functions.build());
        let mut signatures = S3ServiceBuilder::new(api.clone());
        signatures.set_auth(api.clone());
        signatures.set_host(hosts.clone());
        // s3s denies a request for a route if it has no signature.
        signatures.set_route(dispatcher.clone());
        Self { signatures: signatures.build(), dispatcher, hosts: Arc::new(hosts), api }
    }

    /// Answers a request. The future is boxed, so that only this crate compiles the code of s3s.
    pub fn answer(self, head: Parts, body: Option<Body>) -> BoxFuture<'static, HttpResponse> {
        Box::pin(async move {
            let awaits_continue =
                head.version == Version::HTTP_11 && head.headers.contains_key(header::EXPECT);
            let is_empty = body.is_none();
            let is_head = head.method == Method::HEAD;
            let mut response = self.route(head, body).await.unwrap_or_else(respond);
            let status = response.status();
            if is_head || matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
                // For a body of known length, the server would add a `content-length` that is not the object's.
                *response.body_mut() = body::blob(stream::empty().boxed()).into();
            }
            let headers = response.headers_mut();
            // Without a `100 Continue`, the two sides may disagree about where the next request begins.
            if awaits_continue && (is_empty || !status.is_success()) {
                headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
            }
            // A presigned URL may open an object in a browser. The object has no origin there, and runs no script.
            headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("sandbox"));
            headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
            headers.insert(header::VARY, HeaderValue::from_static("origin"));
            response
        })
    }

    /// Forgets idle multipart uploads and applies the lifecycles, until the future is dropped.
    pub async fn expire(&self) -> Infallible {
        let uploads = async {
            loop {
                tokio::time::sleep(EXPIRE_EVERY).await;
                self.api.uploads.expire(Instant::now());
            }
        };
        tokio::select! {
            never = uploads => never,
            never = lifecycle::runner::run(&self.api).boxed() => never,
        }
    }

    async fn route(&self, mut head: Parts, body: Option<Body>) -> Answer<HttpResponse> {
        // HTTP/2 has the host in the URI.
        if let Some(host) = head.uri.authority().and_then(|host| host.as_str().parse().ok()) {
            head.headers.entry(header::HOST).or_insert(host);
        }
        let address = self.hosts.address(&head);
        let allowed = cors::headers(&self.api.capsules, address.bucket(), &head).await?;
        head.extensions.insert(address);
        let answer = match head.method {
            Method::OPTIONS => cors::preflight(&head, &allowed),
            _ => self.call(head, body).await,
        };
        let mut response = answer.unwrap_or_else(respond);
        response.headers_mut().extend(allowed);
        Ok(response)
    }

    async fn call(&self, mut head: Parts, body: Option<Body>) -> Answer<HttpResponse> {
        if let Some(correction) = screen::correct_region(&head) {
            return Ok(correction);
        }
        screen::prepare(&mut head)?;
        let backlog = Backlog::default();
        head.extensions.insert(backlog.clone());
        let body = body.map(|body| backlog.bound(body));
        if screen::is_form(&head) {
            let body = body.unwrap_or_else(|| stream::empty().boxed());
            return form::post(&self.api, &self.dispatcher, head, body).await;
        }
        let body = body.map_or_else(s3s::Body::empty, |body| body::blob(body).into());
        Ok(send(self.signatures.clone(), Request::from_parts(head, body)).await)
    }
}

pub(crate) async fn send(s3s: S3Service, request: HttpRequest) -> HttpResponse {
    let called = s3s.call(request).await;
    called.unwrap_or_else(|error| refuse(Error::internal(format!("response: {error:?}"))))
}

/// The S3 response for an error.
pub fn refuse(error: Error) -> HttpResponse {
    respond(error.into())
}

pub(crate) fn respond(refusal: Refusal) -> HttpResponse {
    S3Error::from(refusal).to_http_response().unwrap_or_else(|_| {
        let mut response = HttpResponse::default();
        *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
        response
    })
}

#[cfg(test)]
mod tests;
