//! Passes a request to a fresh instance, through whichever handler the app exports.

use super::{
    HttpBody,
    bodies::{self, UploadBody},
    exchange::Reply,
    fault::Fault,
    link::AppProgram,
    state::AppState,
};
use crate::{
    Limits,
    code::find_export,
    limits::{HEADER_BYTES_MAX, STREAMED_BODY_BYTES_MAX},
};
use http::{HeaderName, HeaderValue, Request, Response, header};
use http_body_util::BodyExt;
use std::sync::Arc;
use wasmtime::{
    Store,
    component::{Component, ComponentExportIndex, ComponentType, Lift, Lower},
    ensure, format_err,
};
use wasmtime_wasi_http::{
    DEFAULT_FORBIDDEN_HEADERS, WasiBody, WasiHttpView, p2::bindings::http::types::Scheme,
};

/// What a header costs besides its text, so that many empty ones reach the limit too.
const HEADER_OVERHEAD_BYTES: usize = 32;

#[derive(Clone, Copy)]
pub(super) enum Handler {
    /// `wasi:http/incoming-handler`.
    Streaming(ComponentExportIndex),
    /// `althing:extension/requests`.
    Buffered(ComponentExportIndex),
}

#[derive(ComponentType, Lift, Lower)]
#[component(record)]
struct Header {
    name: String,
    value: String,
}

#[derive(ComponentType, Lower)]
#[component(record)]
struct BufferedRequest {
    method: String,
    target: String,
    headers: Vec<Header>,
    body: Vec<u8>,
}

#[derive(ComponentType, Lift)]
#[component(record)]
struct BufferedResponse {
    status: u16,
    headers: Vec<Header>,
    body: Vec<u8>,
}

impl Handler {
    pub(super) fn of(component: &Component) -> Option<Self> {
        // The engine resolves this name to any 0.2.x version of the interface.
        match component.get_export_index(None, "wasi:http/incoming-handler@0.2.0") {
            Some(interface) => {
                component.get_export_index(Some(&interface), "handle").map(Self::Streaming)
            }
            None => find_export(component, "requests", "on-request").map(Self::Buffered),
        }
    }

    pub(super) fn body_bytes_max(self, limits: &Limits) -> u64 {
        match self {
            Self::Streaming(_) => STREAMED_BODY_BYTES_MAX,
            Self::Buffered(_) => limits.payload_bytes_max.into(),
        }
    }
}

impl AppProgram {
    /// Returns when the handler does, which may be long after it has replied.
    pub(super) async fn handle(
        &self,
        store: &mut Store<AppState>,
        request: Request<UploadBody>,
        reply: &Arc<Reply>,
    ) -> wasmtime::Result<()> {
        match self.handler {
            Some(Handler::Streaming(export)) => {
                self.stream(store, export, request, Arc::clone(reply)).await?
            }
            Some(Handler::Buffered(export)) => {
                reply.send(self.buffer(store, export, request).await?)
            }
            None => {
                reply.send(Response::builder().status(404).body(bodies::whole("Not found".into()))?)
            }
        }
        ensure!(reply.is_sent(), "the handler returned without a response");
        Ok(())
    }

    async fn stream(
        &self,
        store: &mut Store<AppState>,
        export: ComponentExportIndex,
        request: Request<UploadBody>,
        reply: Arc<Reply>,
    ) -> wasmtime::Result<()> {
        let is_secure = request.uri().scheme_str() == Some("https");
        let scheme = if is_secure { Scheme::Https } else { Scheme::Http };
        let request = store.data_mut().http().new_incoming_request(scheme, request)?;
        let response = store.data_mut().http().new_response_outparam_from_callback(
            move |answer| match answer {
                Ok(response) => reply.send(response.map(streamed_body)),
                Err(code) => reply.fail(Fault::of_app(format!("the handler reported {code}"))),
            },
        )?;
        let instance = self.linked.instantiate_async(&mut *store).await?;
        let handle = instance.get_typed_func(&mut *store, export)?;
        handle.call_async(store, (request, response)).await
    }

    async fn buffer(
        &self,
        store: &mut Store<AppState>,
        export: ComponentExportIndex,
        request: Request<UploadBody>,
    ) -> wasmtime::Result<Response<HttpBody>> {
        let code = Arc::clone(&store.data().calls.code);
        let request = BufferedRequest::read(request).await;
        let instance = self.linked.instantiate_async(&mut *store).await?;
        let on_request = instance.get_typed_func(&mut *store, export)?;
        let (answer,): (Result<BufferedResponse, String>,) =
            on_request.call_async(store, (code.config.clone(), request)).await?;
        answer.map_err(|reason| format_err!("on-request: {reason}"))?.checked(code.limits())
    }
}

fn streamed_body(body: WasiBody) -> HttpBody {
    HttpBody::new(body.map_err(|_| "the app did not finish its response".into()))
}

impl BufferedRequest {
    async fn read(request: Request<UploadBody>) -> Self {
        let (head, mut upload) = request.into_parts();
        // Copy each piece at once. Even a tiny one may keep a large buffer of the connection alive.
        let mut body = Vec::new();
        while let Some(Ok(frame)) = upload.frame().await {
            body.extend_from_slice(&frame.into_data().unwrap_or_default());
        }
        let headers = head.headers.iter().map(|(name, value)| Header {
            name: name.to_string(),
            value: String::from_utf8_lossy(value.as_bytes()).into_owned(),
        });
        Self {
            method: head.method.to_string(),
            target: head.uri.path_and_query().map_or_else(|| "/".to_owned(), ToString::to_string),
            headers: headers.collect(),
            body,
        }
    }
}

impl BufferedResponse {
    fn checked(self, limits: &Limits) -> wasmtime::Result<Response<HttpBody>> {
        let Self { status, headers, body } = self;
        ensure!(
            body.len() <= limits.reply_bytes_max as usize,
            "the response has {} bytes, and limits.reply_bytes_max is {}; send less, or raise the limit",
            body.len(),
            limits.reply_bytes_max
        );
        let sizes = headers.iter().map(|it| it.name.len() + it.value.len() + HEADER_OVERHEAD_BYTES);
        let header_bytes: usize = sizes.sum();
        ensure!(
            header_bytes <= HEADER_BYTES_MAX,
            "the response has more than {HEADER_BYTES_MAX} bytes of headers; send fewer"
        );
        let mut response = Response::builder().status(status);
        for Header { name, value } in headers {
            let invalid = |part| {
                format_err!(
                    "the {part} of the response header {name:?} has a character that HTTP forbids; encode it"
                )
            };
            // Beyond ASCII, a value goes out as UTF-8, as browsers expect for a file's name.
            let value = HeaderValue::from_bytes(value.as_bytes()).map_err(|_| invalid("value"))?;
            let name = HeaderName::try_from(&name).map_err(|_| invalid("name"))?;
            // The node frames the response itself.
            if name != header::CONTENT_LENGTH && !DEFAULT_FORBIDDEN_HEADERS.contains(&name) {
                response = response.header(name, value);
            }
        }
        response
            .body(bodies::whole(body.into()))
            .map_err(|error| format_err!("the response is not valid HTTP: {error}"))
    }
}
