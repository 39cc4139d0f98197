//! The BMP280 (temperature, pressure) and the BME280 (humidity too).
//!
//! The registers follow the data sheets, and the measurement time follows the example in the BME280's. All formulas
//! were checked against Pimoroni's bme280-python driver.

use std::time::Duration;

use super::bosch::{
    Chip, Converter, Factory, NO_DATA, REGISTER_ID, SKIPPED, STARTUP, Settings, Trim, samples,
};
use super::climate::Air;
use super::model::{Moment, raw_for};

const REGISTER_HUMIDITY: u8 = 0xF2;
const REGISTER_STATUS: u8 = 0xF3;
const REGISTER_MEASURE: u8 = 0xF4;
const REGISTER_CONFIG: u8 = 0xF5;
const REGISTER_DATA: u8 = 0xF7;

const STATUS_MEASURING: u8 = 1 << 3;
const STATUS_COPYING: u8 = 1;
/// Measurement time relative to the typical value. Drivers must allow for slow chips.
const SLOWNESS: f64 = 1.08;

/// Trimming values as the chip stores them.
#[derive(Clone, Copy)]
pub(super) struct Words {
    /// Calibration coefficients T1 to T3 and P1 to P9.
    air: [i32; 12],
    /// Calibration coefficients H1 to H6, or `None` for a BMP280.
    humidity: Option<[i32; 6]>,
}

/// Calibration from the BMP280's standard worked example.
pub(super) const BMP280: Words = Words {
    air: [27504, 26435, -1000, 36477, -10685, 3024, 2855, 140, -7, 15500, -14600, 6000],
    humidity: None,
};

/// BME280 calibration from a driver's test suite.
pub(super) const BME280: Words = Words {
    air: [28009, 25654, 50, 39145, -10750, 3024, 5667, -120, -7, 15500, -14600, 6000],
    humidity: Some([75, 376, 0, 286, 50, 30]),
};

/// Continuous measurements, or a single forced one.
struct Run {
    since: Duration,
    /// The time between measurements. None for a single measurement.
    period: Option<Duration>,
    done: u64,
    /// Ambient conditions when measuring started.
    air: Air,
}

pub(super) struct Bmx280 {
    words: Words,
    factory: Factory,
    converter: Converter,
    humidity: u8,
    /// A new humidity setting takes effect at the next write to the measurement control register.
    humidity_active: u8,
    measure: u8,
    config: u8,
    data: [u8; 8],
    run: Option<Run>,
    ready: Duration,
}

impl Bmx280 {
    pub(super) fn new(words: Words) -> Bmx280 {
        let [t1, t2, t3, p @ ..] = words.air.map(f64::from);
        let [p1, p2, p3, p4, p5, p6, p7, p8, p9] = p;
        let trim = Trim { t: [t1, t2, t3], p: [p1, p2, p3, p4, p5, p6, p7, p8, p9, 0.0] };
        Bmx280 {
            words,
            factory: factory(&words),
            converter: Converter::new(trim),
            humidity: 0,
            humidity_active: 0,
            measure: 0,
            config: 0,
            data: NO_DATA,
            run: None,
            ready: Duration::ZERO,
        }
    }

    fn settings(&self) -> Settings {
        let smoothing = f64::from(1_u32 << (self.config >> 2 & 7).min(4));
        Settings {
            temperature: self.measure >> 5,
            pressure: self.measure >> 2 & 7,
            smoothing,
            smooth_is_fine: self.words.humidity.is_some(),
        }
    }

    fn measuring_time(&self) -> Duration {
        let part = |code| match samples(code) {
            0 => 0.0,
            samples => 2.0 * f64::from(samples) + 0.5,
        };
        let settings = self.settings();
        let temperature = 2.0 * f64::from(samples(settings.temperature));
        let ms = 1.0 + temperature + part(settings.pressure) + part(self.humidity_active);
        Duration::from_secs_f64(ms * SLOWNESS / 1000.0)
    }

    fn pause(&self) -> Duration {
        let with_humidity = self.words.humidity.is_some();
        Duration::from_micros(match self.config >> 5 {
            0 => 500,
            6 if with_humidity => 10_000,
            7 if with_humidity => 20_000,
            code => 62_500 << (code - 1),
        })
    }

    fn start(&mut self, moment: &Moment) {
        let mode = self.measure & 3;
        let period = (mode == 3).then(|| self.measuring_time() + self.pause());
        let run = Run { since: moment.now, period, done: 0, air: moment.air };
        self.run = (mode != 0).then_some(run);
    }

    /// Computes the two humidity data registers.
    fn raw_humidity(&self, air: &Air) -> [u8; 2] {
        match self.words.humidity {
            Some(words) if self.humidity_active > 0 => {
                let warmth = air.temperature * 5120.0;
                let raw = raw_for(0xFFFF, air.humidity, |raw| humidity(&words, raw, warmth));
                (raw as u16).to_be_bytes()
            }
            _ => [SKIPPED[0], SKIPPED[1]],
        }
    }

    fn is_measuring(&self, now: Duration) -> bool {
        self.run.as_ref().is_some_and(|run| {
            let passed = now.saturating_sub(run.since).as_micros();
            let in_cycle = run.period.map_or(passed, |period| passed % period.as_micros());
            in_cycle < self.measuring_time().as_micros()
        })
    }
}

impl Chip for Bmx280 {
    fn catch_up(&mut self, moment: &Moment) {
        let measuring = self.measuring_time();
        let Some(run) = &mut self.run else { return };
        let Some(since_first) = moment.now.checked_sub(run.since + measuring) else { return };
        let (done, air) = match run.period {
            None => (1, run.air),
            Some(period) => (1 + (since_first.as_micros() / period.as_micros()) as u64, moment.air),
        };
        let cycles = done.saturating_sub(run.done);
        run.done = done;
        if run.period.is_none() {
            self.run = None;
            self.measure &= !3;
        }
        if cycles > 0 {
            let settings = self.settings();
            self.data[..6].copy_from_slice(&self.converter.convert(&air, settings, cycles));
            let humidity = self.raw_humidity(&air);
            self.data[6..].copy_from_slice(&humidity);
        }
    }

    fn register(&self, address: u8, now: Duration) -> u8 {
        let copying = now < self.ready;
        match address {
            REGISTER_ID if self.words.humidity.is_some() => 0x60,
            REGISTER_ID => 0x58,
            REGISTER_HUMIDITY => self.humidity,
            REGISTER_STATUS if copying => STATUS_COPYING,
            REGISTER_STATUS if self.is_measuring(now) => STATUS_MEASURING,
            REGISTER_MEASURE => self.measure,
            REGISTER_CONFIG => self.config,
            REGISTER_DATA..=0xFC => self.data[usize::from(address - REGISTER_DATA)],
            0xFD | 0xFE if self.words.humidity.is_some() => {
                self.data[usize::from(address - REGISTER_DATA)]
            }
            _ if copying => 0,
            _ => self.factory.get(address),
        }
    }

    fn set_register(&mut self, address: u8, value: u8, moment: &Moment) {
        match address {
            REGISTER_HUMIDITY if self.words.humidity.is_some() => self.humidity = value & 7,
            REGISTER_MEASURE => {
                self.measure = value;
                self.humidity_active = self.humidity;
                self.start(moment);
            }
            // The chip ignores configuration writes while measuring continuously. Bit 1 is reserved.
            REGISTER_CONFIG if self.measure & 3 != 3 => {
                self.config = value & !2;
                self.converter.forget();
            }
            _ => {}
        }
    }

    fn reset(&mut self, now: Duration) {
        *self = Bmx280 { ready: now + STARTUP, ..Bmx280::new(self.words) };
    }
}

fn factory(words: &Words) -> Factory {
    let factory = Factory::new().words(0x88, &words.air);
    let Some([h1, h2, h3, h4, h5, h6]) = words.humidity else { return factory };
    // H4 and H5 have twelve bits each and share three registers.
    let shared = h4 & 0xF | (h5 & 0xF) << 4;
    factory.byte(0xA1, h1).words(0xE1, &[h2]).bytes(0xE3, &[h3, h4 >> 4, shared, h5 >> 4, h6])
}

/// Converts a raw value to relative humidity, in percent.
fn humidity(words: &[i32; 6], raw: u32, warmth: f64) -> f64 {
    let [h1, h2, h3, h4, h5, h6] = words.map(f64::from);
    let warmth = warmth - 76_800.0;
    let above_zero = f64::from(raw) - 64.0 * h4 - h5 / 16_384.0 * warmth;
    let by_warmth = 1.0 + h6 * warmth / 67_108_864.0 * (1.0 + h3 * warmth / 67_108_864.0);
    let straight = above_zero * h2 / 65_536.0 * by_warmth;
    straight - h1 * straight * straight / 524_288.0
}

#[cfg(test)]
mod tests;
