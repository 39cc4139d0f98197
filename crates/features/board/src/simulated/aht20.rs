//! The AHT20: temperature and humidity.
//!
//! Checked against two drivers, libdriver/aht20 and aht2x of fredscave.com, and against the data
//! sheet of its relative DHT20.

use std::time::Duration;

use super::climate::Air;
use super::model::{Model, Moment, raw_for};

const MEASURE: [u8; 3] = [0xAC, 0x33, 0x00];
const RESET: u8 = 0xBA;
const BUSY: u8 = 1 << 7;
/// Calibration status bits, which are set at the factory.
const CALIBRATED: u8 = 0x18;
const MEASURING: Duration = Duration::from_millis(76);
const RAW_MAX: u32 = (1 << 20) - 1;

#[derive(Default)]
pub(super) struct Aht20 {
    /// Twenty bits of humidity, twenty of temperature.
    data: [u8; 5],
    /// The pending measurement's completion time and conditions.
    run: Option<(Duration, Air)>,
}

impl Aht20 {
    fn catch_up(&mut self, now: Duration) {
        if let Some((_, air)) = self.run.take_if(|(until, _)| *until <= now) {
            let part = |raw| f64::from(raw) / f64::from(RAW_MAX + 1);
            let humidity = raw_for(RAW_MAX, air.humidity, |raw| 100.0 * part(raw));
            let temperature = raw_for(RAW_MAX, air.temperature, |raw| 200.0 * part(raw) - 50.0);
            let both = u64::from(humidity) << 20 | u64::from(temperature);
            let [_, _, _, data @ ..] = both.to_be_bytes();
            self.data = data;
        }
    }
}

impl Model for Aht20 {
    /// The chip ignores unknown commands.
    fn write(&mut self, data: &[u8], moment: &Moment) {
        self.catch_up(moment.now);
        if data == MEASURE {
            self.run = Some((moment.now + MEASURING, moment.air));
        } else if data == [RESET] {
            *self = Aht20::default();
        }
    }

    fn read(&mut self, len: usize, moment: &Moment) -> Vec<u8> {
        self.catch_up(moment.now);
        let busy = if self.run.is_some() { BUSY } else { 0 };
        let mut answer = vec![busy | CALIBRATED];
        answer.extend(self.data);
        let wrong = if moment.bad_checksum { 0x55 } else { 0 };
        answer.push(checksum(&answer) ^ wrong);
        answer.resize(len, 0xFF);
        answer
    }
}

/// Computes a CRC-8 with polynomial x⁸ + x⁵ + x⁴ + 1.
fn checksum(data: &[u8]) -> u8 {
    let bits = data.iter().flat_map(|byte| (0..8).rev().map(move |place| byte >> place & 1));
    bits.fold(0xFF, |rest: u8, bit| {
        let shifted = rest << 1;
        if rest >> 7 == bit { shifted } else { shifted ^ 0x31 }
    })
}

#[cfg(test)]
mod tests {
    use super::super::model::tests::{AIR, at_ms};
    use super::*;

    fn measured(answer: &[u8]) -> (f64, f64) {
        let number = |bytes: &[u8]| bytes.iter().fold(0, |sum, byte| sum << 8 | u32::from(*byte));
        let humidity = number(&answer[1..4]) >> 4;
        let temperature = number(&answer[3..6]) & 0xF_FFFF;
        (f64::from(humidity) / 10_485.76, f64::from(temperature) / 5242.88 - 50.0)
    }

    #[test]
    fn a_measurement_is_ready_only_after_a_delay() {
        let mut chip = Aht20::default();
        assert_eq!(chip.read(1, &at_ms(0)), [0x18]);
        chip.write(&MEASURE, &at_ms(0));
        assert_eq!(chip.read(6, &at_ms(70)), [0x98, 0, 0, 0, 0, 0]);

        let answer = chip.read(7, &at_ms(80));
        let (humidity, temperature) = measured(&answer);
        assert_eq!(answer[0], 0x18);
        assert!((humidity - AIR.humidity).abs() < 0.001, "{humidity}");
        assert!((temperature - AIR.temperature).abs() < 0.001, "{temperature}");
        assert_eq!(chip.read(8, &at_ms(90))[..7], answer, "the old data stay");
    }

    #[test]
    fn unknown_commands_start_no_measurement() {
        let mut chip = Aht20::default();
        for data in [&[0xAC][..], &[0xAC, 0x33], &[0xAC, 0x33, 0x00, 0x00], &[0x71], &[]] {
            chip.write(data, &at_ms(0));
            assert_eq!(chip.read(1, &at_ms(1)), [0x18], "{data:x?}");
        }
    }

    #[test]
    fn the_checksum_matches_the_standard_crc() {
        // The check value of CRC-8/NRSC-5, which has the same polynomial and initial value.
        assert_eq!(checksum(b"123456789"), 0xF7);
        let mut chip = Aht20::default();
        let good = chip.read(7, &at_ms(0));
        let bad = chip.read(7, &Moment { bad_checksum: true, ..at_ms(0) });
        assert_eq!(good[..6], bad[..6]);
        assert_ne!(good[6], bad[6]);
    }
}
