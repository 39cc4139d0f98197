//! Adapts body streams to and from s3s.

use crate::limits::BODY_CHUNK_BYTES_MAX;
use althing_capsules::{Body, limits::STALL_MAX};
use althing_operations::memory::Meter;
use althing_protocol::Error;
use bytes::Bytes;
use futures::{Stream, StreamExt, stream};
use parking_lot::Mutex;
use s3s::{StdError, dto::StreamingBlob};
use std::sync::{Arc, OnceLock};

/// s3s requires a stream that is `Sync`. The mutex makes it so, and is never locked.
pub(crate) fn blob(body: Body) -> StreamingBlob {
    let mut body = Mutex::new(body.fuse());
    StreamingBlob::wrap(stream::poll_fn(move |context| body.get_mut().poll_next_unpin(context)))
}

/// Counts the bytes that s3s has read from the client but not yet yielded, and charges them to the node's budget.
#[derive(Clone, Default)]
pub(crate) struct Backlog {
    meter: Meter,
    /// Kept because s3s passes on only the text of an error, and a client should retry this one.
    lack_of_memory: Arc<OnceLock<Error>>,
}

impl Backlog {
    /// Wraps a request body so that it fails if s3s buffers too much or the client stalls.
    pub(crate) fn bound(self, body: Body) -> Body {
        let bounded = stream::try_unfold((self, body), |(backlog, mut body)| async move {
            let next = tokio::time::timeout(STALL_MAX, body.next()).await;
            let next = next.map_err(|_| Error::invalid("body: has stalled"))?;
            let Some(piece) = next.transpose()? else { return Ok(None) };
            if backlog.meter.bytes() > BODY_CHUNK_BYTES_MAX {
                return Err(Error::invalid(format!(
                    "body: has a chunk of more than {BODY_CHUNK_BYTES_MAX} bytes; send smaller chunks"
                )));
            }
            let added = backlog.meter.add(piece.len()).await;
            added.map_err(|error| backlog.lack_of_memory.get_or_init(|| error).clone())?;
            Ok(Some((piece, (backlog, body))))
        });
        bounded.boxed()
    }

    /// Streams the decoded body. While s3s waits for the rest of a chunk, yields empty keep-alive chunks for the
    /// capsule writer. [`Self::bound`] detects real stalls.
    pub(crate) fn drain(
        self,
        decoded: impl Stream<Item = Result<Bytes, StdError>> + Send + 'static,
    ) -> Body {
        let pieces = decoded.map(move |piece| {
            self.meter.reset();
            piece.map_err(|error| match self.lack_of_memory.get() {
                Some(refusal) => refusal.clone(),
                None => Error::invalid(format!(
                    "body: does not match what was signed ({error}); send it again"
                )),
            })
        });
        let next = |mut pieces: Body| async move {
            let piece = tokio::time::timeout(STALL_MAX / 2, pieces.next()).await;
            Some((piece.unwrap_or(Some(Ok(Bytes::new())))?, pieces))
        };
        stream::unfold(pieces.boxed(), next).boxed()
    }
}
