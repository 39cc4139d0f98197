//! Counts what a command writes to stderr, and keeps an excerpt for its error.

use crate::limits::STDERR_BYTES_MAX;
use althing_protocol::{Error, Result};

/// Bytes kept from each end of stderr. Usage errors and panics appear at the start, most other errors at the end.
const KEPT_BYTES: usize = 200;

#[derive(Default)]
pub(crate) struct Stderr {
    bytes: u64,
    head: Vec<u8>,
    tail: Vec<u8>,
}

impl Stderr {
    pub(crate) fn add(&mut self, bytes: &[u8]) -> Result<()> {
        self.bytes += bytes.len() as u64;
        if self.bytes > STDERR_BYTES_MAX {
            return Err(Error::guest_failed(format!(
                "wrote more than {} MiB to stderr; run it with a flag that makes it quieter",
                STDERR_BYTES_MAX >> 20
            )));
        }
        let (head, rest) = bytes.split_at(bytes.len().min(KEPT_BYTES - self.head.len()));
        self.head.extend(head);
        self.tail.extend(&rest[rest.len().saturating_sub(KEPT_BYTES)..]);
        self.tail.drain(..self.tail.len().saturating_sub(KEPT_BYTES));
        Ok(())
    }

    /// Returns the head and tail of stderr as one line without control characters.
    pub(crate) fn excerpt(&self) -> String {
        let is_whole = self.bytes == (self.head.len() + self.tail.len()) as u64;
        let gap = if is_whole { "" } else { " [...] " };
        let bytes = [&self.head, gap.as_bytes(), &self.tail].concat();
        let text = String::from_utf8_lossy(&bytes).replace(char::is_control, " ");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }
}
