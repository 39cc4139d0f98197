//! Sends an app's stdout and stderr to its log, line by line.

use althing_plugins::{Level, Lines, limits::LINE_BYTES_MAX};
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

#[derive(Clone)]
pub(super) struct Output(Arc<Mutex<OpenLine>>);

struct OpenLine {
    lines: Arc<Lines>,
    level: Level,
    bytes: Vec<u8>,
}

impl Output {
    pub(super) fn new(lines: &Arc<Lines>, level: Level) -> Self {
        Self(Arc::new(Mutex::new(OpenLine { lines: Arc::clone(lines), level, bytes: Vec::new() })))
    }
}

impl OpenLine {
    fn end(&mut self) {
        let text = self.bytes.trim_ascii_end();
        if !text.is_empty() {
            self.lines.add(self.level, &String::from_utf8_lossy(text));
        }
        self.bytes.clear();
    }
}

impl Drop for OpenLine {
    fn drop(&mut self) {
        self.end();
    }
}

impl OutputStream for Output {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        let mut line = self.0.lock();
        for piece in bytes.split_inclusive(|byte| *byte == b'\n') {
            let room = LINE_BYTES_MAX - line.bytes.len();
            line.bytes.extend_from_slice(&piece[..piece.len().min(room)]);
            if piece.ends_with(b"\n") {
                line.end();
            }
        }
        Ok(())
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

    /// Only used by WASI 0.3, which is not linked.
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(empty())
    }
}
