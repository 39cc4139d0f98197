//! The last lines that a guest has logged.

use crate::limits::{LINE_BYTES_MAX, LINES_MAX};
use althing_sandbox::Level;
use parking_lot::Mutex;
use std::{
    collections::VecDeque,
    time::{SystemTime, UNIX_EPOCH},
};

/// A line of a guest's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// When it was written, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// The severity.
    pub level: Level,
    /// The message, without control characters.
    pub text: String,
}

/// Ring buffer of a guest's recent log lines, preserved across instance restarts.
#[derive(Debug, Default)]
pub struct Lines(Mutex<VecDeque<Line>>);

impl Lines {
    /// Adds a line, and drops the oldest one if there are too many.
    pub fn add(&self, level: Level, text: &str) {
        let cut = text.floor_char_boundary(LINE_BYTES_MAX);
        let clean = |c: char| if c.is_control() && c != '\t' { ' ' } else { c };
        let text = text[..cut].chars().map(clean).collect();
        let time_us = now_us();
        let mut lines = self.0.lock();
        if lines.len() == LINES_MAX {
            lines.pop_front();
        }
        lines.push_back(Line { time_us, level, text });
    }

    /// Removes and returns all lines, oldest first.
    pub fn take(&self) -> VecDeque<Line> {
        std::mem::take(&mut self.0.lock())
    }

    /// The last `count` lines, the oldest first.
    pub fn last(&self, count: usize) -> Vec<Line> {
        let lines = self.0.lock();
        lines.iter().skip(lines.len().saturating_sub(count)).cloned().collect()
    }
}

/// Returns the current time in microseconds since the Unix epoch.
pub fn now_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_lines_are_dropped_and_long_ones_truncated() {
        let lines = Lines::default();
        for n in 0..LINES_MAX + 5 {
            lines.add(Level::Info, &n.to_string());
        }
        lines.add(Level::Warn, &format!("a\x1b[2Jb{}", "ü".repeat(LINE_BYTES_MAX)));
        let all = lines.last(usize::MAX);
        assert_eq!((all.len(), all[0].text.as_str()), (LINES_MAX, "6"));
        let last = &lines.last(1)[0];
        assert!(last.text.starts_with("a [2Jb") && last.text.len() <= LINE_BYTES_MAX);
    }
}
