//! The levels and edges of the simulated pins.

use std::time::Duration;

use super::fault::DeviceFault;
use super::parts::{Bus, DHT22_PIN, State};
use crate::tally::Tally;

/// The state of a pin, as last set by the host.
#[derive(Clone, Copy, Default)]
pub(super) enum Line {
    /// Not driven, and pulled up.
    #[default]
    Free,
    Held(bool),
    Switched {
        frequency_hz: u32,
        duty: f64,
    },
}

/// Edge tracking for a line, started by the first wait.
#[derive(Clone, Copy)]
pub(super) struct Watch {
    tally: Tally,
    /// The level and the time at the last poll.
    high: bool,
    at: Duration,
}

impl State {
    pub(super) fn is_high(&self, place: usize, now: Duration) -> bool {
        match self.lines[place] {
            Line::Free => {
                place != usize::from(DHT22_PIN)
                    || self.fault(Bus::Gpio(DHT22_PIN)) != Some(DeviceFault::Stuck)
            }
            Line::Held(high) => high,
            Line::Switched { frequency_hz, duty } => cycles(now, frequency_hz).fract() < duty,
        }
    }

    pub(super) fn set_line(&mut self, place: usize, line: Line, now: Duration) {
        self.look(place, now);
        self.lines[place] = line;
        self.look(place, now);
    }

    /// Returns the line's edge counts up to `now`. Counting starts at the first call.
    pub(super) fn tally(&mut self, place: usize, now: Duration) -> &mut Tally {
        self.look(place, now);
        let first = Watch { tally: Tally::default(), high: self.is_high(place, now), at: now };
        &mut self.watches[place].get_or_insert(first).tally
    }

    /// Counts the edges since the last poll.
    pub(super) fn look(&mut self, place: usize, now: Duration) {
        let line = self.lines[place];
        let high = self.is_high(place, now);
        let Some(watch) = &mut self.watches[place] else { return };
        if let Line::Switched { frequency_hz, duty } = line
            && 0.0 < duty
            && duty < 1.0
        {
            // The level alone would miss a pulse between two polls.
            let from = cycles(watch.at, frequency_hz);
            let to = cycles(now, frequency_hz);
            for (level, phase) in [(true, 0.0), (false, duty)] {
                if (to - phase).floor() > (from - phase).floor() {
                    watch.tally.add(level);
                }
            }
        }
        if high != watch.high {
            watch.tally.add(high);
        }
        watch.high = high;
        watch.at = now;
    }
}

fn cycles(time: Duration, frequency_hz: u32) -> f64 {
    time.as_secs_f64() * f64::from(frequency_hz)
}
