//! Routes a request with a valid signature to its operation.
//!
//! s3s parses a request twice: first to verify the signature, then to run the operation. In between, the request is
//! normalised, whether it came with signed headers, as a presigned URL or as a form, in host style or in path style.

use crate::{
    body::{self, Backlog},
    functions::{Call, S3Operation},
    host::Address,
    keep_alive,
    limits::XML_BYTES_MAX,
    payload::Payload,
    refusal::{Answer, Refusal},
    screen::{self, text},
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

/// The standard headers that are stored with an object. They bypass s3s, which accepts only ASCII, and only a date
/// for `Expires`.
pub(crate) const STORED_HEADERS: [&str; 5] =
    ["cache-control", "content-disposition", "content-encoding", "content-language", "expires"];
/// Query parameters that identify operations with a checksummed XML body.
const CHECKSUMMED_XML: [&str; 5] = ["cors", "delete", "lifecycle", "tagging", "versioning"];

/// A request extension through which a read adds headers to its response, such as the [`STORED_HEADERS`].
#[derive(Clone, Default)]
pub(crate) struct ResponseHeaders(pub(crate) Arc<Mutex<HeaderMap>>);

/// Request data saved during signature verification and hidden from s3s's second parsing pass.
#[derive(Clone)]
pub(crate) struct Signed {
    pub(crate) secret: SecretKey,
    pub(crate) head: Parts,
    pub(crate) trailers: Option<TrailingHeaders>,
    address: Address,
    /// The declared length and checksums of an XML body, which s3s does not verify.
    xml: Option<Payload>,
}

impl Signed {
    /// Runs the checks that depend on the operation or caller.
    pub(crate) async fn check(self, operation: S3Operation, call: &Call) -> Answer<()> {
        self.address.check_host(call).await?;
        screen::check_operation(operation, &self.head)?;
        if let Some(xml) = self.xml {
            xml.verify()?;
        }
        Ok(())
    }
}

/// Wraps the s3s service that runs the operations. Does not verify signatures.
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
        head.method = request.method;
        head.uri = request.uri;
        head.headers = request.headers;
        head.extensions = request.extensions;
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
        let may_be_slow = keep_alive::applies_to(&head);
        let response_headers = ResponseHeaders::default();
        let signed = Signed { secret, head: head.clone(), trailers, address, xml };
        head.extensions.insert(signed);
        head.extensions.insert(response_headers.clone());
        for name in STORED_HEADERS.into_iter().chain([AUTHORIZATION.as_str()]) {
            head.headers.remove(name);
        }
        let pending = service::send(self.0.clone(), Request::from_parts(head, body));
        let mut response =
            if may_be_slow { keep_alive::during(pending.boxed()).await } else { pending.await };
        if response.status().is_success() || response.status() == StatusCode::NOT_MODIFIED {
            response.headers_mut().extend(std::mem::take(&mut *response_headers.0.lock()));
            response.headers_mut().extend(overrides);
        }
        Ok(response)
    }
}

/// Rewrites the URI to path style, without signature and headers. Returns the headers that `response-` parameters set.
fn rewrite_uri(head: &mut Parts, address: &Address) -> Answer<HeaderMap> {
    let mut overrides = HeaderMap::new();
    let mut rest = Vec::new();
    for (name, value) in screen::parameters(&head.uri) {
        let lower = name.to_ascii_lowercase();
        let header = name.strip_prefix("response-").filter(|_| head.method.is_safe());
        if let Some(header) =
            header.filter(|it| STORED_HEADERS.contains(it) || *it == "content-type")
        {
            overrides.extend([screen::header_of(header, &value)?]);
        } else if !lower.starts_with("x-amz-") && !screen::is_signature_parameter(&lower) {
            rest.push((name, value));
        }
    }
    address.check_root(&head.method, &rest)?;
    let query: Vec<_> = rest.iter().map(|(it, value)| encode(it) + "=" + &encode(value)).collect();
    let uri = format!("{}?{}", address.path, query.join("&")).parse::<Uri>();
    head.uri = uri.map_err(|_| Refusal::new(Code::InvalidURI, "URL: is too long; shorten it"))?;
    Ok(overrides)
}

/// Limits the size of an XML body, and hashes it if the request's checksums cover it.
fn watch_xml(head: &Parts, body: &mut s3s::Body) -> Answer<Option<Payload>> {
    let is_hashed = !head.method.is_safe()
        && screen::parameters(&head.uri).any(|(name, _)| CHECKSUMMED_XML.contains(&name.as_str()));
    // s3s enforces this limit too, but reports it as an internal error.
    let length = text(&head.headers, "content-length").and_then(|length| length.parse().ok());
    if (is_hashed || head.method == Method::POST) && length > Some(XML_BYTES_MAX) {
        let message = format!("body: is too long; send at most {XML_BYTES_MAX} bytes of XML");
        return Err(Refusal::new(Code::MaxMessageLengthExceeded, message));
    }
    if !is_hashed {
        return Ok(None);
    }
    let payload = Payload::new(&head.headers, None)?;
    let decoded = Backlog::default().drain(std::mem::take(body));
    *body = body::blob(payload.watch(decoded)).into();
    Ok(Some(payload))
}

/// Percent-encodes a component of a URL.
pub(crate) fn encode(text: &str) -> String {
    const RESERVED: &percent_encoding::AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}
