//! Runs a call while its entry is still being flushed and replicated.
//!
//! For a lone caller, the apply thread would be idle during that time. The machine only computes an entry's effects, and
//! changes nothing. So the effects wait here, unseen, until the same entry is committed at the same index. If another
//! entry takes that index, they are dropped.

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

/// To be called before a run waits, or touches anything outside the state. If the entry is not committed yet, this
/// returns true: the caller must fail, and the effects of the run are dropped.
pub(crate) fn give_up() -> bool {
    let is_ahead = ATTEMPT.get() != Attempt::None;
    if is_ahead {
        ATTEMPT.set(Attempt::GivenUp);
    }
    is_ahead
}

/// The effects of an entry, and the time that the machine took for them.
pub(super) struct Run {
    pub(super) effects: machine::Applied,
    pub(super) took: Duration,
}

/// The run of an entry that is not committed yet.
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
    /// Runs a signed entry, if it is the next one. After a failure, it runs again when it is committed.
    pub(super) fn run_ahead(&mut self, index: u64, bytes: Bytes) {
        let Ok(entry) = decode::<v1::Entry>("entry", &bytes) else { return };
        let is_signed = matches!(entry.kind, Some(v1::entry::Kind::Signed(_)));
        if !is_signed || index != self.tip.applied().index + 1 {
            return;
        }
        self.core.execution.images.kept.applies(index);
        // The effects are used only if the signature turns out to be good.
        let at = EntryAt { index, entry: &entry, is_verified: true };
        let begun = Instant::now();
        ATTEMPT.set(Attempt::Running);
        let ran = self.core.machine.apply(self.tip.view(), at);
        if let (Attempt::Running, Ok(effects)) = (ATTEMPT.replace(Attempt::None), ran) {
            self.ahead = Some(Ahead { index, bytes, run: Run { effects, took: begun.elapsed() } });
        }
    }

    /// The run of `committed`, if it was made ahead.
    pub(super) fn take_ahead(&mut self, committed: &Committed, is_verified: bool) -> Option<Run> {
        self.ahead
            .take()
            .filter(|ahead| is_verified && ahead.is_of(committed))
            .map(|ahead| ahead.run)
    }
}
