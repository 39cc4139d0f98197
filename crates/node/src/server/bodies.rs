//! Charges the bodies of calls to the node's [`BUDGET`], and takes the memory back from clients that stall.

use super::refusal::{Refusal, Reply};
use crate::host::Host;
use althing_operations::memory::{BUDGET, FREE_BYTES_MAX, Meter, Parking, Share};
use althing_protocol::{Error, Result};
use althing_rpc::to_status;
use axum::body::{Body, Bytes, HttpBody as _};
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use futures::{StreamExt, stream};
use http_body::Frame;
use http_body_util::{BodyExt as _, StreamBody};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// The size of the pieces in which a large answer is sent. A stalled client keeps only one.
const PIECE_BYTES: usize = 64 << 10;

fn patience(host: &Host) -> Duration {
    Duration::from_millis(host.settings.http.body_timeout_ms)
}

fn too_slow(patience: Duration) -> Error {
    let ms = patience.as_millis();
    Error::invalid(format!("body: did not arrive within {ms} ms; send it faster"))
}

/// Reads the body of a call within the size limit and the timeout.
pub(super) async fn read(host: &Host, body: Body) -> Reply<Bytes> {
    read_within(host, body, althing_rpc::REQUEST_BYTES_MAX).await
}

pub(super) async fn read_within(host: &Host, body: Body, limit: usize) -> Reply<Bytes> {
    let patience = patience(host);
    let late = |_| Refusal::with_status(too_slow(patience), StatusCode::REQUEST_TIMEOUT);
    timeout(patience, collect(body, limit)).await.map_err(late)?
}

async fn collect(body: Body, limit: usize) -> Reply<Bytes> {
    let broken = || {
        let error = format!("body: cut off, or over the limit of {limit} bytes; send less");
        Refusal::with_status(Error::invalid(error), StatusCode::PAYLOAD_TOO_LARGE)
    };
    let mut whole = Charged::default();
    let mut pieces = body.into_data_stream();
    while let Some(piece) = pieces.next().await {
        let piece = piece.ok().filter(|piece| whole.bytes.len() + piece.len() <= limit);
        let piece = piece.ok_or_else(broken)?;
        BUDGET.grow(&mut whole.share, piece.len()).await?;
        whole.bytes.extend_from_slice(&piece);
    }
    Ok(Bytes::from_owner(whole))
}

#[derive(Default)]
struct Charged {
    bytes: Vec<u8>,
    share: Share,
}

impl AsRef<[u8]> for Charged {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Charges what the gRPC library buffers until it has a whole message. A handler of several messages resets the
/// request's [`Meter`] after each.
pub(super) async fn meter_messages(
    State(host): State<Arc<Host>>,
    mut request: Request,
    next: Next,
) -> Response {
    let meter = Meter::default();
    request.extensions_mut().insert(meter.clone());
    let patience = patience(&host);
    let metered = |body| Messages { body, meter, patience, begun: Instant::now() }.into_body();
    next.run(request.map(metered)).await
}

struct Messages {
    body: Body,
    meter: Meter,
    patience: Duration,
    /// When the current message began to count.
    begun: Instant,
}

impl Messages {
    fn into_body(self) -> Body {
        Body::new(StreamBody::new(stream::try_unfold(self, Self::next)))
    }

    async fn next(mut self) -> Result<Option<(Frame<Bytes>, Self)>, axum::BoxError> {
        let frame = if self.meter.bytes() <= FREE_BYTES_MAX {
            let frame = self.body.frame().await;
            self.begun = Instant::now();
            frame
        } else {
            let frame = timeout_at(self.begun + self.patience, self.body.frame()).await;
            frame.map_err(|_| to_status(&too_slow(self.patience)))?
        };
        let Some(frame) = frame.transpose()? else { return Ok(None) };
        let added = self.meter.add(frame.data_ref().map_or(0, Bytes::len)).await;
        added.map_err(|error| to_status(&error))?;
        Ok(Some((frame, self)))
    }
}

/// The share for a large answer, as an extension of its response. See [`send_in_pieces`].
#[derive(Clone)]
pub(super) struct AnswerShare {
    _share: Arc<Share>,
}

impl AnswerShare {
    /// The share for an answer of `bytes` to `operation`. `None` if it is too small to count.
    ///
    /// # Errors
    /// `exhausted` if there is no memory for the answer to a query. An action has happened, so it is always answered.
    pub(super) fn of(operation: &str, bytes: usize) -> Result<Option<Self>> {
        if bytes <= FREE_BYTES_MAX {
            return Ok(None);
        }
        let share = match BUDGET.take_now(bytes) {
            Err(_) if !operation.starts_with("query:") => Share::default(),
            share => share?,
        };
        Ok(Some(Self { _share: Arc::new(share) }))
    }
}

/// Sends a response that has an [`AnswerShare`] in pieces, and drops the rest if the client stops reading.
pub(super) async fn send_in_pieces(
    State(host): State<Arc<Host>>,
    request: Request,
    next: Next,
) -> Response {
    let mut response = next.run(request).await;
    let Some(share) = response.extensions_mut().remove::<AnswerShare>() else { return response };
    if let Some(length) = response.body().size_hint().exact() {
        response.headers_mut().insert(header::CONTENT_LENGTH, length.into());
    }
    response.map(|body| {
        let answer = Answer { body, rest: Bytes::new(), _share: share };
        let parking = Parking::new(answer, patience(&host));
        Body::new(StreamBody::new(stream::try_unfold(parking, Answer::next)))
    })
}

struct Answer {
    body: Body,
    /// What is left of the body's last frame.
    rest: Bytes,
    _share: AnswerShare,
}

impl Answer {
    async fn next(
        parking: Parking<Self>,
    ) -> Result<Option<(Frame<Bytes>, Parking<Self>)>, axum::BoxError> {
        let mut answer = parking.take().ok_or("the client stopped reading the answer")?;
        let frame = answer.piece().await?;
        parking.put_back(answer);
        Ok(frame.map(|frame| (frame, parking)))
    }

    async fn piece(&mut self) -> Result<Option<Frame<Bytes>>, axum::Error> {
        if self.rest.is_empty() {
            match self.body.frame().await.transpose()?.map(Frame::into_data) {
                Some(Ok(data)) => self.rest = data,
                Some(Err(trailers)) => return Ok(Some(trailers)),
                None => return Ok(None),
            }
        }
        // A copy, because a slice would keep the whole answer alive in the connection's buffer.
        let piece = self.rest.split_to(self.rest.len().min(PIECE_BYTES));
        Ok(Some(Frame::data(Bytes::copy_from_slice(&piece))))
    }
}
