//! The end of a guest that did not end by itself.

use parking_lot::{Condvar, Mutex};
use std::time::Duration;

/// Told to a guest's thread from outside. It wakes a guest that sleeps.
#[derive(Debug, Default)]
pub struct Stop {
    is_told: Mutex<bool>,
    told: Condvar,
}

impl Stop {
    /// Whether the guest has to end.
    pub fn is_told(&self) -> bool {
        *self.is_told.lock()
    }

    /// Sleeps for `time`, or until the guest has to end. Returns whether it has to.
    pub fn sleep(&self, time: Duration) -> bool {
        let mut is_told = self.is_told.lock();
        self.told.wait_while_for(&mut is_told, |is_told| !*is_told, time);
        *is_told
    }

    /// Tells it.
    pub fn tell(&self) {
        *self.is_told.lock() = true;
        self.told.notify_all();
    }
}
