//! What a device forgets after a recovery or a restore.

use super::{Cause, Desired, Device};
use crate::history::EventKind;

impl Device {
    /// Ends the holds and demands from before the recovery at `index`, except those for the safe state. One
    /// that lasts for ever stays too: it sends no command, and ends if the device is found in its safe state.
    pub(crate) fn recover(&mut self, index: u64, now_ms: u64) {
        if self.recovery >= index {
            return;
        }
        self.recovery = index;
        let note = "The realm was recovered or restored. Of earlier requests, only those for a safe state still count.";
        self.history.add(EventKind::Note, note, now_ms);
        let safe = self.safe.position();
        let is_in_place = safe.is_some() && self.confirmed_ms.is_some();
        self.hold
            .take_if(|hold| Some(hold.position) != safe && !(hold.is_for_ever() && is_in_place));
        if let Some(hold) = &mut self.hold {
            hold.switches_back = false;
        }
        self.extensions.retain(|_, demand| {
            let is_safe = demand.position == safe;
            demand.needs_renewal |= !is_safe;
            // A thermostat keeps its say, or a rule that only follows the clock would heat without limit.
            is_safe || !demand.based_on.is_empty()
        });
        // Rules decide anew by themselves.
        let is_outdated =
            |it: &Desired| Some(it.position) != safe && !matches!(it.cause, Cause::Demand(_));
        if self.hold.is_none() && self.desired.as_ref().is_some_and(is_outdated) {
            self.aim(safe.map(|position| Desired { position, cause: Cause::Recovery }), now_ms);
        }
    }
}
