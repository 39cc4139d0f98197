//! The binary on a simulated machine. An old binary runs only the first semantics number.

use althing_protocol::{SEMANTICS, SEMANTICS_FIRST};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The places where an old binary meets the switch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The entry of the switch.
    Entry,
    /// A snapshot from after the switch.
    Snapshot,
    /// The node's own state file, from after the switch.
    State,
}

#[derive(Debug, Default)]
struct State {
    is_old: bool,
    stop: Option<Stop>,
}

/// Shared by the node and the driver. The driver installs a binary only while the node is down.
#[derive(Clone, Debug, Default)]
pub(crate) struct Binary(Arc<Mutex<State>>);

impl Binary {
    pub(crate) fn install(&self, is_old: bool) {
        *self.lock() = State { is_old, stop: None };
    }

    pub(crate) fn is_old(&self) -> bool {
        self.lock().is_old
    }

    /// The highest semantics number that the binary runs.
    pub(crate) fn semantics(&self) -> u32 {
        if self.is_old() { SEMANTICS_FIRST } else { SEMANTICS }
    }

    /// Whether the binary must stop at a `place` with the number `semantics`. Records the stop, so that the node's exit
    /// is not reported as a violation.
    pub(crate) fn stops_at(&self, place: Stop, semantics: u32) -> bool {
        let stops = semantics > self.semantics();
        if stops {
            self.lock().stop.get_or_insert(place);
        }
        stops
    }

    /// The place where the binary has stopped since it was installed.
    pub(crate) fn stop(&self) -> Option<Stop> {
        self.lock().stop
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
