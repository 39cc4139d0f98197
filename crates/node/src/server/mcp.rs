//! `POST /mcp`: the tools for assistants. The guard has admitted the request.

use super::{admitted::Admitted, http::read_body, refusal::Refusal};
use crate::host::Host;
use althing_mcp::Server;
use althing_operations::Freshness;
use althing_protocol::Result;
use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use axum::routing::any;
use futures::future::BoxFuture;
use serde_json::Value;
use std::sync::Arc;

pub(super) fn routes() -> Router<Arc<Host>> {
    Router::new().route("/mcp", any(serve))
}

/// Each request gets a server of its own, so no request can act for the caller of another one.
async fn serve(admitted: Admitted, request: Request) -> Result<Response, Refusal> {
    let (head, body) = request.into_parts();
    let request = Request::from_parts(head, Body::from(read_body(&admitted.host, body).await?));
    let service = Server::new(admitted).over_http();
    Ok(service.handle(request).await.map(Body::new))
}

impl althing_mcp::Node for Admitted {
    fn call<'a>(&'a self, operation: &'a str, input: Value) -> BoxFuture<'a, Result<Value>> {
        Box::pin(self.host.call(self.caller.clone(), operation, input, Freshness::default()))
    }
}
