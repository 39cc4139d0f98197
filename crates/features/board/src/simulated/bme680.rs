//! The BME680: temperature, pressure, humidity, and a hot plate whose resistance indicates air quality.
//!
//! The registers and the measurement sequence follow the data sheet. The measurements were checked against two drivers:
//! Bosch's BME68x Sensor API and Pimoroni's bme680-python. The trimming values are those of a real chip, from the
//! latter's tests.

use std::time::Duration;

use super::bosch::{
    Chip, Converter, Factory, NO_DATA, REGISTER_ID, STARTUP, Settings, Trim, samples,
};
use super::climate::Air;
use super::model::{Moment, raw_for};
use super::plate::{self, Plate};

const CHIP_ID: u8 = 0x61;

const REGISTER_STATUS: u8 = 0x1D;
const REGISTER_COUNT: u8 = 0x1E;
const REGISTER_AIR: u8 = 0x1F;
const REGISTER_GAS: u8 = 0x2A;
const REGISTER_SETTINGS: u8 = 0x50;
const REGISTER_HEATER: u8 = 0x70;
const REGISTER_RUN_GAS: u8 = 0x71;
const REGISTER_HUMIDITY: u8 = 0x72;
const REGISTER_MEASURE: u8 = 0x74;
const REGISTER_CONFIG: u8 = 0x75;

const STATUS_NEW: u8 = 1 << 7;
const STATUS_GAS_RUNS: u8 = 1 << 6;
const STATUS_RUNS: u8 = 1 << 5;
const HEATER_OFF: u8 = 1 << 3;
const RUN_GAS: u8 = 1 << 4;
/// The only bit set by a gas measurement if the plate is not hot.
const GAS_VALID: u8 = 1 << 5;
const PLATE_STABLE: u8 = 1 << 4;

const SAMPLE_US: u32 = 1900;
const SWITCH_US: u32 = 477;
const WAKE_US: u32 = 1000;

/// Calibration coefficients T1 to T3 and P1 to P10.
const TEMPERATURE: [i32; 3] = [26041, 26469, 3];
const PRESSURE: [i32; 10] = [36673, -10515, 88, 7310, -129, 30, 46, -3177, -2379, 30];
/// Calibration coefficients H1 to H7.
const HUMIDITY: [i32; 7] = [676, 1029, 0, 45, 20, 120, -100];

/// A measurement in progress.
struct Run {
    gas_from: Duration,
    until: Duration,
    air: Air,
}

pub(super) struct Bme680 {
    factory: Factory,
    converter: Converter,
    /// The registers that the host writes, from 0x50 to 0x75.
    settings: [u8; 0x26],
    /// Pressure, temperature, humidity.
    air: [u8; 8],
    gas: [u8; 2],
    status: u8,
    count: u8,
    run: Option<Run>,
    ready: Duration,
}

impl Bme680 {
    pub(super) fn new() -> Bme680 {
        Bme680 {
            factory: factory(),
            converter: Converter::new(trim()),
            settings: [0; 0x26],
            air: NO_DATA,
            gas: [0; 2],
            status: 0,
            count: 0,
            run: None,
            ready: Duration::ZERO,
        }
    }

    fn setting(&self, address: u8) -> u8 {
        self.settings[usize::from(address - REGISTER_SETTINGS)]
    }

    /// Returns the selected heater profile (0 to 9), or `None` if gas measurement is disabled.
    fn profile(&self) -> Option<u8> {
        let control = self.setting(REGISTER_RUN_GAS);
        let index = control & 0xF;
        (control & RUN_GAS != 0 && index < 10).then_some(index)
    }

    fn heating(&self) -> Duration {
        self.profile().map_or(Duration::ZERO, |index| {
            let code = self.setting(0x64 + index);
            Duration::from_millis(u64::from(code & 0x3F) << (2 * (code >> 6)))
        })
    }

    fn start(&mut self, moment: &Moment) {
        let measure = self.setting(REGISTER_MEASURE);
        let codes = [measure >> 5, measure >> 2 & 7, self.setting(REGISTER_HUMIDITY) & 7];
        let air_us = WAKE_US + 4 * SWITCH_US + codes.map(samples).iter().sum::<u32>() * SAMPLE_US;
        let gas_from = moment.now + Duration::from_micros(air_us.into());
        let until = gas_from + self.heating() + Duration::from_micros((5 * SWITCH_US).into());
        self.run = Some(Run { gas_from, until, air: moment.air });
        self.status &= !STATUS_NEW;
    }

    fn finish(&mut self, air: &Air) {
        let measure = self.setting(REGISTER_MEASURE);
        let settings = Settings {
            temperature: measure >> 5,
            pressure: measure >> 2 & 7,
            smoothing: f64::from(1_u32 << (self.setting(REGISTER_CONFIG) >> 2 & 7)),
            smooth_is_fine: true,
        };
        self.air[..6].copy_from_slice(&self.converter.convert(air, settings, 1));
        let raw = match self.setting(REGISTER_HUMIDITY) & 7 {
            0 => 0x8000,
            _ => raw_for(0xFFFF, air.humidity, |raw| humidity(raw, air.temperature)),
        };
        self.air[6..].copy_from_slice(&(raw as u16).to_be_bytes());

        self.gas = self.profile().map_or([0; 2], |index| self.measured_gas(index, air));
        self.status = STATUS_NEW | self.profile().unwrap_or(0);
        self.count = self.count.wrapping_add(1);
        self.settings[usize::from(REGISTER_MEASURE - REGISTER_SETTINGS)] &= !3;
    }

    fn measured_gas(&self, index: u8, air: &Air) -> [u8; 2] {
        let is_on = self.setting(REGISTER_HEATER) & HEATER_OFF == 0;
        let time = if is_on { self.heating() } else { Duration::ZERO };
        let Plate { resistance, stable } = plate::heated(self.setting(0x5A + index), time, air);
        let (range, raw) = plate::raw(resistance);
        let flags = GAS_VALID | if stable { PLATE_STABLE } else { 0 };
        [(raw >> 2) as u8, (raw << 6) as u8 | flags | range]
    }
}

impl Chip for Bme680 {
    fn catch_up(&mut self, moment: &Moment) {
        if let Some(run) = self.run.take_if(|run| run.until <= moment.now) {
            self.finish(&run.air);
        }
    }

    fn register(&self, address: u8, now: Duration) -> u8 {
        match address {
            REGISTER_ID => CHIP_ID,
            REGISTER_STATUS => match &self.run {
                None => self.status,
                Some(run) if now < run.gas_from || self.profile().is_none() => STATUS_RUNS,
                Some(_) => STATUS_RUNS | STATUS_GAS_RUNS,
            },
            REGISTER_COUNT => self.count,
            REGISTER_AIR..=0x26 => self.air[usize::from(address - REGISTER_AIR)],
            REGISTER_GAS..=0x2B => self.gas[usize::from(address - REGISTER_GAS)],
            REGISTER_SETTINGS..=REGISTER_CONFIG => self.setting(address),
            _ if now < self.ready => 0,
            _ => self.factory.get(address),
        }
    }

    fn set_register(&mut self, address: u8, value: u8, moment: &Moment) {
        // Unused bits stay zero.
        let meaning = match address {
            REGISTER_SETTINGS..=0x6D | REGISTER_MEASURE => 0xFF,
            REGISTER_HEATER => HEATER_OFF,
            REGISTER_RUN_GAS => RUN_GAS | 0xF,
            REGISTER_HUMIDITY => 0x47,
            REGISTER_CONFIG => 0x1D,
            _ => return,
        };
        self.settings[usize::from(address - REGISTER_SETTINGS)] = value & meaning;
        match address {
            REGISTER_MEASURE if value & 3 == 1 => self.start(moment),
            REGISTER_MEASURE => self.run = None,
            REGISTER_CONFIG => self.converter.forget(),
            _ => {}
        }
    }

    fn reset(&mut self, now: Duration) {
        *self = Bme680 { ready: now + STARTUP, ..Bme680::new() };
    }
}

/// Scales the calibration to BMP280 units. Some coefficients are coarser here, using one byte instead of two.
fn trim() -> Trim {
    let [t1, t2, t3] = TEMPERATURE.map(f64::from);
    let [p1, p2, p3, p4, p5, p6, p7, p8, p9, p10] = PRESSURE.map(f64::from);
    let p = [p1, p2, p3 * 32.0, p4, p5, p6 / 4.0, p7 * 128.0, p8, p9, p10];
    Trim { t: [t1, t2, t3 * 16.0], p }
}

fn factory() -> Factory {
    let [h1, h2, h3, h4, h5, h6, h7] = HUMIDITY;
    let ([t1, t2, t3], [p1, p2, p3, p4, p5, p6, p7, p8, p9, p10]) = (TEMPERATURE, PRESSURE);
    let words = Factory::new().words(0xE9, &[t1]).words(0x8A, &[t2]).words(0x8E, &[p1, p2]);
    let words = words.words(0x94, &[p4, p5]).words(0x9C, &[p8, p9]);
    let air = words.byte(0x8C, t3).byte(0x92, p3).bytes(0x98, &[p7, p6]).byte(0xA0, p10);
    // H1 and H2 have twelve bits each and share three registers.
    let shared = (h2 & 0xF) << 4 | h1 & 0xF;
    plate::factory(air.bytes(0xE1, &[h2 >> 4, shared, h1 >> 4, h3, h4, h5, h6, h7]))
}

/// Converts a raw value to relative humidity, in percent.
fn humidity(raw: u32, temperature: f64) -> f64 {
    let [h1, h2, h3, h4, h5, h6, h7] = HUMIDITY.map(f64::from);
    let above_zero = f64::from(raw) - 16.0 * h1 - h3 / 2.0 * temperature;
    let by_warmth = 1.0 + (h4 / 16_384.0 + h5 / 1_048_576.0 * temperature) * temperature;
    let straight = above_zero * h2 / 262_144.0 * by_warmth;
    straight + (h6 / 16_384.0 + h7 / 2_097_152.0 * temperature) * straight * straight
}

#[cfg(test)]
mod tests;
