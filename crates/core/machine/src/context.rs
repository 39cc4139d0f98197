//! The context, the events and the log lines of an instruction.

use crate::{LogLine, bounds::check_filled};
use althing_protocol::{Error, Hash, PublicKey, Result, limits, v1};

/// Where, when and on whose authority an instruction runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Context {
    /// The key whose rights the instruction uses: its signer, or that device's person.
    pub author: PublicKey,
    /// The key that signed the instruction. Sessions belong to it.
    pub signer: PublicKey,
    /// Index of its entry.
    pub index: u64,
    /// The instruction's position within its entry.
    pub position: u32,
    /// The log's clock, in microseconds since the Unix epoch. Never decreases.
    pub timestamp_us: u64,
    /// 32 bytes that were unpredictable before the entry was proposed.
    pub seed: [u8; 32],
    /// The semantics version in force.
    pub semantics: u32,
}

/// A size-limited buffer for one instruction's events.
#[derive(Debug, Default)]
pub(crate) struct Events {
    pub(crate) list: Vec<v1::Event>,
    pub(crate) bytes: usize,
}

/// A position that [`Events::rewind`] can return to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EventsMark {
    count: usize,
    bytes: usize,
}

impl Events {
    pub(crate) fn mark(&self) -> EventsMark {
        EventsMark { count: self.list.len(), bytes: self.bytes }
    }

    /// Drops the events emitted since `mark`.
    pub(crate) fn rewind(&mut self, mark: EventsMark) {
        self.list.truncate(mark.count);
        self.bytes = mark.bytes;
    }

    /// Returns whether `events` more events, totalling `bytes` of topics and data, fit within the limits.
    pub(crate) fn has_room(&self, events: usize, bytes: usize) -> bool {
        self.list.len() + events <= limits::EVENTS_MAX
            && self.bytes + bytes <= limits::OUTCOME_BYTES_MAX / 2
    }

    /// Adds an event.
    pub(crate) fn emit(&mut self, program: &str, topic: &str, data: &[u8]) -> Result<()> {
        check_filled("topic of an event", topic.len(), limits::TOPIC_BYTES_MAX)?;
        let bytes = topic.len() + data.len();
        if !self.has_room(1, bytes) {
            return Err(Error::exhausted(format!(
                "events of the instruction: the limits are {} events and {} bytes",
                limits::EVENTS_MAX,
                limits::OUTCOME_BYTES_MAX / 2
            )));
        }
        self.bytes += bytes;
        let event =
            v1::Event { program: program.to_owned(), topic: topic.to_owned(), data: data.to_vec() };
        self.list.push(event);
        Ok(())
    }
}

/// One instruction's log lines, with a size limit shared by all programs that it runs.
#[derive(Debug, Default)]
pub(crate) struct Logs {
    lines: Vec<LogLine>,
    bytes: usize,
    /// Number of lines dropped because of the size limit.
    pub(crate) dropped: u32,
}

impl Logs {
    pub(crate) fn add(&mut self, line: LogLine) {
        // The line end counts too, so that the number of empty lines is bounded.
        let bytes = self.bytes + line.text.len() + 1;
        if bytes > limits::GUEST_LOG_BYTES_MAX + 1 {
            self.dropped = self.dropped.saturating_add(1);
            return;
        }
        self.bytes = bytes;
        self.lines.push(line);
    }

    /// Resets the byte count, so that the next guest has the whole limit.
    pub(crate) fn renew(&mut self) {
        self.bytes = 0;
    }

    /// Adds a log line from the host, which does not count against the limit.
    pub(crate) fn note(&mut self, line: LogLine) {
        self.lines.push(line);
    }

    /// Returns the lines, followed by a count of the dropped ones if there are any.
    pub(crate) fn into_lines(mut self, index: u64, program: &str) -> Vec<LogLine> {
        if self.dropped > 0 {
            let text = format!("{} lines dropped: the call logged too much", self.dropped);
            let program = program.to_owned();
            let actor = None;
            let level = "warn";
            self.lines.push(LogLine { index, program, actor, level, text });
        }
        self.lines
    }
}

/// Short digest of an instruction. Distinguishes a retry from a different instruction with the same sequence number.
pub(crate) fn digest(instruction: &v1::Instruction) -> Vec<u8> {
    use prost::Message;
    Hash::of(&instruction.encode_to_vec()).0[..16].to_vec()
}
