//! `GET`, `POST` and `PUT` requests, for files and streams that gRPC does not carry.

use crate::{Endpoint, client::no_answer, secure::HttpVersion};
use althing_operations::task::spawn;
use althing_protocol::{Error, Kind, Result};
use futures::{FutureExt as _, Stream, TryStreamExt as _, stream};
use http_body_util::{BodyExt, Empty, Full, StreamBody};
use hyper::{
    Method, Request, StatusCode,
    body::{Body as HttpBody, Bytes, Frame, Incoming},
    client::conn::http1,
    header,
    http::request,
};
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use std::{error::Error as StdError, pin::pin, time::Duration};
use tokio::{
    io::{AsyncRead, AsyncWrite},
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_util::task::AbortOnDropHandle;

/// Timeout for the response headers.
const ANSWER_WAIT: Duration = Duration::from_secs(60);
/// Timeout for the node to accept the next piece of a request. It exceeds the node's own timeouts, whose errors are
/// more specific.
const TAKE_WAIT: Duration = Duration::from_secs(90);
/// Size limit for an error response.
const REFUSAL_BYTES_MAX: usize = 64 << 10;

/// A streaming response body. Dropping it closes the connection.
#[derive(Debug)]
pub struct Body {
    incoming: Incoming,
    _connection: AbortOnDropHandle<()>,
}

impl Body {
    /// The length in bytes, if the node reports it.
    pub fn length(&self) -> Option<u64> {
        self.incoming.size_hint().exact()
    }

    /// Returns the next piece, or `None` at the end.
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

    /// Reads the whole body, up to `bytes_max`.
    ///
    /// # Errors
    /// `invalid` if the body is longer.
    pub async fn all(mut self, bytes_max: usize) -> Result<Vec<u8>> {
        let mut all = Vec::new();
        while let Some(piece) = self.next().await? {
            if all.len() + piece.len() > bytes_max {
                return Err(Error::invalid(format!("response: larger than {bytes_max} bytes")));
            }
            all.extend_from_slice(&piece);
        }
        Ok(all)
    }
}

impl Endpoint {
    /// Sends a `GET` request for `path`.
    ///
    /// # Errors
    /// The node's error; `unavailable` if it cannot be reached.
    pub async fn get(&self, path: &str) -> Result<Body> {
        self.get_from(path, 0).await
    }

    /// Requests `path`, starting at byte `start`.
    ///
    /// # Errors
    /// The node's error; `unavailable` if it cannot be reached.
    pub async fn get_from(&self, path: &str, start: u64) -> Result<Body> {
        let range = (start > 0).then(|| format!("{start}-"));
        self.get_range(path, range.as_deref(), ANSWER_WAIT).await
    }

    /// Sends a `GET` request for `path`, optionally for a byte `range` such as `0-99`. The response must start within
    /// `wait`.
    ///
    /// # Errors
    /// The node's error; `unavailable` if it cannot be reached.
    pub async fn get_range(&self, path: &str, range: Option<&str>, wait: Duration) -> Result<Body> {
        let mut request = self.request(Method::GET, path);
        if let Some(range) = range {
            request = request.header(header::RANGE, format!("bytes={range}"));
        }
        let answer = send(self.dial(HttpVersion::Http1).await?, request, Empty::new());
        timeout(wait, answer).await.map_err(|_| no_answer(wait))?
    }

    /// Sends `bytes` to `path`. The caller must apply a timeout.
    ///
    /// # Errors
    /// The node's error; `unavailable` if it cannot be reached.
    pub async fn post(&self, path: &str, bytes: Bytes) -> Result<Body> {
        let request = self.request(Method::POST, path);
        send(self.dial(HttpVersion::Http1).await?, request, Full::new(bytes)).await
    }

    /// Streams `pieces` to `path`. If `pieces` fails, the request is aborted, so the node does not see it as complete.
    ///
    /// # Errors
    /// An error from `pieces` or the node; `unavailable` if the connection drops or stalls.
    pub async fn put(&self, path: &str, pieces: impl Stream<Item = Result<Bytes>>) -> Result<Body> {
        let (sender, mut receiver) = mpsc::channel::<Option<Bytes>>(1);
        let frames = stream::poll_fn(move |context| {
            receiver.poll_recv(context).map(|received| match received {
                Some(piece) => piece.map(Frame::data).map(Ok),
                None => Some(Err(Error::unavailable("the request was cancelled"))),
            })
        });
        let stream = self.dial(HttpVersion::Http1).await?;
        let request = self.request(Method::PUT, path);
        tokio::select! {
            answer = send(stream, request, StreamBody::new(frames)) => answer,
            error = feed(pieces, &sender) => Err(error),
        }
    }

    fn request(&self, method: Method, path: &str) -> request::Builder {
        let request =
            Request::builder().method(method).uri(path).header(header::HOST, self.authority());
        match self.token.expose() {
            "" => request,
            secret => request.header(header::AUTHORIZATION, format!("Bearer {secret}")),
        }
    }
}

/// Feeds `pieces` to a request, followed by `None`. Returns only if they fail or the node stalls.
async fn feed(
    pieces: impl Stream<Item = Result<Bytes>>,
    request: &mpsc::Sender<Option<Bytes>>,
) -> Error {
    let mut pieces = pin!(pieces);
    loop {
        let piece = match pieces.try_next().await {
            Ok(piece) => piece,
            Err(error) => return error,
        };
        let is_end = piece.is_none();
        let Ok(taken) = timeout(TAKE_WAIT, request.send(piece)).await else { break };
        // If the request stops accepting data, the response explains why.
        if is_end || taken.is_err() {
            sleep(TAKE_WAIT).await;
            break;
        }
    }
    no_answer(TAKE_WAIT)
}

/// Sends an unauthenticated `GET` request for `path` over `stream`.
pub(crate) async fn get_on(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    authority: &str,
    path: &str,
    bytes_max: usize,
) -> Result<Vec<u8>> {
    let request = Request::get(path).header(header::HOST, authority);
    let answer = timeout(ANSWER_WAIT, send(stream, request, Empty::new())).await;
    answer.map_err(|_| no_answer(ANSWER_WAIT))??.all(bytes_max).await
}

async fn send(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: request::Builder,
    body: impl HttpBody<Data = Bytes, Error: StdError + Send + Sync> + Send + 'static,
) -> Result<Body> {
    let request = request.body(body);
    let request = request.map_err(|error| Error::invalid(format!("request: {error}")))?;
    let handshake = http1::handshake(TokioIo::new(stream)).await;
    let (mut sender, connection) = handshake.map_err(|error| broken(&error))?;
    let connection = AbortOnDropHandle::new(spawn(connection.map(drop)));
    let answer = sender.send_request(request).await;
    let (head, incoming) = answer.map_err(|error| broken(&error))?.into_parts();
    let body = Body { incoming, _connection: connection };
    match head.status {
        StatusCode::OK | StatusCode::PARTIAL_CONTENT => Ok(body),
        status => Err(refusal(status, body.all(REFUSAL_BYTES_MAX).await?)),
    }
}

#[derive(Deserialize)]
struct Refused {
    error: ErrorFields,
}

#[derive(Deserialize)]
struct ErrorFields {
    kind: String,
    message: String,
    retry_after_ms: Option<u64>,
    cause: Option<String>,
}

fn refusal(status: StatusCode, body: Vec<u8>) -> Error {
    let Ok(Refused { error }) = serde_json::from_slice(&body) else {
        return Error::unavailable(format!(
            "unexpected response {status}; is this an Althing node?"
        ));
    };
    let kind =
        Kind::ALL.into_iter().find(|kind| kind.name() == error.kind).unwrap_or(Kind::Internal);
    let received = Error::received(kind, error.message, error.cause.as_deref());
    Error { retry_after_ms: error.retry_after_ms, ..received }
}

fn broken(error: &dyn std::fmt::Display) -> Error {
    Error::unavailable(format!("connection to the node: {error}"))
}
