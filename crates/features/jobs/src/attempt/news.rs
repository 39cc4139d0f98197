//! An attempt's unreported progress. Its size is bounded, however much a job prints.

use althing_protocol::{limits, v1};
use std::{collections::VecDeque, time::Duration};

/// Leaves room for the line that counts the dropped bytes.
const TAIL_BYTES_MAX: usize = limits::JOB_LOG_BYTES_MAX - 64;
const _: () = assert!(limits::JOB_LOG_BYTES_MAX <= limits::JOB_VALUE_BYTES_MAX);
/// Minimum checkpoint interval, since each one is written to every node's log.
const CHECKPOINT_EVERY: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct News {
    pub(crate) log: Tail,
    pub(crate) advance: Option<v1::JobAdvance>,
    pub(crate) checkpoint: Option<Vec<u8>>,
    next_checkpoint: Duration,
}

impl News {
    /// Takes any pending progress report. `now` is the system uptime.
    pub(super) fn take(&mut self, held: v1::JobHeld, now: Duration) -> Option<v1::JobProgress> {
        let checkpoint = self.checkpoint.take_if(|_| now >= self.next_checkpoint);
        if checkpoint.is_some() {
            self.next_checkpoint = now + CHECKPOINT_EVERY;
        }
        let advance = self.advance.take();
        let log = self.log.take_whole_characters();
        let is_news = checkpoint.is_some() || advance.is_some() || !log.is_empty();
        is_news.then_some(v1::JobProgress { held: Some(held), advance, log, checkpoint })
    }
}

/// The last bytes of a stream, limited to fit in a progress report or job value.
#[derive(Clone, Default)]
pub(crate) struct Tail {
    bytes: VecDeque<u8>,
    dropped: u64,
}

impl Tail {
    pub(crate) fn push(&mut self, bytes: &[u8]) {
        self.bytes.extend(bytes);
        let excess = self.bytes.len().saturating_sub(TAIL_BYTES_MAX);
        self.bytes.drain(..excess);
        self.dropped += excess as u64;
    }

    /// Drains the buffer as text, prefixed with a note if bytes were dropped.
    pub(crate) fn take(&mut self) -> String {
        let Self { mut bytes, dropped } = std::mem::take(self);
        let mut text = match dropped {
            0 => String::new(),
            _ => format!("[{dropped} bytes left out]\n"),
        };
        for chunk in bytes.make_contiguous().utf8_chunks() {
            // Use `?`, since U+FFFD could triple the length.
            text.extend([chunk.valid(), &"?".repeat(chunk.invalid().len())]);
        }
        text
    }

    /// Like [`take`](Self::take), but holds back an incomplete UTF-8 character at the end.
    fn take_whole_characters(&mut self) -> String {
        let last = self.bytes.make_contiguous().utf8_chunks().last();
        let begun = last.map_or(0, |chunk| chunk.invalid().len());
        let kept = self.bytes.split_off(self.bytes.len() - begun);
        let text = self.take();
        self.bytes = kept;
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_character_split_across_reports_survives() {
        let mut tail = Tail::default();
        let mut seen = String::new();
        for byte in "þing 🗻".bytes() {
            tail.push(&[byte]);
            seen += &tail.take_whole_characters();
        }
        assert_eq!(seen, "þing 🗻");
    }

    #[test]
    fn arbitrary_output_is_truncated_to_fit_a_report() {
        let mut tail = Tail::default();
        tail.push(&[0xff; TAIL_BYTES_MAX]);
        tail.push(b"end");
        let text = tail.take();
        assert!(text.starts_with("[3 bytes left out]\n??") && text.ends_with("?end"));
        assert!(text.len() <= limits::JOB_LOG_BYTES_MAX);
    }
}
