//! A command's standard streams. I/O blocks the command's thread, so they always poll as ready.

use crate::{Output, stderr::Stderr};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::io::{AsyncRead, empty};
use wasmtime_wasi::{
    async_trait,
    cli::{IsTerminal, StdinStream},
    p2::{InputStream, Pollable, StreamError, StreamResult},
};

/// The host side of a command's standard streams. An error from any method aborts the command with that error.
///
/// The methods run on the thread that called [`Command::run`](crate::Command::run), inside a tokio runtime.
pub trait Host: Send + 'static {
    /// Blocks for more stdin data. Returns `None` at EOF.
    fn read(&mut self) -> Result<Option<Bytes>>;
    /// Receives stdout data.
    fn write(&mut self, bytes: &[u8]) -> Result<()>;
    /// Receives stderr data.
    fn log(&mut self, bytes: &[u8]);
    /// Returns an error to abort the command. Called many times a second, even while the command sleeps.
    fn check(&mut self) -> Result<()>;
}

/// State shared by all stdin, stdout and stderr handles.
pub(crate) struct Stdio {
    host: Arc<Mutex<dyn Host>>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    unread: Bytes,
    has_input_ended: bool,
    stderr: Stderr,
}

impl Stdio {
    pub(crate) fn new(host: Arc<Mutex<dyn Host>>) -> Arc<Self> {
        Arc::new(Self { host, state: Mutex::default() })
    }

    pub(crate) fn check(&self) -> Result<()> {
        self.host.lock().check()
    }

    pub(crate) fn stdout(&self) -> Output {
        let host = Arc::clone(&self.host);
        Output::new(move |bytes| host.lock().write(bytes))
    }

    pub(crate) fn stderr(self: &Arc<Self>) -> Output {
        let this = Arc::clone(self);
        Output::new(move |bytes| this.log(bytes))
    }

    pub(crate) fn stderr_excerpt(&self) -> String {
        self.state.lock().stderr.excerpt()
    }

    /// Reads up to `len` bytes of stdin. Returns `None` at EOF.
    fn read(&self, len: usize) -> Result<Option<Bytes>> {
        let mut state = self.state.lock();
        while state.unread.is_empty() && !state.has_input_ended && len > 0 {
            match self.host.lock().read()? {
                Some(piece) => state.unread = piece,
                None => state.has_input_ended = true,
            }
        }
        let len = len.min(state.unread.len());
        Ok((!state.has_input_ended).then(|| state.unread.split_to(len)))
    }

    fn log(&self, bytes: &[u8]) -> Result<()> {
        self.state.lock().stderr.add(bytes)?;
        self.host.lock().log(bytes);
        Ok(())
    }
}

/// Traps, because a command could otherwise ignore a failed read or write, and succeed with half its work done.
pub(crate) fn trap(error: Error) -> StreamError {
    StreamError::Trap(wasmtime::Error::new(error))
}

#[derive(Clone)]
pub(crate) struct Stdin(pub(crate) Arc<Stdio>);

impl InputStream for Stdin {
    fn read(&mut self, len: usize) -> StreamResult<Bytes> {
        self.0.read(len).map_err(trap)?.ok_or(StreamError::Closed)
    }
}

#[async_trait]
impl Pollable for Stdin {
    async fn ready(&mut self) {}
}

impl IsTerminal for Stdin {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdinStream for Stdin {
    fn p2_stream(&self) -> Box<dyn InputStream> {
        Box::new(self.clone())
    }

    /// Stub: only used by WASI 0.3, which is not linked.
    fn async_stream(&self) -> Box<dyn AsyncRead + Send + Sync> {
        Box::new(empty())
    }
}
