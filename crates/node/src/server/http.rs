//! The HTTP JSON API and route table.

use super::{
    admitted::Admitted,
    bodies, calls,
    refusal::{Refusal, Reply},
};
use super::{
    board, capsules, downloads, events, follow, identity, lending, live, log, mcp, openapi,
};
use super::{own_pages, page, push, sign_in, source, watch, webdav};
use crate::host::{Host, head, memory_for_envelope};
use crate::metrics;
use althing_operations::{Descriptors, Freshness, text::decode_base64};
use althing_protocol::{Batch, Error, Result, decode, json, v1};
use althing_realm::blocking;
use althing_realm_api::show_outcome;
use axum::body::Body;
use axum::extract::{Query, Request, State};
use axum::http::{HeaderMap, HeaderName, StatusCode, Uri, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get, post};
use axum::{Json, Router};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};
use std::sync::Arc;

const METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
pub(super) const LAST_EVENT_ID: &str = "last-event-id";
const INDEX: HeaderName = HeaderName::from_static(althing_rpc::INDEX);

pub(crate) fn routes(host: Arc<Host>) -> Router<Arc<Host>> {
    let resumable = Router::new()
        .route("/v1/events", get(events::events))
        .route("/v1/watch", get(watch::watch))
        .route_layer(from_fn_with_state(Arc::clone(&host), add_index_header));
    let calls = Router::new()
        .route("/v1/call", post(calls::by_name))
        .route("/v1/call/{operation}", post(calls::one))
        .route("/v1/calls/{operation}", post(calls::many))
        .route_layer(from_fn_with_state(host, bodies::send_in_pieces));
    Router::new()
        .route("/", get(page::file))
        .route(page::WORKER, get(page::file))
        .route(page::MANIFEST, get(page::file))
        .route("/assets/{*file}", get(page::file))
        .route("/pages/{*file}", get(own_pages::file))
        .merge(calls)
        .route("/v1/submit", post(submit))
        .route("/v1/operations", get(operations))
        .route("/v1/openapi.json", get(openapi::openapi))
        .route("/v1/log", get(log::log))
        .merge(resumable)
        .route("/v1/follow", get(follow::follow))
        .route("/v1/live", get(live::live))
        .route("/v1/board/screen.png", get(board::screen))
        .route("/plugin-pages/{ticket}", get(board::page))
        .route("/v1/downloads/{ticket}/{name}", get(downloads::serve))
        .route("/metrics", get(metrics))
        .route("/healthz", get(healthz))
        .route("/readyz", get(readyz))
        // This covers only the routes above.
        .method_not_allowed_fallback(wrong_method)
        .route(identity::IDENTITY, get(identity::identity))
        .route(identity::CERTIFICATE, get(identity::certificate))
        .route(identity::AUTHORITY, get(identity::authority))
        .route(sign_in::REDEEM, post(sign_in::redeem))
        .route(sign_in::CODE, post(sign_in::code))
        .route(althing_spokes::PUSH, get(push::greet).post(push::push))
        .route("/v1/capsules/{*path}", any(capsules::serve))
        .route("/v1/genesis", get(source::genesis))
        .route("/v1/head", get(source::head))
        .route("/v1/state", get(source::offer))
        .route("/v1/state/{file}", get(source::state))
        .route("/v1/images/{hash}", get(source::image))
        .route("/v1/keys/{node}", get(lending::keys))
        .route("/v1/contents/{id}/{chunk}", get(lending::chunk))
        .route("/mcp", any(mcp::serve))
        .route("/dav", any(webdav::serve))
        .route("/dav/", any(webdav::serve))
        .route("/dav/{*path}", any(webdav::serve))
        .fallback(no_such_path)
}

/// Instructions signed by their author.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SubmitRequest {
    /// An encoded `Envelope`, in base64.
    envelope_base64: String,
}

/// Accepts an encoded envelope, or JSON with one in base64, from clients that sign but do not use gRPC.
async fn submit(
    Admitted { host, caller }: Admitted,
    headers: HeaderMap,
    body: Body,
) -> Reply<Json<Value>> {
    let body = bodies::read(&host, body).await?;
    let _share = memory_for_envelope(body.len()).await?;
    let says_so = headers
        .get(header::CONTENT_TYPE)
        .is_some_and(|kind| kind.as_bytes().starts_with(b"application/json"));
    // A protobuf envelope starts with a field tag, which is never `{`.
    let is_json = says_so || body.trim_ascii_start().starts_with(b"{");
    let bytes = if is_json {
        // Without `from_json`, which would build whatever else the body has.
        let request: SubmitRequest =
            serde_json::from_slice(&body).map_err(|error| malformed("body", &error))?;
        decode_base64("envelope_base64", &request.envelope_base64)?
    } else {
        body.to_vec()
    };
    let envelope: v1::Envelope = decode("envelope", &bytes)?;
    let instructions = Batch::decode(&envelope)?.instructions;
    let head = head(&envelope);
    let outcomes = host.accept_envelope(&caller, envelope, head.as_ref()).await?;
    let shown: Vec<_> =
        instructions.iter().zip(outcomes).map(|(asked, gave)| show_outcome(asked, gave)).collect();
    Ok(Json(json!({ "outcomes": shown })))
}

/// Adds the applied index as a header, so that a client can resume if it is disconnected before receiving an event id.
async fn add_index_header(State(host): State<Arc<Host>>, request: Request, next: Next) -> Response {
    let index = *host.realm.applied().borrow();
    let mut response = next.run(request).await;
    response.headers_mut().insert(INDEX, index.into());
    response
}

async fn operations(Admitted { host, caller }: Admitted) -> Reply<Json<Value>> {
    let listed = host.call(caller, Descriptors::LIST, json!({}), Freshness::Local).await?;
    Ok(Json(listed))
}

async fn metrics(Admitted { host, caller }: Admitted) -> Reply<Response> {
    let check = host.read_check(&caller, althing_readings::need(""))?;
    let text = metrics::render(host, check).await?;
    Ok(([(header::CONTENT_TYPE, METRICS)], text).into_response())
}

async fn healthz() -> Json<Value> {
    Json(json!({ "ok": true }))
}

async fn readyz(State(host): State<Arc<Host>>) -> Reply<Json<Value>> {
    blocking(move || host.check_ready()).await?;
    Ok(healthz().await)
}

async fn wrong_method(uri: Uri) -> Refusal {
    let error = Error::invalid(format!(
        "{}: does not support this method; /v1/submit and the paths that begin with /v1/call take POST, all others GET",
        uri.path()
    ));
    Refusal::with_status(error, StatusCode::METHOD_NOT_ALLOWED)
}

async fn no_such_path(uri: Uri) -> Refusal {
    Error::not_found(format!(
        "path {:?}: nothing is there; GET /v1/operations lists what POST /v1/call can do",
        uri.path()
    ))
    .into()
}

pub(super) fn from_json<T: DeserializeOwned>(field: &str, text: &[u8]) -> Result<T> {
    serde_json::from_value(json_value(field, text)?).map_err(|error| malformed(field, &error))
}

/// Reads JSON, and refuses what is ambiguous.
pub(super) fn json_value(field: &str, text: &[u8]) -> Result<Value> {
    // If it is no JSON at all, serde's error has the line and the column.
    json::read(field, text).map_err(|ambiguous| match serde_json::from_slice::<IgnoredAny>(text) {
        Ok(_) => ambiguous,
        Err(error) => malformed(field, &error),
    })
}

pub(super) fn malformed(field: &str, error: &serde_json::Error) -> Error {
    Error::invalid(format!("{field}: {error}"))
}

pub(super) fn parameters<T: DeserializeOwned>(uri: &Uri) -> Result<T> {
    Query::try_from_uri(uri)
        .map(|Query(parameters)| parameters)
        .map_err(|error| Error::invalid(format!("parameters of {}: {error}", uri.path())))
}
