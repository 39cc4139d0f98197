//! Detects silent and stalled connections.
//!
//! Progress is measured below TLS, because TLS accepts bytes into its own buffer without sending them.

use parking_lot::Mutex;
use std::{
    io::{self, IoSlice},
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::{Duration, Instant},
};
use tokio::io::{AsyncRead, AsyncWrite, BufReader, ReadBuf};

/// TLS asks for 4 KiB at a time. Without a buffer, each of these reads is a system call.
const READ_BYTES: usize = 64 << 10;

/// When the connection last made progress.
pub(crate) struct Pulse {
    heard: Mutex<Instant>,
    /// When writes became blocked, if they are.
    stuck: Mutex<Option<Instant>>,
}

impl Pulse {
    pub(crate) fn new() -> Self {
        Self { heard: Mutex::new(Instant::now()), stuck: Mutex::default() }
    }

    /// The time since the last byte arrived.
    pub(crate) fn silence(&self) -> Duration {
        self.heard.lock().elapsed()
    }

    /// How long writes have been blocked.
    pub(crate) fn stall(&self) -> Duration {
        self.stuck.lock().map_or(Duration::ZERO, |since| since.elapsed())
    }

    fn wrote<T>(&self, poll: Poll<T>) -> Poll<T> {
        let mut stuck = self.stuck.lock();
        *stuck = poll.is_pending().then(|| stuck.unwrap_or_else(Instant::now));
        poll
    }
}

/// A connection below TLS that records its progress in a `Pulse`.
pub(crate) struct Watched<T> {
    io: BufReader<T>,
    pub(crate) pulse: Arc<Pulse>,
}

impl<T: AsyncRead> Watched<T> {
    pub(crate) fn new(io: T) -> Self {
        Self { io: BufReader::with_capacity(READ_BYTES, io), pulse: Arc::new(Pulse::new()) }
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for Watched<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.io).poll_read(cx, buffer))?;
        if buffer.filled().len() > before {
            *self.pulse.heard.lock() = Instant::now();
        }
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin> AsyncWrite for Watched<T> {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let poll = Pin::new(&mut self.io).poll_write_vectored(cx, pieces);
        self.pulse.wrote(poll)
    }

    fn is_write_vectored(&self) -> bool {
        self.io.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tls::{self, Identity};
    use althing_protocol::SecretKey;
    use futures::poll;
    use std::pin::pin;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    #[tokio::test]
    async fn bytes_buffered_by_tls_do_not_count_as_progress() {
        let identity = |seed| Identity::new(&SecretKey::from_seed(&[seed; 32])).unwrap();
        let here = identity(1);
        let there = identity(2);
        let (near, far) = tokio::io::duplex(4 << 10);
        let near = Watched::new(near);
        let pulse = near.pulse.clone();
        let connector = here.connector(there.public).unwrap().0;
        let (near, far) = tokio::join!(
            connector.connect(tls::server_name(), near),
            there.acceptor().unwrap().accept(far)
        );
        let mut near = near.unwrap();
        let mut far = far.unwrap();
        let stuck = || pulse.stuck.lock().is_some();
        assert!(!stuck());
        // Write more than the underlying pipe holds, but less than the TLS buffer.
        near.write_all(&[1; 8 << 10]).await.unwrap();
        assert!(poll!(pin!(near.flush())).is_pending() && stuck());
        // TLS buffers another ping, although the other side reads nothing.
        assert!(poll!(pin!(near.write_all(&[2]))).is_ready() && stuck());
        let mut read = vec![0; (8 << 10) + 1];
        let (flushed, _) = tokio::join!(near.flush(), far.read_exact(&mut read));
        flushed.unwrap();
        assert!(!stuck());
    }
}
