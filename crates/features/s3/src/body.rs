//! Adapts body streams to and from s3s.

use crate::limits::BODY_CHUNK_BYTES_MAX;
use althing_capsules::{Body, limits::STALL_MAX};
use althing_protocol::Error;
use bytes::Bytes;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use s3s::dto::StreamingBlob;
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering},
};

/// s3s requires a stream that is `Sync`. The mutex makes it so, and is never locked.
pub(crate) fn blob(body: Body) -> StreamingBlob {
    let mut body = Mutex::new(body.fuse());
    StreamingBlob::wrap(stream::poll_fn(move |context| body.get_mut().poll_next_unpin(context)))
}

/// Counts the bytes that s3s has read from the client but not yet yielded.
#[derive(Clone, Default)]
pub(crate) struct Backlog(Arc<AtomicUsize>);

impl Backlog {
    /// Wraps a request body so that it fails if s3s buffers too much or the client stalls.
    pub(crate) fn bound(self, body: Body) -> Body {
        let bounded = stream::try_unfold((self, body), |(backlog, mut body)| async move {
            let next = tokio::time::timeout(STALL_MAX, body.next()).await;
            let next = next.map_err(|_| Error::invalid("body: has stalled"))?;
            let Some(piece) = next.transpose()? else { return Ok(None) };
            if backlog.0.fetch_add(piece.len(), Ordering::Relaxed) > BODY_CHUNK_BYTES_MAX {
                return Err(Error::invalid(format!(
                    "body: has a chunk of more than {BODY_CHUNK_BYTES_MAX} bytes; send smaller chunks"
                )));
            }
            Ok(Some((piece, (backlog, body))))
        });
        bounded.boxed()
    }

    /// Streams the decoded body. While s3s waits for the rest of a chunk, yields empty keep-alive chunks for the
    /// capsule writer. [`Self::bound`] detects real stalls.
    pub(crate) fn drain(self, decoded: Option<StreamingBlob>) -> Body {
        let pieces = stream::iter(decoded).flatten().map(move |piece| {
            self.0.store(0, Ordering::Relaxed);
            piece.map_err(|error| {
                Error::invalid(format!(
                    "body: does not match what was signed ({error}); send it again"
                ))
            })
        });
        let next = |mut pieces: Body| async move {
            let piece = tokio::time::timeout(STALL_MAX / 2, pieces.next()).await;
            Some((piece.unwrap_or(Some(Ok(Bytes::new())))?, pieces))
        };
        stream::unfold(pieces.boxed(), next).boxed()
    }
}
