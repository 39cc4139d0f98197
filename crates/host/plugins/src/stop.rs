//! Stops a guest that does not finish on its own.

use parking_lot::{Condvar, Mutex};
use std::time::Duration;

/// A stop signal sent to a guest's thread. It wakes a sleeping guest.
#[derive(Debug, Default)]
pub struct Stop {
    is_told: Mutex<bool>,
    told: Condvar,
}

impl Stop {
    /// Whether a stop has been requested.
    pub fn is_told(&self) -> bool {
        *self.is_told.lock()
    }

    /// Sleeps for `time`, or until the stop signal. Returns whether the guest must stop.
    pub fn sleep(&self, time: Duration) -> bool {
        let mut is_told = self.is_told.lock();
        self.told.wait_while_for(&mut is_told, |is_told| !*is_told, time);
        *is_told
    }

    /// Signals the guest to stop.
    pub fn tell(&self) {
        *self.is_told.lock() = true;
        self.told.notify_all();
    }
}
