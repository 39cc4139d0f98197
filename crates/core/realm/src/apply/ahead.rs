//! Speculatively executes a call while its entry is being flushed and replicated.
//!
//! With a single caller, the apply thread would otherwise be idle during that time. The machine computes an entry's
//! effects without changing the state. The effects are buffered until the same entry commits at the same index, and
//! discarded if a different one does.

use super::Applier;
use althing_log::Committed;
use althing_machine::{self as machine, EntryAt};
use althing_protocol::{decode, v1};
use bytes::Bytes;
use std::{
    cell::Cell,
    time::{Duration, Instant},
};

#[cfg(test)]
mod tests;

#[derive(Clone, Copy, PartialEq)]
enum Attempt {
    None,
    Running,
    GivenUp,
}

thread_local! {
static ATTEMPT: Cell<Attempt> = const { Cell::new(Attempt::None) };
}

/// Aborts speculative execution. Call this before blocking or accessing anything outside the state. If it returns true,
/// the entry is uncommitted: the caller must fail, and the effects are discarded.
pub(crate) fn give_up() -> bool {
    let is_ahead = ATTEMPT.get() != Attempt::None;
    if is_ahead {
        ATTEMPT.set(Attempt::GivenUp);
    }
    is_ahead
}

/// An entry's effects and execution time.
pub(super) struct Run {
    pub(super) effects: machine::Applied,
    pub(super) took: Duration,
}

/// Result of speculatively executing an uncommitted entry.
pub(super) struct Ahead {
    index: u64,
    bytes: Bytes,
    pub(super) run: Run,
}

impl Ahead {
    pub(super) fn is_of(&self, committed: &Committed) -> bool {
        self.index == committed.index && committed.bytes.as_ref() == Some(&self.bytes)
    }
}

impl Applier {
    /// Speculatively executes a signed entry if it is next in the log. On failure, it is executed again once committed.
    pub(super) fn run_ahead(&mut self, index: u64, bytes: Bytes) {
        let Ok(entry) = decode::<v1::Entry>("entry", &bytes) else { return };
        let is_signed = matches!(entry.kind, Some(v1::entry::Kind::Signed(_)));
        if !is_signed || index != self.tip.applied().index + 1 {
            return;
        }
        self.core.execution.images.kept.applies(index);
        // The effects are only used if the signature is later verified.
        let at = EntryAt { index, entry: &entry, is_verified: true };
        let begun = Instant::now();
        ATTEMPT.set(Attempt::Running);
        let ran = self.core.machine.apply(self.tip.view(), at);
        if let (Attempt::Running, Ok(effects)) = (ATTEMPT.replace(Attempt::None), ran) {
            self.ahead = Some(Ahead { index, bytes, run: Run { effects, took: begun.elapsed() } });
        }
    }

    /// Takes the speculative result for `committed`, if there is one.
    pub(super) fn take_ahead(&mut self, committed: &Committed, is_verified: bool) -> Option<Run> {
        self.ahead
            .take()
            .filter(|ahead| is_verified && ahead.is_of(committed))
            .map(|ahead| ahead.run)
    }
}
