//! Accepts uploads while the realm cannot open because an image is missing on every node.
//!
//! `althing deploy` resolves this, since it uploads the image first. It uses gRPC.

use super::{
    ACCEPT_RETRY, builder, connection,
    grpc::{self, Answer},
};
use crate::callers::{Callers, LOCAL};
use althing_operations::blob;
use althing_protocol::{Error, Hash, Result, v1};
use althing_realm::Uploads;
use althing_rpc::v1::{
    CallReply, CallRequest, EventAt, EventsRequest, KeyChange, LogEntry, LogRequest, SubmitReply,
    WatchRequest,
};
use althing_rpc::{Node, to_status};
use futures::stream::Empty;
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use serde_json::json;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinSet;
use tonic::{Request, Response, Status, Streaming};

/// The timeout for a request's headers.
const HEAD_WAIT: Duration = Duration::from_secs(10);
/// Retry delay suggested to callers, in milliseconds.
const RETRY_MS: u64 = 1_000;

/// Serves until it is dropped, which ends its connections.
pub(crate) async fn serve(listener: &TcpListener, room: StartupService) -> Infallible {
    let router = grpc::routes(room);
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            accepted = listener.accept() => match accepted {
                // Remote clients must not send a token unencrypted.
                Ok((stream, _)) if !connection::way(&stream).is_ok_and(|way| way.is_from_here) => {}
                Ok((stream, _)) => {
                    let service = TowerToHyperService::new(router.clone());
                    connections.spawn(async move {
                        let builder = builder(HEAD_WAIT);
                        let served = builder.serve_connection(TokioIo::new(stream), service).await;
                        if let Err(error) = served {
                            tracing::debug!(%error, "connection ended");
                        }
                    });
                }
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a connection");
                    tokio::time::sleep(ACCEPT_RETRY).await;
                }
            },
            Some(_) = connections.join_next() => {}
        }
    }
}

/// The minimal gRPC service that runs until the realm opens.
pub(crate) struct StartupService {
    pub(crate) callers: Arc<Callers>,
    pub(crate) uploads: Uploads,
    /// Hash of the missing image.
    pub(crate) image: Hash,
}

impl StartupService {
    fn waits(&self) -> Status {
        let image = self.image;
        let error = Error::unavailable(format!(
            "the node is starting, and is waiting for image {image}, which no node has; deploy its program \
             again with `althing deploy`"
        ));
        to_status(&error.retry_after_ms(RETRY_MS))
    }

    async fn answer(&self, request: Request<CallRequest>) -> Result<CallReply> {
        let token = request.metadata().get("authorization").and_then(|value| value.to_str().ok());
        let token = token.and_then(|value| value.strip_prefix("Bearer "));
        // Grants cannot be checked yet, so only this machine's operator may upload.
        if token
            .and_then(|token| self.callers.authenticate(token))
            .is_none_or(|it| it.name != LOCAL)
        {
            return Err(Error::denied(format!(
                "token: while the node is starting, only the token of the caller {LOCAL} is accepted"
            )));
        }
        let input = serde_json::from_str::<blob::PutInput>(&request.get_ref().input_json);
        let input = input.map_err(|error| Error::invalid(format!("input_json: {error}")))?;
        let taken = self.uploads.put(input).await?;
        Ok(CallReply { output_json: json!(taken).to_string() })
    }
}

#[tonic::async_trait]
impl Node for StartupService {
    async fn call(&self, request: Request<CallRequest>) -> Answer<CallReply> {
        if request.get_ref().operation != blob::PUT {
            return Err(self.waits());
        }
        self.answer(request).await.map(Response::new).map_err(|error| to_status(&error))
    }

    async fn submit(&self, _: Request<v1::Envelope>) -> Answer<SubmitReply> {
        Err(self.waits())
    }

    type SubmitStreamStream = Empty<Result<SubmitReply, Status>>;

    async fn submit_stream(
        &self,
        _: Request<Streaming<v1::Envelope>>,
    ) -> Answer<Self::SubmitStreamStream> {
        Err(self.waits())
    }

    type LogStream = Empty<Result<LogEntry, Status>>;

    async fn log(&self, _: Request<LogRequest>) -> Answer<Self::LogStream> {
        Err(self.waits())
    }

    type EventsStream = Empty<Result<EventAt, Status>>;

    async fn events(&self, _: Request<EventsRequest>) -> Answer<Self::EventsStream> {
        Err(self.waits())
    }

    type WatchStream = Empty<Result<KeyChange, Status>>;

    async fn watch(&self, _: Request<WatchRequest>) -> Answer<Self::WatchStream> {
        Err(self.waits())
    }
}
