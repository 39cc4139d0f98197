//! `/push`: the only route that requires neither a token nor TLS. Spokes sign each push, and the hub signs each
//! response.

use super::lingering::Lingering;
use super::refusal::{Refusal, Reply};
use crate::host::Host;
use althing_protocol::{Error, Result};
use althing_spokes::{Greeting, Hub};
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use std::sync::Arc;
use std::time::Duration;

/// The hub of this node.
///
/// # Errors
/// `not-found` if this node is not configured as a hub.
pub(super) fn hub(host: &Host) -> Result<&Arc<Hub>> {
    host.features.spokes.hub().ok_or_else(|| {
        Error::not_found(
            "this node is not a hub; set cluster.role = \"hub\" there, or correct cluster.hub_url of the spoke",
        )
    })
}

pub(super) async fn greet(State(host): State<Arc<Host>>) -> Reply<Json<Greeting>> {
    Ok(Json(hub(&host)?.greeting()))
}

pub(super) async fn push(
    State(host): State<Arc<Host>>,
    headers: HeaderMap,
    body: Body,
) -> Reply<Vec<u8>> {
    let body = Lingering::of(body);
    if headers.contains_key(header::CONTENT_ENCODING) {
        let error = Error::invalid(
            "push: is compressed; a hub does not decompress pushes, so send it uncompressed",
        );
        return Err(Refusal::with_status(error, StatusCode::UNSUPPORTED_MEDIA_TYPE));
    }
    let patience = Duration::from_millis(host.settings.http.body_timeout_ms);
    Ok(host.metrics.observe("push", hub(&host)?.receive(body, patience)).await?)
}
