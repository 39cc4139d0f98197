//! What the feature needs from the node's server.

use althing_operations::{Caller, Context};
use althing_protocol::SecretKey;
use axum::{extract::Request, http::request::Parts, response::Response};
use futures::future::BoxFuture;
use std::sync::Arc;

/// What a screen can ask of its contract.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContractRoute {
    /// One call.
    Call,
    /// One query.
    Query,
    /// A stream with the answers of some queries.
    Live,
}

/// The node's knowledge of tokens, and its routes for contracts and files. Those answer errors in JSON.
pub trait Gateway: Send + Sync {
    /// The name under which apps know `caller`, or `None` if this node does not accept its token.
    fn visitor_id(&self, caller: &Caller) -> Option<String>;

    /// Serves `request` with the contract `program`, for the person of `device`.
    fn serve_contract(
        self: Arc<Self>,
        route: ContractRoute,
        program: String,
        device: SecretKey,
        request: Request,
    ) -> BoxFuture<'static, Response>;

    /// Stores the body of `request` at `path`, with the grants of `app`.
    fn store_file(
        self: Arc<Self>,
        app: Context,
        path: String,
        request: Request,
    ) -> BoxFuture<'static, Response>;

    /// Sends the file at `path`, or the range of it that `head` asks for, with the grants of `app`.
    fn send_file(
        self: Arc<Self>,
        app: Context,
        path: String,
        head: Parts,
    ) -> BoxFuture<'static, Response>;
}
