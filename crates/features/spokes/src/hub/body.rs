//! Reads a push body incrementally, up to the size that the hub has accepted.

use crate::letter;
use althing_protocol::{Error, Result};
use futures::{Stream, TryStreamExt};
use std::time::Duration;
use tokio::time::timeout;

pub(super) struct Body<S> {
    pieces: S,
    /// Bytes read but not yet consumed. Exceeds the requested size by at most one chunk.
    buffer: Vec<u8>,
}

impl<B: AsRef<[u8]>, S: Stream<Item = Result<B>> + Unpin> Body<S> {
    pub(super) fn new(pieces: S) -> Self {
        Self { pieces, buffer: Vec::new() }
    }

    pub(super) async fn head(&mut self, patience: Duration) -> Result<Vec<u8>> {
        let read = async {
            self.fill(2).await?;
            let bytes = letter::sealed_bytes(&self.buffer)?;
            self.fill(bytes).await?;
            let rest = self.buffer.split_off(bytes.min(self.buffer.len()));
            Ok(std::mem::replace(&mut self.buffer, rest))
        };
        timeout(patience, read).await.map_err(|_| slow(patience))?
    }

    /// Reads the rest of the body, which must be exactly `bytes` long.
    pub(super) async fn rest(mut self, bytes: usize, patience: Duration) -> Result<Vec<u8>> {
        timeout(patience, self.fill(bytes + 1)).await.map_err(|_| slow(patience))??;
        if self.buffer.len() == bytes {
            return Ok(self.buffer);
        }
        Err(Error::invalid(format!(
            "push: its header announces {bytes} bytes of readings, but a different number arrived"
        )))
    }

    /// Reads until the buffer has `bytes`, or the body ends.
    async fn fill(&mut self, bytes: usize) -> Result<()> {
        while self.buffer.len() < bytes {
            let Some(piece) = self.pieces.try_next().await? else { break };
            self.buffer.extend_from_slice(piece.as_ref());
        }
        Ok(())
    }
}

fn slow(patience: Duration) -> Error {
    Error::unavailable(format!(
        "push: did not arrive within {} ms; on a slow connection, raise http.body_timeout_ms on the hub",
        patience.as_millis()
    ))
}
