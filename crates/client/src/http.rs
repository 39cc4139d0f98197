//! `GET` requests, for files and streams that gRPC does not carry.

use crate::{Endpoint, secure::Speaks};
use althing_protocol::{Error, Kind, Result};
use futures::FutureExt as _;
use http_body_util::{BodyExt, Empty};
use hyper::{
    Request, StatusCode,
    body::{Body as _, Bytes, Incoming},
    client::conn::http1,
    header,
    http::request,
};
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use std::time::Duration;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    task::AbortHandle,
    time::timeout,
};

/// For the head of an answer.
const ANSWER_WAIT: Duration = Duration::from_secs(60);
/// A refusal, in bytes.
const REFUSAL_BYTES_MAX: usize = 64 << 10;

/// The body of an answer, in pieces. Its connection ends with it.
#[derive(Debug)]
pub struct Body {
    incoming: Incoming,
    connection: AbortHandle,
}

impl Body {
    /// How many bytes there are, if the node says so.
    pub fn length(&self) -> Option<u64> {
        self.incoming.size_hint().exact()
    }

    /// The next piece; none at the end.
    ///
    /// # Errors
    /// `unavailable` when the connection breaks.
    pub async fn next(&mut self) -> Result<Option<Bytes>> {
        while let Some(frame) = self.incoming.frame().await {
            let frame = frame.map_err(|error| broken(&error))?;
            if let Ok(data) = frame.into_data() {
                return Ok(Some(data));
            }
        }
        Ok(None)
    }

    /// All of it, if that is no more than `bytes_max`.
    ///
    /// # Errors
    /// `invalid` when it is more.
    pub async fn all(mut self, bytes_max: usize) -> Result<Vec<u8>> {
        let mut all = Vec::new();
        while let Some(piece) = self.next().await? {
            if all.len() + piece.len() > bytes_max {
                return Err(Error::invalid(format!("answer: has more than {bytes_max} bytes")));
            }
            all.extend_from_slice(&piece);
        }
        Ok(all)
    }
}

impl Drop for Body {
    fn drop(&mut self) {
        self.connection.abort();
    }
}

impl Endpoint {
    /// Asks the node for `path` by HTTP.
    ///
    /// # Errors
    /// The refusal of the node; `unavailable` when there is no node.
    pub async fn get(&self, path: &str) -> Result<Body> {
        self.get_from(path, 0).await
    }

    /// Asks the node for `path`, from a byte on.
    ///
    /// # Errors
    /// The refusal of the node; `unavailable` when there is no node.
    pub async fn get_from(&self, path: &str, start: u64) -> Result<Body> {
        let stream = self.dial(Speaks::Http1).await?;
        let secret = self.token.expose();
        let bearer = (!secret.is_empty()).then(|| format!("Bearer {secret}"));
        let request = Request::get(path).header(header::HOST, self.authority());
        let request = match start {
            0 => request,
            start => request.header(header::RANGE, format!("bytes={start}-")),
        };
        send(stream, request, bearer).await
    }
}

/// Asks the node at the other end of `stream` for `path`, without a token.
pub(crate) async fn get_on(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    authority: &str,
    path: &str,
    bytes_max: usize,
) -> Result<Vec<u8>> {
    let request = Request::get(path).header(header::HOST, authority);
    send(stream, request, None).await?.all(bytes_max).await
}

async fn send(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    mut request: request::Builder,
    bearer: Option<String>,
) -> Result<Body> {
    if let Some(bearer) = bearer {
        request = request.header(header::AUTHORIZATION, bearer);
    }
    let request = request.body(Empty::<Bytes>::new());
    let request = request.map_err(|error| Error::invalid(format!("request: {error}")))?;
    let handshake = http1::handshake(TokioIo::new(stream)).await;
    let (mut sender, connection) = handshake.map_err(|error| broken(&error))?;
    let connection = tokio::spawn(connection.map(drop)).abort_handle();
    let answer = timeout(ANSWER_WAIT, sender.send_request(request)).await;
    let answer = answer.map_err(|_| crate::client::no_answer(ANSWER_WAIT))?;
    let (head, incoming) = answer.map_err(|error| broken(&error))?.into_parts();
    let body = Body { incoming, connection };
    match head.status {
        StatusCode::OK | StatusCode::PARTIAL_CONTENT => Ok(body),
        status => Err(refusal(status, body.all(REFUSAL_BYTES_MAX).await?)),
    }
}

#[derive(Deserialize)]
struct Refused {
    error: Shown,
}

#[derive(Deserialize)]
struct Shown {
    kind: String,
    message: String,
    retry_after_ms: Option<u64>,
}

fn refusal(status: StatusCode, body: Vec<u8>) -> Error {
    let Ok(Refused { error }) = serde_json::from_slice(&body) else {
        return Error::unavailable(format!("node: answers {status}, and not as a node does"));
    };
    let kind =
        Kind::ALL.into_iter().find(|kind| kind.name() == error.kind).unwrap_or(Kind::Internal);
    Error { retry_after_ms: error.retry_after_ms, ..Error::new(kind, error.message) }
}

fn broken(error: &dyn std::fmt::Display) -> Error {
    Error::unavailable(format!("connection to the node: {error}"))
}
