//! A stream that delivers its bytes in pieces, as a network may.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll},
};
use tokio::io::{AsyncRead, ReadBuf};

/// Returns one piece per read, then EOF.
pub struct Trickle {
    bytes: Vec<u8>,
    offset: usize,
    piece_bytes: usize,
}

impl Trickle {
    /// Each read returns at most `piece_bytes` of `bytes`.
    pub fn new(bytes: &[u8], piece_bytes: usize) -> Self {
        Self { bytes: bytes.to_vec(), offset: 0, piece_bytes }
    }
}

impl AsyncRead for Trickle {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let rest = &self.bytes[self.offset..];
        let count = rest.len().min(self.piece_bytes).min(buffer.remaining());
        buffer.put_slice(&rest[..count]);
        self.offset += count;
        Poll::Ready(Ok(()))
    }
}
