//! In-memory history of an extension's recent calls and log lines.

use crate::limits::JOURNAL_CALLS_MAX;
use althing_plugins::Line;
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

/// The last calls of an extension on one node, since that node started. For an app, those of all members that respond.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Audit {
    /// The calls, oldest first.
    pub calls: Vec<Called>,
    /// The members that did not respond, so that their calls are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_members: Vec<u64>,
}

/// A call of an operation. The journal keeps no payload.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Called {
    /// When the call finished, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// The operation name passed by the guest.
    pub operation: String,
    /// The path, entry, actor or program that the call targeted.
    pub target: Option<String>,
    /// If the call wrote an entry of the log, its index.
    pub index: Option<u64>,
    /// If the call failed, the kind and the message, like `denied: ...`.
    pub error: Option<String>,
    /// The number of consecutive identical calls.
    pub count: u64,
}

#[derive(Default)]
pub(crate) struct Journal(Mutex<VecDeque<Called>>);

impl Journal {
    /// Records a call. Merges consecutive duplicates, so a loop cannot evict the calls that led to it.
    pub(crate) fn add(&self, mut call: Called) {
        let mut calls = self.0.lock();
        let same = calls.pop_back_if(|last| {
            (&last.operation, &last.target, last.index, &last.error)
                == (&call.operation, &call.target, call.index, &call.error)
        });
        call.count += same.map_or(0, |same| same.count);
        if calls.len() == JOURNAL_CALLS_MAX {
            calls.pop_front();
        }
        calls.push_back(call);
    }

    pub(crate) fn audit(&self) -> Audit {
        Audit { calls: self.0.lock().iter().cloned().collect(), silent_members: Vec::new() }
    }
}

/// An extension's recent log lines on one node, since that node started. For an app, those of all members that respond.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Logs {
    /// The lines, oldest first.
    pub lines: Vec<LogLine>,
    /// The members that did not respond, so that their lines are missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_members: Vec<u64>,
}

/// A line that the extension logged, or that the host logged about it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LogLine {
    /// The time, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// `debug`, `info`, `warn` or `error`.
    pub level: String,
    /// The text.
    pub text: String,
}

impl From<Line> for LogLine {
    fn from(Line { time_us, level, text }: Line) -> Self {
        Self { time_us, level: level.name().to_owned(), text }
    }
}
