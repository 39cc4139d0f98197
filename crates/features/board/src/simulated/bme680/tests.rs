// Binary literals are grouped by register field.
#![allow(clippy::unwrap_used, clippy::unusual_byte_groupings)]

use super::super::bosch::{OnBus, SKIPPED};
use super::super::model::Model;
use super::super::model::tests::{AIR, at_ms};
use super::*;

const FORCED: [u8; 2] = [REGISTER_MEASURE, 0b010_011_01];

fn read(chip: &mut OnBus<Bme680>, register: u8, len: usize, ms: u64) -> Vec<u8> {
    chip.write(&[register], &at_ms(ms));
    chip.read(len, &at_ms(ms))
}

/// A chip set to heat its plate for 100 ms, to the temperature encoded by `code`.
fn heated(code: u8) -> OnBus<Bme680> {
    let mut chip = OnBus::new(Bme680::new());
    let wait_100_ms = 0x40 | 25;
    chip.write(&[REGISTER_HUMIDITY, 1, 0x5A, code, 0x64, wait_100_ms], &at_ms(0));
    chip.write(&[REGISTER_RUN_GAS, RUN_GAS], &at_ms(0));
    chip.write(&FORCED, &at_ms(0));
    chip
}

/// Converts the gas registers to ohms, as a driver would.
fn resistance(gas: &[u8]) -> f64 {
    let raw = f64::from(u16::from_be_bytes([gas[0], gas[1]]) >> 6);
    let range = gas[1] & 0xF;
    assert_eq!(range, 7, "the range of 62.5 kΩ");
    let span = (1340.0 - 5.0) * 0.992;
    span * 64_516.129 / (raw - 512.0 + span)
}

#[test]
fn the_formulas_match_a_reference_driver() {
    let trim = trim();
    let warmth = trim.warmth(501_240);
    assert!((warmth - 136_667.0).abs() < 2.0, "{warmth}");
    let pressure = trim.pressure(353_485, warmth);
    assert!((pressure - 98_712.0).abs() < 5.0, "{pressure}");
    let humidity = humidity(19_019, warmth / 5120.0);
    assert!((humidity - 42.402).abs() < 0.03, "{humidity}");
}

#[test]
fn a_measurement_heats_the_plate_and_then_has_new_data() {
    let mut chip = heated(0x70);
    assert_eq!(read(&mut chip, REGISTER_ID, 1, 0), [0x61]);
    assert_eq!(read(&mut chip, REGISTER_STATUS, 1, 10), [STATUS_RUNS]);
    assert_eq!(read(&mut chip, REGISTER_STATUS, 1, 50), [STATUS_RUNS | STATUS_GAS_RUNS]);
    assert_eq!(read(&mut chip, REGISTER_AIR, 3, 100), SKIPPED, "too early");

    assert_eq!(read(&mut chip, REGISTER_STATUS, 2, 130), [STATUS_NEW, 1]);
    assert_eq!(read(&mut chip, REGISTER_MEASURE, 1, 130), [FORCED[1] & !3], "it sleeps again");
    let data = read(&mut chip, REGISTER_AIR, 8, 130);
    let raw = |bytes: &[u8]| u32::from_be_bytes([0, bytes[0], bytes[1], bytes[2]]) >> 4;
    let warmth = trim().warmth(raw(&data[3..]));
    assert!((warmth / 5120.0 - AIR.temperature).abs() < 0.01);
    assert!((trim().pressure(raw(&data), warmth) - AIR.pressure).abs() < 2.0);
    let raw = u32::from(u16::from_be_bytes([data[6], data[7]]));
    assert!((humidity(raw, AIR.temperature) - AIR.humidity).abs() < 0.05);

    chip.write(&FORCED, &at_ms(200));
    assert_eq!(read(&mut chip, REGISTER_STATUS, 1, 200), [STATUS_RUNS], "no data are new");
}

#[test]
fn the_trimming_values_are_in_the_expected_registers() {
    let mut chip = OnBus::new(Bme680::new());
    let low = read(&mut chip, 0x8A, 23, 0);
    let word = |bytes: &[u8]| i16::from_le_bytes([bytes[0], bytes[1]]);
    assert_eq!((word(&low), low[2]), (26_469, 3));
    assert_eq!((word(&low[4..]) as u16, word(&low[6..]), low[8]), (36_673, -10_515, 88));
    assert_eq!((word(&low[10..]), word(&low[12..]), low[14], low[15]), (7310, -129, 46, 30));
    assert_eq!((word(&low[18..]), word(&low[20..]), low[22]), (-3177, -2379, 30));
    let high = read(&mut chip, 0xE1, 14, 0);
    let shared = u16::from(high[1]);
    assert_eq!(u16::from(high[0]) << 4 | shared >> 4, 1029);
    assert_eq!(u16::from(high[2]) << 4 | shared & 0xF, 676);
    assert_eq!(high[3..8], [0, 45, 20, 120, 156]);
    assert_eq!((word(&high[8..]), word(&high[10..])), (26_041, -24_754));
    assert_eq!(high[12..], [226, 18]);
    assert_eq!(read(&mut chip, 0, 5, 0), [48, 0, 0x10, 0, 0xF0]);
}

#[test]
fn gas_reading_requires_a_hot_plate() {
    // For 320 °C at 25 °C, with the trimming values above: 3.4 * (77.31 / 1.25 / 1.096 - 25).
    let good = read(&mut heated(107), REGISTER_GAS, 2, 200);
    assert_eq!(good[1] & 0x30, GAS_VALID | PLATE_STABLE);
    let measured = resistance(&good);
    assert!((measured / AIR.gas - 1.0).abs() < 0.02, "{measured}");

    let cold = read(&mut heated(10), REGISTER_GAS, 2, 200);
    assert_eq!(cold[1] & 0x30, GAS_VALID);
    assert!(cold[1] & 0xF < 7, "it resists much more");

    let mut off = heated(107);
    off.write(&[REGISTER_RUN_GAS, 0], &at_ms(1));
    off.write(&FORCED, &at_ms(1));
    assert_eq!(read(&mut off, REGISTER_GAS, 2, 50), [0, 0]);
}
