//! Batches the writes of a connection.

use crate::tls::TlsStream;
use parking_lot::Mutex;
use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};
use tokio::io::{AsyncRead as _, AsyncWrite as _, BufWriter, ReadBuf};

/// The size of the write buffer above TLS.
const WRITE_BYTES: usize = 64 << 10;

/// The multiplexer's end of a connection. The multiplexer flushes after every piece of every stream. This type ignores
/// those flushes, and [`Outlet::flush`] sends all ready pieces together.
///
/// A single task owns both handles, so the lock is uncontended.
#[derive(Clone)]
pub(crate) struct Outlet(Arc<Mutex<BufWriter<TlsStream>>>);

impl Outlet {
    pub(crate) fn new(tls: TlsStream) -> Self {
        Self(Arc::new(Mutex::new(BufWriter::with_capacity(WRITE_BYTES, tls))))
    }

    /// Sends the buffered bytes.
    pub(crate) fn flush(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.0.lock()).poll_flush(cx)
    }
}

impl futures::AsyncRead for Outlet {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        let mut buffer = ReadBuf::new(bytes);
        ready!(Pin::new(&mut *self.0.lock()).poll_read(cx, &mut buffer))?;
        Poll::Ready(Ok(buffer.filled().len()))
    }
}

impl futures::AsyncWrite for Outlet {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut *self.0.lock()).poll_write(cx, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_close(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut *self.0.lock()).poll_shutdown(cx)
    }
}
