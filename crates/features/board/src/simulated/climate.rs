//! Simulated indoor climate. It depends only on the time and a seed, so boards with the same seed agree and tests can
//! predict readings.

use std::f64::consts::TAU;
use std::time::Duration;

const HOUR_S: f64 = 3600.0;
const DAY_S: f64 = 24.0 * HOUR_S;

/// Ambient conditions measured by the sensors.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Air {
    /// In degrees Celsius.
    pub(super) temperature: f64,
    /// Relative, in percent.
    pub(super) humidity: f64,
    /// In pascals.
    pub(super) pressure: f64,
    /// The resistance of a metal oxide hot plate in this air, in ohms. Lower in polluted air.
    pub(super) gas: f64,
}

/// A seeded generator of indoor conditions.
#[derive(Clone, Copy)]
pub(super) struct Climate {
    pub(super) seed: u64,
}

impl Climate {
    /// Returns the conditions at the Unix time `date`.
    pub(super) fn air(self, date: Duration) -> Air {
        let time = date.as_secs_f64();
        let drift = |channel, period| self.drift(channel, time / period);
        let hour = time % DAY_S / HOUR_S;
        // Temperature peaks at 16:00 and is lowest at 04:00.
        let warmth = ((hour - 10.0) / 24.0 * TAU).sin();

        let slow = 1.6 * warmth + 0.7 * drift(0, 5.0 * HOUR_S);
        let temperature = 21.0 + slow + 0.08 * drift(1, 300.0) + 0.01 * drift(2, 1.0);
        // Warm air holds more water, so relative humidity falls as it warms.
        let humidity = 46.0 - 2.2 * slow + 7.0 * drift(3, 9.0 * HOUR_S) + 0.05 * drift(4, 1.0);
        let tide = 55.0 * (hour / 12.0 * TAU).sin();
        let weather = 1400.0 * drift(5, 2.5 * DAY_S);
        let pressure = 100_900.0 + weather + tide + 0.8 * drift(6, 1.0);
        // Simulate cooking fumes at 19:00.
        let cooking = (-(hour - 19.0).powi(2)).exp();
        let freshness = 0.5 * drift(7, 3.0 * HOUR_S) - 1.2 * cooking + 0.01 * drift(8, 1.0);
        Air { temperature, humidity, pressure, gas: 90_000.0 * freshness.exp() }
    }

    /// Adds heavy noise to every value, like a sensor with a bad connection.
    pub(super) fn scattered(self, air: Air, now: Duration) -> Air {
        let random = |channel| self.random(channel, now.as_micros() as u64);
        Air {
            temperature: air.temperature + 20.0 * random(20),
            humidity: (air.humidity + 40.0 * random(21)).clamp(0.0, 100.0),
            pressure: air.pressure + 8000.0 * random(22),
            gas: air.gas * (2.0 * random(23)).exp(),
        }
    }

    /// Drifts between -1 and 1, with a new target at each integer `time`.
    fn drift(self, channel: u64, time: f64) -> f64 {
        let step = time.floor();
        let from = self.random(channel, step as u64);
        let to = self.random(channel, step as u64 + 1);
        let part = time - step;
        from + (to - from) * part * part * (3.0 - 2.0 * part)
    }

    /// Returns a deterministic pseudorandom value from -1 to 1.
    pub(super) fn random(self, channel: u64, step: u64) -> f64 {
        let mixed = mix(mix(self.seed ^ mix(channel)) ^ step);
        (mixed >> 11) as f64 / (1_u64 << 52) as f64 - 1.0
    }
}

/// Every bit of the result depends on every bit of `value`.
fn mix(value: u64) -> u64 {
    let value = (value ^ 0x5851_F42D_4C95_7F2D).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    let value = (value ^ (value >> 32)).wrapping_mul(0xD6E8_FEB8_6659_FD93);
    let value = (value ^ (value >> 32)).wrapping_mul(0xD6E8_FEB8_6659_FD93);
    value ^ (value >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_stay_in_indoor_ranges_all_year() {
        for seed in 0..4 {
            let climate = Climate { seed };
            let mut coldest = f64::MAX;
            let mut warmest = f64::MIN;
            for hour in 0..24 * 365 {
                let air = climate.air(Duration::from_secs(1_790_000_000 + hour * 3607));
                assert!((17.0..25.0).contains(&air.temperature), "{air:?}");
                assert!((25.0..70.0).contains(&air.humidity), "{air:?}");
                assert!((99_000.0..103_000.0).contains(&air.pressure), "{air:?}");
                assert!((10_000.0..200_000.0).contains(&air.gas), "{air:?}");
                coldest = coldest.min(air.temperature);
                warmest = warmest.max(air.temperature);
            }
            assert!(warmest - coldest > 3.0, "{coldest} to {warmest}");
        }
    }

    #[test]
    fn the_air_changes_slowly_and_differs_between_seeds() {
        let date = Duration::from_secs(1_790_000_000);
        let air = Climate { seed: 1 }.air(date);
        assert_eq!(air, Climate { seed: 1 }.air(date));
        assert_ne!(air, Climate { seed: 2 }.air(date));
        let later = Climate { seed: 1 }.air(date + Duration::from_secs(5));
        assert!((air.temperature - later.temperature).abs() < 0.1);
        assert!((air.pressure - later.pressure).abs() < 5.0);
    }
}
