//! Watches the bodies of an exchange: the size and pace of the request's, and whether the response's is read to its end.

use super::{HttpBody, fault::Fault};
use crate::limits::BODY_PAUSE_MAX;
use bytes::Bytes;
use futures::{StreamExt, stream};
use http::{Method, Response, StatusCode, header};
use http_body::{Body, Frame, SizeHint};
use http_body_util::{BodyExt, Full, StreamBody, combinators::UnsyncBoxBody};
use std::{
    convert::Infallible,
    future::pending,
    pin::Pin,
    task::{Context, Poll, ready},
};
use tokio::{sync::watch, time::timeout};
use tokio_util::sync::DropGuard;

/// A request's body as the app sees it. After a fault it never ends, so that no app takes a part for the whole.
pub(super) type UploadBody = UnsyncBoxBody<Bytes, Infallible>;
/// Changes with each piece of an upload, and holds the fault that ended it.
pub(super) type UploadProgress = watch::Receiver<Option<Fault>>;

pub(super) fn whole(bytes: Bytes) -> HttpBody {
    HttpBody::new(Full::new(bytes).map_err(|never| match never {}))
}

pub(super) fn check_size(bytes: u64, bytes_max: u64) -> Result<(), Fault> {
    if bytes <= bytes_max {
        return Ok(());
    }
    let reason = format!("the request's body is larger than {bytes_max} bytes; send less");
    Err(Fault::new(StatusCode::PAYLOAD_TOO_LARGE, reason))
}

struct Upload {
    body: HttpBody,
    bytes: u64,
    bytes_max: u64,
    progress: watch::Sender<Option<Fault>>,
}

/// Applies the limits to a request's body. The caller stops the app when the progress shows a fault.
pub(super) fn upload(body: HttpBody, bytes_max: u64) -> (UploadBody, UploadProgress) {
    let (progress, watched) = watch::channel(None);
    let frames = stream::unfold(Upload { body, bytes: 0, bytes_max, progress }, Upload::step);
    (UploadBody::new(StreamBody::new(StreamExt::fuse(frames))), watched)
}

impl Upload {
    async fn step(mut self) -> Option<(Result<Frame<Bytes>, Infallible>, Self)> {
        let piece = self.next_piece().await;
        self.progress.send_replace(piece.as_ref().err().cloned());
        match piece {
            Ok(piece) => Some((Ok(Frame::data(piece?)), self)),
            Err(_) => pending().await,
        }
    }

    async fn next_piece(&mut self) -> Result<Option<Bytes>, Fault> {
        let Ok(frame) = timeout(BODY_PAUSE_MAX, self.body.frame()).await else {
            let seconds = BODY_PAUSE_MAX.as_secs();
            let reason = format!("the request's body stalled for {seconds} s; send it again");
            return Err(Fault::new(StatusCode::REQUEST_TIMEOUT, reason));
        };
        let frame = frame.transpose().map_err(|error| {
            let reason = format!("the request's body broke off ({error}); send it again");
            Fault::new(StatusCode::BAD_REQUEST, reason)
        })?;
        // Trailers are dropped, since they could carry a forged `althing-visitor`.
        let Some(Ok(piece)) = frame.map(Frame::into_data) else { return Ok(None) };
        self.bytes += piece.len() as u64;
        check_size(self.bytes, self.bytes_max).map(|()| Some(piece))
    }
}

/// A response's body, which reports a sender who leaves before its end.
struct Download {
    body: HttpBody,
    /// If the length is known, the server drops the body after the last byte without polling for its end.
    bytes_left: Option<u64>,
    abandons: Option<DropGuard>,
}

/// Triggers `abandons` if `response` is dropped early. An app whose answer is complete may keep working.
pub(super) fn download(
    method: &Method,
    response: Response<HttpBody>,
    abandons: DropGuard,
) -> Response<HttpBody> {
    let length = response.headers().get(header::CONTENT_LENGTH);
    let bytes_left: Option<u64> = length.and_then(|length| length.to_str().ok()?.parse().ok());
    let is_complete = method == Method::HEAD
        || matches!(response.status(), StatusCode::NO_CONTENT | StatusCode::NOT_MODIFIED)
        || bytes_left == Some(0)
        || response.body().is_end_stream();
    if is_complete {
        abandons.disarm();
        return response;
    }
    response.map(|body| HttpBody::new(Download { body, bytes_left, abandons: Some(abandons) }))
}

impl Body for Download {
    type Data = Bytes;
    type Error = <HttpBody as Body>::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context)?);
        self.bytes_left = match frame.as_ref().and_then(Frame::data_ref) {
            Some(piece) => self.bytes_left.map(|left| left.saturating_sub(piece.len() as u64)),
            None => Some(0),
        };
        if self.bytes_left == Some(0)
            && let Some(abandons) = self.abandons.take()
        {
            abandons.disarm();
        }
        Poll::Ready(frame.map(Ok))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio_util::sync::CancellationToken;

    #[tokio::test(start_paused = true)]
    async fn a_large_or_stalled_upload_is_reported_and_never_looks_complete() {
        let stalled = HttpBody::new(StreamBody::new(stream::pending()));
        for (body, status) in [(whole("four".into()), 413), (stalled, 408)] {
            let (body, progress) = upload(body, 3);
            assert!(timeout(2 * BODY_PAUSE_MAX, BodyExt::collect(body)).await.is_err());
            assert_eq!(progress.borrow().as_ref().unwrap().status, status);
        }
    }

    #[tokio::test]
    async fn a_sender_who_has_read_the_stated_length_has_not_left_early() {
        for (length, has_left) in [("4", false), ("5", true)] {
            let abandoned = CancellationToken::new();
            let response = Response::builder().header(header::CONTENT_LENGTH, length);
            let response = response.body(whole("four".into())).unwrap();
            let response = download(&Method::GET, response, abandoned.clone().drop_guard());
            response.into_body().frame().await.unwrap().unwrap();
            assert_eq!(abandoned.is_cancelled(), has_left);
        }
    }
}
