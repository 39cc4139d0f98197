//! `POST /mcp`: MCP tools for AI assistants. Requests are already authenticated.

use super::{admitted::Admitted, bodies, refusal::Reply};
use althing_mcp::Server;
use althing_operations::{Freshness, memory::BUDGET};
use althing_protocol::{Result, json::Shape};
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use futures::future::BoxFuture;
use serde_json::Value;

/// Creates a separate MCP server per request, so that a request can never act as another request's caller.
pub(super) async fn serve(admitted: Admitted, request: Request) -> Reply<Response> {
    let (head, body) = request.into_parts();
    let body = bodies::read(&admitted.host, body).await?;
    let _share = BUDGET.take(Shape::of(&body).memory_bytes()).await?;
    let request = Request::from_parts(head, Body::from(body));
    let service = Server::new(admitted).over_http();
    Ok(service.handle(request).await.map(Body::new))
}

impl althing_mcp::Node for Admitted {
    fn call<'a>(&'a self, operation: &'a str, input: Value) -> BoxFuture<'a, Result<Value>> {
        Box::pin(self.host.call(self.caller.clone(), operation, input, Freshness::default()))
    }
}
