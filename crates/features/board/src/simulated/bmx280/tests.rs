// Binary literals are grouped by register field.
#![allow(clippy::unwrap_used, clippy::unusual_byte_groupings)]

use super::super::bosch::OnBus;
use super::super::model::Model;
use super::super::model::tests::{AIR, at_ms};
use super::*;

const FORCED: [u8; 2] = [REGISTER_MEASURE, 0b001_001_01];
const PRECISE: [u8; 2] = [REGISTER_MEASURE, 0b101_101_01];

fn read(chip: &mut OnBus<Bmx280>, register: u8, len: usize, ms: u64) -> Vec<u8> {
    chip.write(&[register], &at_ms(ms));
    chip.read(len, &at_ms(ms))
}

/// Temperature in °C and pressure in Pa, computed with integers as a driver does.
fn compensated(chip: &mut OnBus<Bmx280>, ms: u64) -> (f64, f64) {
    let words = read(chip, 0x88, 24, ms);
    let word = |place: usize| u16::from_le_bytes([words[2 * place], words[2 * place + 1]]);
    let signed = |place: usize| i64::from(word(place) as i16);
    let data = read(chip, REGISTER_DATA, 6, ms);
    let raw = |bytes: &[u8]| i64::from(u32::from_be_bytes([0, bytes[0], bytes[1], bytes[2]]) >> 4);

    let t1 = i64::from(word(0));
    let distance = raw(&data[3..]) - 16 * t1;
    let fine = distance * signed(1) / 16_384 + distance * distance / (1 << 24) * signed(2) / 1024;

    let warmth = fine - 128_000;
    let square = warmth * warmth;
    let zero = square * signed(8) + ((warmth * signed(7)) << 17) + (signed(6) << 35);
    let slope = ((square * signed(5)) >> 8) + ((warmth * signed(4)) << 12);
    let slope = (((1_i64 << 47) + slope) * i64::from(word(3))) >> 33;
    let rough = (((1_048_576 - raw(&data)) << 31) - zero) * 3125 / slope;
    let bend = (signed(11) * (rough >> 13) * (rough >> 13)) >> 25;
    let pressure = ((rough + bend + ((signed(10) * rough) >> 19)) >> 8) + (signed(9) << 4);
    (fine as f64 / 5120.0, pressure as f64 / 256.0)
}

#[test]
fn the_formulas_match_the_worked_example() {
    let trim = Bmx280::new(BMP280).converter.trim;
    let warmth = trim.warmth(519_888);
    assert!((warmth / 5120.0 - 25.08).abs() < 0.005, "{warmth}");
    let pressure = trim.pressure(415_148, warmth);
    assert!((pressure - 100_653.27).abs() < 0.5, "{pressure}");
}

#[test]
fn the_formulas_match_a_reference_driver() {
    let trim = Bmx280::new(BME280).converter.trim;
    let warmth = trim.warmth(529_191);
    assert!((warmth / 5120.0 - 24.789_487_767_6).abs() < 1e-6, "{warmth}");
    let pressure = trim.pressure(326_816, warmth);
    assert!((pressure - 100_661.517_564).abs() < 1e-3, "{pressure}");
    let humidity = humidity(&BME280.humidity.unwrap(), 30_281, warmth);
    assert!((humidity - 68.669_966_487_090_39).abs() < 1e-6, "{humidity}");
}

#[test]
fn a_driver_reads_back_the_simulated_values() {
    for place in 0..20 {
        let words = if place % 2 == 0 { BMP280 } else { BME280 };
        let step = f64::from(place);
        let air = Air { temperature: 5.0 * step - 30.0, pressure: 4000.0 * step + 32_000.0, ..AIR };
        let mut chip = OnBus::new(Bmx280::new(words));
        chip.write(&PRECISE, &Moment { air, ..at_ms(0) });
        let (temperature, pressure) = compensated(&mut chip, 100);
        assert!((temperature - air.temperature).abs() < 0.01, "{air:?}: {temperature}");
        assert!((pressure - air.pressure).abs() < 2.0, "{air:?}: {pressure}");
    }
}

#[test]
fn forced_mode_measures_once_after_a_delay() {
    let mut chip = OnBus::new(Bmx280::new(BMP280));
    let nothing = [0x80, 0, 0, 0x80, 0, 0];
    assert_eq!(read(&mut chip, REGISTER_ID, 1, 0), [0x58]);
    assert_eq!(read(&mut chip, REGISTER_DATA, 6, 0), nothing);
    chip.write(&FORCED, &at_ms(0));
    assert_eq!(read(&mut chip, REGISTER_STATUS, 2, 5), [STATUS_MEASURING, FORCED[1]]);
    assert_eq!(read(&mut chip, REGISTER_DATA, 6, 5), nothing, "too early");

    assert_eq!(read(&mut chip, REGISTER_STATUS, 2, 7), [0, FORCED[1] & !3], "it sleeps again");
    let data = read(&mut chip, REGISTER_DATA, 8, 7);
    assert_ne!(data[..6], nothing);
    assert_eq!(data[2] & 0xF0 | data[5] & 0xF0, 0, "one sample has 16 bits");
    assert_eq!(data[6..], [0, 0], "no humidity");
    let warmer = Moment { air: Air { temperature: 30.0, ..AIR }, ..at_ms(900) };
    assert_eq!(chip.read(0, &warmer), b"");
    assert_eq!(read(&mut chip, REGISTER_DATA, 6, 900), data[..6]);
}

#[test]
fn disabled_measurements_read_as_skipped() {
    let mut chip = OnBus::new(Bmx280::new(BME280));
    chip.write(&[REGISTER_MEASURE, 0b001_000_01], &at_ms(0));
    let data = read(&mut chip, REGISTER_DATA, 8, 50);
    assert_eq!((&data[..3], &data[6..]), (&SKIPPED[..], &[0x80, 0][..]));
    assert_ne!(data[3..6], SKIPPED);

    chip.write(&[REGISTER_HUMIDITY, 1], &at_ms(50));
    chip.write(&[REGISTER_MEASURE, 0b001_000_01], &at_ms(50));
    assert_ne!(read(&mut chip, 0xFD, 2, 100), [0x80, 0]);
}

#[test]
fn reset_clears_settings_and_briefly_zeroes_calibration() {
    let mut chip = OnBus::new(Bmx280::new(BMP280));
    chip.write(&[REGISTER_CONFIG, 0b100_100_00, REGISTER_MEASURE, 0b001_001_11], &at_ms(0));
    assert_eq!(read(&mut chip, REGISTER_MEASURE, 2, 0), [0b001_001_11, 0b100_100_00]);
    chip.write(&[REGISTER_CONFIG, 0], &at_ms(0));
    assert_eq!(read(&mut chip, REGISTER_CONFIG, 1, 0), [0b100_100_00], "not while it measures");

    chip.write(&[0xE0, 0xB5], &at_ms(10));
    assert_eq!(
        read(&mut chip, REGISTER_MEASURE, 1, 10),
        [0b001_001_11],
        "another word does nothing"
    );
    chip.write(&[0xE0, 0xB6], &at_ms(10));
    assert_eq!(read(&mut chip, REGISTER_STATUS, 3, 11), [STATUS_COPYING, 0, 0]);
    assert_eq!(read(&mut chip, 0x88, 2, 11), [0, 0]);
    assert_eq!(read(&mut chip, 0x88, 2, 12), 27_504_u16.to_le_bytes());
    chip.write(&[0x88, 0, 0xD0, 0], &at_ms(12));
    assert_eq!(read(&mut chip, 0x88, 2, 12), 27_504_u16.to_le_bytes(), "it cannot be written");
}

#[test]
fn iir_filter_smooths_a_step_change() {
    let mut chip = OnBus::new(Bmx280::new(BMP280));
    chip.write(&[REGISTER_CONFIG, 0b000_010_00, REGISTER_MEASURE, 0b001_001_11], &at_ms(0));
    compensated(&mut chip, 7);
    let mut step = |ms| {
        let warm = Moment { air: Air { temperature: 29.08, ..AIR }, ..at_ms(ms) };
        chip.write(&[REGISTER_DATA], &warm);
        compensated(&mut chip, ms).0
    };
    // One measurement every 6.44 ms: the next one moves the output by a quarter of 4 °C.
    let first = step(13);
    assert!((first - 26.08).abs() < 0.02, "{first}");
    let later = step(1000);
    assert!((later - 29.08).abs() < 0.02, "{later}");
}
