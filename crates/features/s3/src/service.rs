//! The HTTP entry point for S3 requests.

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
use althing_operations::{Caller, Context, GrantCheck};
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

/// A request handler. It holds the permit until the body is fully transferred.
pub type Work<'a> =
    Box<dyn FnOnce(Context, OwnedSemaphorePermit) -> BoxFuture<'a, Result<()>> + Send + 'a>;

/// Authentication and admission control, implemented by the node.
pub trait Gate: Send + Sync {
    /// Returns the caller for a token's secret, if the token is valid.
    fn caller(&self, secret: &str) -> Option<Caller>;

    /// Runs `work` under `check` and within the node's limits, recording metrics under `name`.
    fn admit<'a>(
        self: Arc<Self>,
        name: &'a str,
        caller: Caller,
        check: GrantCheck,
        work: Work<'a>,
    ) -> BoxFuture<'a, Result<()>>;
}

/// The S3 server of one node.
#[derive(Clone)]
pub struct Service {
    dispatcher: Dispatcher,
    hosts: Arc<Hosts>,
    api: Api,
}

impl Service {
    /// Creates a service that serves `capsules` to callers admitted by `gate`.
    pub fn new(capsules: Arc<Capsules>, gate: Arc<dyn Gate>, hosts: Hosts) -> Self {
        let api = Api { capsules, gate, uploads: Arc::default(), secrets: Arc::default() };
        let dispatcher = Dispatcher(builder(&api, Vec::new()).build());
        Self { dispatcher, hosts: Arc::new(hosts), api }
    }

    /// Checks the signature of a request, and calls the dispatcher. The headers `from_url` are signed as parameters.
    fn verifier(&self, from_url: Vec<String>) -> S3Service {
        let mut verifier = builder(&self.api, from_url);
        verifier.set_auth(self.api.clone());
        verifier.set_host(Hosts::clone(&self.hosts));
        // s3s rejects unsigned requests to a custom route.
        verifier.set_route(self.dispatcher.clone());
        verifier.build()
    }

    /// Handles a request. The future is boxed so that s3s code is only compiled in this crate.
    pub fn answer(self, head: Parts, body: Option<Body>) -> BoxFuture<'static, HttpResponse> {
        Box::pin(async move {
            let awaits_continue =
                head.version == Version::HTTP_11 && head.headers.contains_key(header::EXPECT);
            let is_empty = body.is_none();
            let is_head = head.method == Method::HEAD;
            let mut response = self.route(head, body).await.unwrap_or_else(respond);
            let status = response.status();
            if is_head || matches!(status, StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED) {
                // Use a stream of unknown length, or the server would add an incorrect `content-length`.
                *response.body_mut() = body::blob(stream::empty().boxed()).into();
            }
            let headers = response.headers_mut();
            // Without a `100 Continue`, the two sides may disagree about where the next request begins.
            if awaits_continue && (is_empty || !status.is_success()) {
                headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
            }
            // Presigned URLs can open objects in a browser, so sandbox them: an opaque origin and no scripts.
            headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("sandbox"));
            headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
            headers.insert(header::VARY, HeaderValue::from_static("origin"));
            response
        })
    }

    /// Expires idle multipart uploads and applies lifecycle rules until the future is dropped.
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
        let from_url = screen::prepare(&mut head)?;
        let backlog = Backlog::default();
        head.extensions.insert(backlog.clone());
        let body = body.map(|body| backlog.bound(body));
        if screen::is_form(&head) {
            let body = body.unwrap_or_else(|| stream::empty().boxed());
            return form::post(&self.api, &self.dispatcher, head, body).await;
        }
        let body = body.map_or_else(s3s::Body::empty, |body| body::blob(body).into());
        Ok(send(self.verifier(from_url), Request::from_parts(head, body)).await)
    }
}

fn builder(api: &Api, headers_from_url: Vec<String>) -> S3ServiceBuilder {
    let mut config = S3Config::default();
    config.xml_max_body_size = XML_BYTES_MAX;
    // Capsules have their own size limit, and every body passes through the custom route.
    config.put_object_max_size = None;
    config.custom_route_max_body_size = None;
    config.enable_sig_v2 = true;
    // `screen` has judged the request by its form, so `x-id` must not select another function.
    config.operation_id_routing = false;
    config.unsigned_amz_header_allowlist = headers_from_url;
    let mut builder = S3ServiceBuilder::new(api.clone());
    builder.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
    builder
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
