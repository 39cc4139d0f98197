//! From a request whose signature holds to its function.
//!
//! s3s reads a request twice: first for the signature, then for the function. In between, the request gets one form,
//! whether it came with signed headers, as a presigned URL or as a form, in host style or in path style.

use crate::{
    body::{self, Backlog},
    functions::Call,
    host::Address,
    keep_alive,
    limits::XML_BYTES_MAX,
    payload::Payload,
    refusal::{Answer, Refusal},
    screen::{self, has, text},
    service,
};
use futures::FutureExt;
use hyper::{
    HeaderMap, Method, Request, StatusCode, Uri,
    header::AUTHORIZATION,
    http::{Extensions, request::Parts},
};
use parking_lot::Mutex;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use s3s::{
    HttpResponse, S3ErrorCode as Code, S3Request, S3Response, S3Result, TrailingHeaders,
    auth::SecretKey, route::S3Route, service::S3Service,
};
use std::sync::Arc;

/// The standard headers that an object keeps. They go past s3s, which takes only ASCII, and only a date for `Expires`.
pub(crate) const KEPT: &str =
    "cache-control content-disposition content-encoding content-language expires";

/// A read leaves the [`KEPT`] headers of its response in this extension of its request.
#[derive(Clone, Default)]
pub(crate) struct Kept(pub(crate) Arc<Mutex<HeaderMap>>);

/// The request, as far as the second reading does not see it.
#[derive(Clone)]
pub(crate) struct Signed {
    pub(crate) secret: SecretKey,
    pub(crate) head: Parts,
    pub(crate) trailers: Option<TrailingHeaders>,
    address: Address,
    /// The claims about a body of XML, which s3s reads without a look at them.
    xml: Option<Payload>,
}

impl Signed {
    /// The checks that must know the function or the caller.
    pub(crate) async fn check(self, function: &str, call: &Call) -> Answer<()> {
        self.address.check_host(call).await?;
        screen::check_function(function, &self.head)?;
        self.xml.map(Payload::verify).transpose().map(|_| ())
    }
}

/// Has the s3s that calls the functions, and checks no signature.
#[derive(Clone)]
pub(crate) struct Dispatcher(pub(crate) S3Service);

#[async_trait::async_trait]
impl S3Route for Dispatcher {
    fn is_match(&self, _: &Method, _: &Uri, _: &HeaderMap, _: &mut Extensions) -> bool {
        true
    }

    async fn call(&self, request: S3Request<s3s::Body>) -> S3Result<S3Response<s3s::Body>> {
        let secret = request.credentials.ok_or(Code::AccessDenied)?.secret_key;
        let (mut head, body) = Request::new(request.input).into_parts();
        (head.method, head.uri) = (request.method, request.uri);
        (head.headers, head.extensions) = (request.headers, request.extensions);
        let response = self.dispatch(secret, head, body, request.trailing_headers).await?;
        let (head, body) = response.into_parts();
        Ok(S3Response { headers: head.headers, ..S3Response::with_status(body, head.status) })
    }
}

impl Dispatcher {
    pub(crate) async fn dispatch(
        &self,
        secret: SecretKey,
        mut head: Parts,
        mut body: s3s::Body,
        trailers: Option<TrailingHeaders>,
    ) -> Answer<HttpResponse> {
        let address = head.extensions.remove::<Address>().unwrap_or_default();
        let overrides = rewrite_uri(&mut head, &address)?;
        screen::check(&head)?;
        let xml = watch_xml(&head, &mut body)?;
        let (may_last, kept) = (keep_alive::applies_to(&head), Kept::default());
        let signed = Signed { secret, head: head.clone(), trailers, address, xml };
        head.extensions.insert(signed);
        head.extensions.insert(kept.clone());
        for name in KEPT.split(' ').chain([AUTHORIZATION.as_str()]) {
            head.headers.remove(name);
        }
        let pending = service::ask(self.0.clone(), Request::from_parts(head, body));
        let mut response =
            if may_last { keep_alive::during(pending.boxed()).await } else { pending.await };
        if response.status().is_success() || response.status() == StatusCode::NOT_MODIFIED {
            response.headers_mut().extend(std::mem::take(&mut *kept.0.lock()));
            response.headers_mut().extend(overrides);
        }
        Ok(response)
    }
}

/// Leaves a URI in path style, without signature and headers. Returns the headers that `response-` parameters ask for.
fn rewrite_uri(head: &mut Parts, address: &Address) -> Answer<HeaderMap> {
    let (mut overrides, mut rest) = (HeaderMap::new(), Vec::new());
    for (name, value) in screen::parameters(&head.uri) {
        let lower = name.to_ascii_lowercase();
        let header = name.strip_prefix("response-").filter(|_| head.method.is_safe());
        if let Some(header) = header.filter(|it| has(KEPT, it) || *it == "content-type") {
            overrides.extend([screen::header_of(header, &value)?]);
        } else if !lower.starts_with("x-amz-") && !screen::is_of_signature(&lower) {
            rest.push((name, value));
        }
    }
    address.check_root(head.method == Method::GET, &rest)?;
    let query = Vec::from_iter(rest.iter().map(|(it, value)| encode(it) + "=" + &encode(value)));
    let uri = format!("{}?{}", address.path, query.join("&")).parse::<Uri>();
    head.uri = uri.map_err(|_| Refusal::new(Code::InvalidURI, "URL: is too long; shorten it"))?;
    Ok(overrides)
}

/// Bounds a body of XML, and hashes it if the request's checksums are about it.
fn watch_xml(head: &Parts, body: &mut s3s::Body) -> Answer<Option<Payload>> {
    let is_hashed = !head.method.is_safe()
        && screen::parameters(&head.uri)
            .any(|(name, _)| has("cors delete lifecycle tagging versioning", &name));
    // s3s keeps this limit too, but calls the excess an internal error.
    let length = text(&head.headers, "content-length").and_then(|length| length.parse().ok());
    if (is_hashed || head.method == Method::POST) && length > Some(XML_BYTES_MAX) {
        let message = format!("body: is too long; send at most {XML_BYTES_MAX} bytes of XML");
        return Err(Refusal::new(Code::MaxMessageLengthExceeded, message));
    }
    let payload = is_hashed.then(|| Payload::new(&head.headers, None)).transpose()?;
    if let Some(payload) = &payload {
        let decoded = Backlog::default().drain(Some(std::mem::take(body).into()));
        *body = body::blob(payload.watch(decoded)).into();
    }
    Ok(payload)
}

/// For a part of a URL.
pub(crate) fn encode(text: &str) -> String {
    const RESERVED: &percent_encoding::AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}
