//! An ordered event trace, for debugging a failed seed. Its hash is used to compare two runs.

use std::fmt::Display;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// One event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// The event's simulated time, source and description.
    pub text: String,
    /// Whether this is a routine event: a message, entry or response.
    pub is_detail: bool,
}

#[derive(Debug, Default)]
struct Inner {
    hasher: blake3::Hasher,
    lines: Option<Vec<Line>>,
    now: Duration,
}

/// Clones share the same trace.
#[derive(Clone, Debug, Default)]
pub(crate) struct Trace(Arc<Mutex<Inner>>);

impl Trace {
    /// Creates a trace that keeps its lines if `lines` is set, and otherwise only a hash.
    pub(crate) fn keeping(lines: bool) -> Self {
        let trace = Self::default();
        trace.lock().lines = lines.then(Vec::new);
        trace
    }

    pub(crate) fn set_time(&self, now: Duration) {
        self.lock().now = now;
    }

    /// The simulated time, shared by all machines.
    pub(crate) fn now(&self) -> Duration {
        self.lock().now
    }

    pub(crate) fn note(&self, who: impl Display, what: impl Display) {
        self.add(false, who, what);
    }

    pub(crate) fn detail(&self, who: impl Display, what: impl Display) {
        self.add(true, who, what);
    }

    fn add(&self, is_detail: bool, who: impl Display, what: impl Display) {
        let mut inner = self.lock();
        let text = format!("{:>9.3} {who:<8} {what}", inner.now.as_secs_f64());
        inner.hasher.update(text.as_bytes()).update(b"\n");
        if let Some(lines) = &mut inner.lines {
            lines.push(Line { text, is_detail });
        }
    }

    pub(crate) fn hash(&self) -> String {
        self.lock().hasher.finalize().to_hex()[..16].to_owned()
    }

    pub(crate) fn take_lines(&self) -> Vec<Line> {
        self.lock().lines.take().unwrap_or_default()
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
