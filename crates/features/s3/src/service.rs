//! From a request of HTTP to its response.

use crate::{
    body::{self, Backlog},
    credentials::Secrets,
    functions::Api,
    keep_alive,
    limits::XML_BYTES_MAX,
    multipart::Uploads,
    payload::Payload,
    refusal::{Answer, Refusal},
    screen,
};
use althing_capsules::{Body, Capsules};
use althing_operations::{Caller, Context};
use althing_protocol::{Error, Result};
use futures::{FutureExt, future::BoxFuture};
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
    protocol: S3Service,
    uploads: Arc<Uploads>,
}

impl Service {
    /// Serves `capsules` to the callers that `gate` admits.
    pub fn new(capsules: Arc<Capsules>, gate: Arc<dyn Gate>) -> Self {
        let uploads = Arc::<Uploads>::default();
        let secrets = Secrets { capsules: Arc::clone(&capsules), gate: Arc::clone(&gate) };
        let mut config = S3Config::default();
        config.xml_max_body_size = XML_BYTES_MAX;
        let mut builder =
            S3ServiceBuilder::new(Api { capsules, gate, uploads: Arc::clone(&uploads) });
        // With secrets, s3s denies every request that has no signature.
        builder.set_auth(secrets);
        builder.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
        Self { protocol: builder.build(), uploads }
    }

    /// Answers a request. The future is boxed, so that only this crate compiles the code of s3s.
    pub fn answer(self, head: Parts, body: Option<Body>) -> BoxFuture<'static, HttpResponse> {
        Box::pin(async move {
            if let Some(correction) = screen::correct_region(&head) {
                return correction;
            }
            let awaits_continue =
                head.version == Version::HTTP_11 && head.headers.contains_key(header::EXPECT);
            let (is_empty, may_last) = (body.is_none(), keep_alive::applies_to(&head));
            let mut response = match prepare(head, body) {
                Ok(request) if may_last => keep_alive::during(self.call(request).boxed()).await,
                Ok(request) => self.call(request).await,
                Err(refusal) => respond(refusal),
            };
            // Without a `100 Continue`, the two sides may disagree about where the next request begins.
            if awaits_continue && (is_empty || !response.status().is_success()) {
                response
                    .headers_mut()
                    .insert(header::CONNECTION, HeaderValue::from_static("close"));
            }
            // A presigned URL may open an object in a browser. No script of the object runs there.
            let headers = response.headers_mut();
            headers.insert(header::CONTENT_SECURITY_POLICY, HeaderValue::from_static("sandbox"));
            headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
            response
        })
    }

    /// Forgets idle multipart uploads, until the future is dropped.
    pub async fn expire(&self) -> Infallible {
        loop {
            tokio::time::sleep(EXPIRE_EVERY).await;
            self.uploads.expire(Instant::now());
        }
    }

    async fn call(self, request: HttpRequest) -> HttpResponse {
        let called = self.protocol.call(request).await;
        called.unwrap_or_else(|error| refuse(Error::internal(format!("response: {error:?}"))))
    }
}

fn prepare(mut head: Parts, mut body: Option<Body>) -> Answer<HttpRequest> {
    screen::check(&head)?;
    // s3s reads the XML of `DeleteObjects` itself, and checks no checksum.
    if head.method == Method::POST && screen::parameter(&head, "delete").is_some() {
        let payload = Payload::new(&head.headers, None)?;
        body = body.map(|body| payload.watch(body));
        head.extensions.insert(payload);
    }
    let backlog = Backlog::default();
    head.extensions.insert(backlog.clone());
    let body = body.map_or_else(s3s::Body::empty, |body| body::blob(backlog.bound(body)).into());
    Ok(Request::from_parts(head, body))
}

/// The response of S3 for an error.
pub fn refuse(error: Error) -> HttpResponse {
    respond(error.into())
}

fn respond(refusal: Refusal) -> HttpResponse {
    S3Error::from(refusal).to_http_response().unwrap_or_else(|_| {
        let mut response = HttpResponse::default();
        *response.status_mut() = StatusCode::INTERNAL_SERVER_ERROR;
        response
    })
}
