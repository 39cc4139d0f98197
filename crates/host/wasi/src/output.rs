//! A guest's stdout or stderr, which passes each write to a function and is always ready.

use crate::stdio::trap;
use althing_protocol::Result;
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::io::{AsyncWrite, empty};
use wasmtime_wasi::{
    async_trait,
    cli::{IsTerminal, StdoutStream},
    p2::{OutputStream, Pollable, StreamResult},
};

/// A guest may write this many bytes at once.
const WRITE_BYTES_MAX: usize = 64 << 10;

type Sink = dyn FnMut(&[u8]) -> Result<()> + Send;

/// An output stream for Wasmtime's WASI context.
#[derive(Clone)]
pub struct Output(Arc<Mutex<Sink>>);

impl Output {
    /// Calls `sink` for each write, on the guest's thread. An error traps the guest.
    pub fn new(sink: impl FnMut(&[u8]) -> Result<()> + Send + 'static) -> Self {
        Self(Arc::new(Mutex::new(sink)))
    }
}

impl OutputStream for Output {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        let sink = &mut *self.0.lock();
        sink(&bytes).map_err(trap)
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(WRITE_BYTES_MAX)
    }
}

#[async_trait]
impl Pollable for Output {
    async fn ready(&mut self) {}
}

impl IsTerminal for Output {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for Output {
    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }

    /// Stub: only used by WASI 0.3, which is not linked.
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(empty())
    }
}
