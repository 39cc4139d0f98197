//! Models the software version on a simulated machine. An old binary supports only the first semantics version.

use althing_protocol::{SEMANTICS, SEMANTICS_FIRST};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Where an old binary encountered newer semantics and halted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The log entry that switches semantics.
    Entry,
    /// A snapshot taken after the semantics switch.
    Snapshot,
    /// The node's own state file, written after the semantics switch.
    State,
}

#[derive(Debug, Default)]
struct State {
    is_old: bool,
    stop: Option<Stop>,
}

/// A machine's installed version, shared with the simulation driver. Only changed while the node is down.
#[derive(Clone, Debug, Default)]
pub(crate) struct Binary(Arc<Mutex<State>>);

impl Binary {
    pub(crate) fn install(&self, is_old: bool) {
        *self.lock() = State { is_old, stop: None };
    }

    pub(crate) fn is_old(&self) -> bool {
        self.lock().is_old
    }

    /// Returns the highest semantics version that this binary supports.
    pub(crate) fn semantics(&self) -> u32 {
        if self.is_old() { SEMANTICS_FIRST } else { SEMANTICS }
    }

    /// Returns whether `semantics` is too new for this binary. If so, records `place`, so that the node's exit is not
    /// reported as a violation.
    pub(crate) fn stops_at(&self, place: Stop, semantics: u32) -> bool {
        let stops = semantics > self.semantics();
        if stops {
            self.lock().stop.get_or_insert(place);
        }
        stops
    }

    /// Returns where this binary first halted since installation, if it did.
    pub(crate) fn stop(&self) -> Option<Stop> {
        self.lock().stop
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
