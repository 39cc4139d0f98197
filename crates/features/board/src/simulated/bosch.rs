//! Code shared by the Bosch sensors: I²C registers, and conversion of temperature and pressure to raw values.
//!
//! The registers follow the data sheets (BST-BMP280-DS001, BST-BME280-DS002 and BST-BME680-DS001). The first also has
//! floating-point formulas for temperature and pressure. Drivers use integers, while the models search for the raw
//! value that yields the true value. So a bug in a driver cannot be masked by the same bug here.

use std::time::Duration;

use super::climate::Air;
use super::model::{Model, Moment, raw_for};

pub(super) const REGISTER_ID: u8 = 0xD0;
pub(super) const REGISTER_RESET: u8 = 0xE0;
pub(super) const RESET_WORD: u8 = 0xB6;
/// After a reset, the chip copies its trimming values. Until then, they read as zero.
pub(super) const STARTUP: Duration = Duration::from_millis(2);
/// The value of a disabled measurement: 0x80000.
pub(super) const SKIPPED: [u8; 3] = [0x80, 0, 0];

/// The data registers before the first measurement: pressure, temperature, humidity.
pub(super) const NO_DATA: [u8; 8] = [SKIPPED[0], 0, 0, SKIPPED[0], 0, 0, SKIPPED[0], 0];
const RAW_MAX: u32 = (1 << 20) - 1;

/// A chip accessed only through registers.
pub(super) trait Chip: Send {
    /// Advances the simulation to `moment`.
    fn catch_up(&mut self, moment: &Moment);
    fn register(&self, address: u8, now: Duration) -> u8;
    fn set_register(&mut self, address: u8, value: u8, moment: &Moment);
    /// Restores the power-on state.
    fn reset(&mut self, now: Duration);
}

/// The chip's I²C interface. Writes are address-value pairs. A single byte sets the address for the next read, which
/// auto-increments.
pub(super) struct OnBus<C> {
    chip: C,
    next: u8,
}

impl<C: Chip> OnBus<C> {
    pub(super) fn new(chip: C) -> OnBus<C> {
        OnBus { chip, next: 0 }
    }
}

impl<C: Chip> Model for OnBus<C> {
    fn write(&mut self, data: &[u8], moment: &Moment) {
        self.chip.catch_up(moment);
        for message in data.chunks(2) {
            match *message {
                [REGISTER_RESET, RESET_WORD] => self.chip.reset(moment.now),
                [address, value] => self.chip.set_register(address, value, moment),
                [address] => self.next = address,
                _ => {}
            }
        }
    }

    fn read(&mut self, len: usize, moment: &Moment) -> Vec<u8> {
        self.chip.catch_up(moment);
        let mut byte = || {
            let value = self.chip.register(self.next, moment.now);
            self.next = self.next.wrapping_add(1);
            value
        };
        (0..len).map(|_| byte()).collect()
    }

    fn power_on(&mut self, now: Duration) {
        self.chip.reset(now);
    }
}

/// A chip's calibration coefficients in BMP280 units. `t[0]` is T1.
pub(super) struct Trim {
    pub(super) t: [f64; 3],
    pub(super) p: [f64; 10],
}

impl Trim {
    /// Converts a raw value to a temperature, in 1/5120 °C. The other measurements depend on it.
    pub(super) fn warmth(&self, raw: u32) -> f64 {
        let distance = f64::from(raw) / 16.0 - self.t[0];
        distance / 1024.0 * self.t[1] + (distance / 8192.0).powi(2) * self.t[2]
    }

    /// Converts a raw value to a pressure, in pascals.
    pub(super) fn pressure(&self, raw: u32, warmth: f64) -> f64 {
        let p = &self.p;
        let warmth = warmth / 2.0 - 64_000.0;
        let bend = (p[2] * warmth / 524_288.0 + p[1]) * warmth / 524_288.0;
        let slope = p[0] * (1.0 + bend / 32_768.0);
        let zero = p[3] * 16.0 + (p[5] * warmth / 65_536.0 + p[4]) * warmth / 8192.0;
        let rough = (1_048_576.0 - f64::from(raw) - zero) * 6250.0 / slope;
        let cubic = p[9] * (rough / 256.0).powi(3) / 131_072.0;
        rough
            + (p[6] + p[7] * rough / 32_768.0 + p[8] * rough * rough / 2_147_483_648.0 + cubic)
                / 16.0
    }
}

/// How temperature and pressure are measured.
#[derive(Clone, Copy)]
pub(super) struct Settings {
    /// Oversampling codes. Zero skips the measurement.
    pub(super) temperature: u8,
    pub(super) pressure: u8,
    /// The filter coefficient: a new value has a weight of `1 / smoothing`.
    pub(super) smoothing: f64,
    /// Whether filtering raises the resolution to the full 20 bits.
    pub(super) smooth_is_fine: bool,
}

/// Converts ambient conditions to the six pressure and temperature registers.
pub(super) struct Converter {
    pub(super) trim: Trim,
    /// The filter's last output for pressure and for temperature.
    memory: [Option<f64>; 2],
}

impl Converter {
    pub(super) fn new(trim: Trim) -> Converter {
        Converter { trim, memory: [None; 2] }
    }

    /// Resets the filter, so the next values pass through unchanged.
    pub(super) fn forget(&mut self) {
        self.memory = [None; 2];
    }

    /// Returns the data registers after `cycles` measurements of `air`.
    pub(super) fn convert(&mut self, air: &Air, settings: Settings, cycles: u64) -> [u8; 6] {
        let trim = &self.trim;
        let raw_temperature = raw_for(RAW_MAX, air.temperature * 5120.0, |raw| trim.warmth(raw));
        let warmth = trim.warmth(raw_temperature);
        let raw_pressure = raw_for(RAW_MAX, air.pressure, |raw| trim.pressure(raw, warmth));

        let output = |memory: &mut Option<f64>, raw: u32, samples: u8| {
            if samples == 0 {
                return SKIPPED;
            }
            let smooth = smoothed(memory, f64::from(raw), settings.smoothing, cycles);
            let fine = settings.smooth_is_fine && settings.smoothing > 1.0;
            let spare_bits = if fine { 0 } else { 5 - samples.min(5) };
            let [_, high, middle, low] =
                ((smooth as u32 >> spare_bits << spare_bits) << 4).to_be_bytes();
            [high, middle, low]
        };
        let [a, b, c] = output(&mut self.memory[0], raw_pressure, settings.pressure);
        let [d, e, f] = output(&mut self.memory[1], raw_temperature, settings.temperature);
        [a, b, c, d, e, f]
    }
}

/// The filter's output after the same raw value came in `cycles` times.
fn smoothed(memory: &mut Option<f64>, raw: f64, smoothing: f64, cycles: u64) -> f64 {
    let rest = (1.0 - 1.0 / smoothing).powf(cycles as f64);
    let value = memory.map_or(raw, |old| raw + (old - raw) * rest);
    *memory = Some(value);
    value
}

/// Converts an oversampling code to a sample count.
pub(super) fn samples(code: u8) -> u32 {
    match code {
        0 => 0,
        1..=4 => 1 << (code - 1),
        _ => 16,
    }
}

/// A chip's factory-programmed memory.
pub(super) struct Factory([u8; 256]);

impl Factory {
    pub(super) fn new() -> Factory {
        Factory([0; 256])
    }

    pub(super) fn byte(mut self, address: u8, value: i32) -> Factory {
        self.0[usize::from(address)] = value.to_le_bytes()[0];
        self
    }

    /// Sets consecutive registers, starting at `first`.
    pub(super) fn bytes(self, first: u8, values: &[i32]) -> Factory {
        values.iter().zip(first..).fold(self, |factory, (value, at)| factory.byte(at, *value))
    }

    /// Sets consecutive little-endian 16-bit values, starting at `first`.
    pub(super) fn words(self, first: u8, values: &[i32]) -> Factory {
        self.bytes(first, &values.iter().flat_map(|value| [*value, value >> 8]).collect::<Vec<_>>())
    }

    pub(super) fn get(&self, address: u8) -> u8 {
        self.0[usize::from(address)]
    }
}
