//! Applies a small entry inline on the log's task: a single-key write, or a call already executed
//! [speculatively](super::ahead).
//!
//! For a single writer, the round trip to the apply thread takes longer than applying such an entry. An entry that may
//! still run a guest, or may wait for the flusher, always goes to the thread.

use super::{Applier, Shared, batch_of};
use crate::{checked::Checked, replica::Outcomes};
use althing_log::{Committed, Halt};
use althing_protocol::{limits, v1};

const ENTRY_BYTES_MAX: usize = 4 << 10;
const WRITES_BYTES_MAX: usize = 16 << 10;

impl Shared {
    /// Applies `entries` inline, or returns `None` if they must go to the apply thread.
    pub(crate) fn apply_in_place(
        &self,
        entries: &[Committed],
    ) -> Option<Result<Vec<Outcomes>, Halt>> {
        let [only] = entries else { return None };
        let mut held = self.0.try_lock().ok()?;
        let applier = held.as_mut().filter(|applier| applier.is_quick(only))?;
        let ran = applier.batch(entries);
        match &ran {
            Ok(_) => applier.flush_if_due(),
            Err(halt) => applier.core.stop.set(halt.0.clone()),
        }
        Some(ran)
    }
}

impl Applier {
    fn is_quick(&self, committed: &Committed) -> bool {
        let may_wait = self.core.observer.light().is_some()
            || self.tip.must_wait()
            || committed.index.is_multiple_of(limits::CHECKPOINT_INTERVAL)
            || Checked::saves_at(committed.index);
        let machine = &self.core.machine;
        // Instructions with a footprint never trigger an actor.
        let runs_no_guest = |instruction: v1::Instruction| {
            machine.handling(&instruction).has_one_key
                && matches!(machine.footprint(&self.tip.view(), &instruction), Ok(Some(_)))
        };
        !may_wait
            && (self.has_run(committed) || only_instruction(committed).is_some_and(runs_no_guest))
    }

    /// Returns whether the entry was executed speculatively and its write set is small.
    fn has_run(&self, committed: &Committed) -> bool {
        let ahead = self.ahead.as_ref().filter(|ahead| ahead.is_of(committed));
        ahead.is_some_and(|ahead| ahead.run.effects.writes.bytes() <= WRITES_BYTES_MAX)
    }
}

fn only_instruction(committed: &Committed) -> Option<v1::Instruction> {
    let bytes = committed.bytes.as_deref().filter(|bytes| bytes.len() <= ENTRY_BYTES_MAX)?;
    let [only] = batch_of(bytes)?.instructions.try_into().ok()?;
    Some(only)
}
