//! The common interface of simulated I²C devices.

use std::time::Duration;

use super::climate::Air;

/// The simulated conditions at the time of a call.
#[derive(Clone, Copy)]
pub(super) struct Moment {
    /// Monotonic time.
    pub(super) now: Duration,
    pub(super) air: Air,
    /// Whether to send corrupt checksums.
    pub(super) bad_checksum: bool,
}

/// A device on the I²C bus, as the host sees it.
pub(super) trait Model: Send {
    /// Handles one write message from the host.
    fn write(&mut self, data: &[u8], moment: &Moment);
    /// Handles a read of `len` bytes.
    fn read(&mut self, len: usize, moment: &Moment) -> Vec<u8>;
    /// Powers a new model on at `now`, after the board has started.
    fn power_on(&mut self, _now: Duration) {}
    /// The picture that a display shows, in PNG.
    fn screen(&self) -> Option<Vec<u8>> {
        None
    }
}

/// Finds the raw value in `0..=raw_max` that a driver converts to `wanted`. `measured` is the chip's conversion, and
/// must be monotonic. Out-of-range values are clamped.
pub(super) fn raw_for(raw_max: u32, wanted: f64, measured: impl Fn(u32) -> f64) -> u32 {
    let rises = measured(raw_max) > measured(0);
    let mut low = 0;
    let mut high = raw_max;
    while low < high {
        let middle = low.midpoint(high);
        if (measured(middle) < wanted) == rises {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    low
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Typical indoor conditions.
    pub(in super::super) const AIR: Air =
        Air { temperature: 25.08, humidity: 48.5, pressure: 100_653.0, gas: 60_000.0 };

    /// Returns typical conditions at `ms` after startup.
    pub(in super::super) fn at_ms(ms: u64) -> Moment {
        Moment { now: Duration::from_millis(ms), air: AIR, bad_checksum: false }
    }

    #[test]
    fn a_raw_value_is_found_on_rising_and_on_falling_curves() {
        assert_eq!(raw_for(1000, 250.0, f64::from), 250);
        assert_eq!(raw_for(1000, 250.5, |raw| 1000.0 - f64::from(raw)), 750);
        assert_eq!(raw_for(1000, 5000.0, f64::from), 1000);
        assert_eq!(raw_for(1000, -1.0, f64::from), 0);
    }
}
