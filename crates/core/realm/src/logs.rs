//! Bounded in-memory buffers for guest log output. Local to this node and lost on restart.

use althing_machine::LogLine;
use althing_protocol::v1;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// Lines kept per program.
const LINES_MAX: usize = 1_000;
/// Text kept per program, in bytes.
const BYTES_MAX: usize = 1 << 20;

/// A line of a program's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct LoggedLine {
    /// Line number, counted per program since the node started. Pass it as `after` to read later lines.
    pub number: u64,
    /// Index of the entry that wrote the line. For a query: the last entry that the query saw.
    pub index: u64,
    /// The actor that wrote the line, if the program has actors.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub actor: Option<String>,
    /// `debug`, `info`, `warn` or `error`.
    pub level: String,
    /// The text.
    pub text: String,
}

#[derive(Debug, Default)]
struct Ring {
    next: u64,
    bytes: usize,
    lines: VecDeque<LoggedLine>,
}

/// The logs of all programs.
#[derive(Debug, Default)]
pub(crate) struct Logs(Mutex<BTreeMap<String, Ring>>);

impl Logs {
    pub(crate) fn extend(&self, lines: Vec<LogLine>) {
        if lines.is_empty() {
            return;
        }
        let mut rings = self.0.lock();
        for LogLine { index, program, actor, level, text } in lines {
            rings.entry(program).or_default().push(index, actor, level, text);
        }
    }

    /// Lines of `program` with a number above `after`, oldest first.
    pub(crate) fn read(&self, program: &str, after: u64, limit: usize) -> Vec<LoggedLine> {
        self.read_where(program, after, limit, |_| true)
    }

    /// Like `read`, but for one actor since it was spawned, because actor ids can be reused.
    pub(crate) fn read_actor(
        &self,
        actor: &v1::ActorInfo,
        after: u64,
        limit: usize,
    ) -> Vec<LoggedLine> {
        let v1::ActorInfo { program, actor, spawned, .. } = actor;
        let is_own =
            |line: &LoggedLine| line.actor.as_ref() == Some(actor) && line.index >= *spawned;
        self.read_where(program, after, limit, is_own)
    }

    fn read_where(
        &self,
        program: &str,
        after: u64,
        limit: usize,
        is_wanted: impl Fn(&LoggedLine) -> bool,
    ) -> Vec<LoggedLine> {
        let rings = self.0.lock();
        let lines = rings.get(program).into_iter().flat_map(|ring| &ring.lines);
        lines.filter(|line| line.number > after && is_wanted(line)).take(limit).cloned().collect()
    }
}

impl Ring {
    fn push(&mut self, index: u64, actor: Option<String>, level: &str, text: String) {
        self.next += 1;
        self.bytes += text.len();
        let line = LoggedLine { number: self.next, index, actor, level: level.to_owned(), text };
        self.lines.push_back(line);
        while self.lines.len() > LINES_MAX || self.bytes > BYTES_MAX {
            let Some(oldest) = self.lines.pop_front() else { break };
            self.bytes -= oldest.text.len();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn oldest_lines_are_evicted_first() {
        let logs = Logs::default();
        let line = |n: u64| LogLine {
            index: n,
            program: "p".into(),
            actor: None,
            level: "info",
            text: "x".repeat(if n == 2_000 { BYTES_MAX - 10 } else { 10 }),
        };
        logs.extend((0..1_500).map(line).collect());
        let kept = logs.read("p", 0, usize::MAX);
        assert_eq!(kept.len(), LINES_MAX);
        assert_eq!(kept[0].number, 501);
        logs.extend(vec![line(2_000)]);
        assert_eq!(logs.read("p", 0, usize::MAX).len(), 2, "bounded by bytes too");
        assert!(logs.read("q", 0, 10).is_empty());
    }
    #[test]
    fn logs_can_be_filtered_by_actor() {
        let logs = Logs::default();
        let line = |actor: &str, n: u64| LogLine {
            index: n,
            program: "p".into(),
            actor: Some(actor.into()),
            level: "info",
            text: actor.into(),
        };
        logs.extend((0..10).map(|n| line(if n % 2 == 0 { "a" } else { "b" }, n)).collect());
        let numbers = |program: &str, spawned, after| {
            let program = program.to_owned();
            let actor = "b".to_owned();
            let info = v1::ActorInfo { program, actor, spawned, ..v1::ActorInfo::default() };
            let lines = logs.read_actor(&info, after, 3);
            lines.into_iter().map(|line| line.number).collect::<Vec<_>>()
        };
        assert_eq!(numbers("p", 0, 0), [2, 4, 6]);
        assert_eq!(numbers("p", 0, 6), [8, 10]);
        assert_eq!(numbers("p", 5, 0), [6, 8, 10], "its lines begin with entry 5");
        assert!(numbers("q", 0, 0).is_empty());
        assert_eq!(logs.read("p", 0, 99).len(), 10);
    }
}
