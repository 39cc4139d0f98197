//! Tracks when this node last had a leader, which makes it a [witness](super::witness) for as long as it stays awake.

use crate::cluster::SILENT_MS_MAX;

/// A longer pause between two polls means that the machine slept, and may have missed something.
const PAUSE_US_MAX: u64 = 60_000_000;

/// All times are by the wall clock, because the monotonic one stops during sleep.
#[derive(Default)]
pub(super) struct Vigil {
    polled_us: Option<u64>,
    woke_us: Option<u64>,
    led_us: Option<u64>,
}

impl Vigil {
    /// When this node last had a leader, unless it has slept since.
    pub(super) fn led_us(&self, now_us: u64) -> Option<u64> {
        self.led_us.filter(|_| !self.has_slept(now_us))
    }

    pub(super) fn record_poll(&mut self, now_us: u64, has_leader: bool) {
        if self.has_slept(now_us) {
            *self = Self { woke_us: Some(now_us), ..Self::default() };
        }
        self.polled_us = Some(now_us);
        // Until it misses its leader, a machine that has just woken still believes in the one from before its sleep.
        let has_just_woken =
            self.woke_us.is_some_and(|at| at.abs_diff(now_us) <= SILENT_MS_MAX * 1000);
        if has_leader && !has_just_woken {
            self.led_us = Some(now_us);
        }
    }

    fn has_slept(&self, now_us: u64) -> bool {
        self.polled_us.is_some_and(|at| at.abs_diff(now_us) > PAUSE_US_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_leader_is_remembered_until_the_machine_sleeps() {
        let mut vigil = Vigil::default();
        vigil.record_poll(0, false);
        assert_eq!(vigil.led_us(0), None);
        vigil.record_poll(1, true);
        vigil.record_poll(PAUSE_US_MAX, false);
        assert_eq!(vigil.led_us(2 * PAUSE_US_MAX), Some(1));
        assert_eq!(vigil.led_us(2 * PAUSE_US_MAX + 1), None);
    }

    #[test]
    fn a_leader_from_before_the_sleep_does_not_count() {
        let mut vigil = Vigil::default();
        vigil.record_poll(0, true);
        let woke_us = 2 * PAUSE_US_MAX;
        let missed_us = woke_us + SILENT_MS_MAX * 1000;
        for now_us in [woke_us, missed_us] {
            vigil.record_poll(now_us, true);
            assert_eq!(vigil.led_us(now_us), None);
        }
        vigil.record_poll(missed_us + 1, true);
        assert_eq!(vigil.led_us(missed_us + 1), Some(missed_us + 1));
    }
}
