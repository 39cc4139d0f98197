//! Tests the driver on a fake board.
#![allow(clippy::unwrap_used, missing_docs)]

use althing_sdk::plugin::{
    Fault, Quality,
    testing::{FakeBoard, Registers},
};
use bme280::Bme280;

/// Builds a fake chip with calibration and measurement data from another driver's tests.
fn sensor() -> Registers {
    let words = [28_009, 25_654, 50, -26_391, -10_750, 3024, 5667, -120, -7, 15_500, -14_600, 6000];
    let words: Vec<u8> = words.iter().flat_map(|word: &i16| word.to_le_bytes()).collect();
    Registers::new(&[
        (0xD0, &[0x60]),
        (0x88, &words),
        (0xA1, &[75]),
        (0xE1, &[0x78, 0x01, 0, 0x11, 0x2E, 0x03, 30]),
        (0xF7, &[0x4F, 0xCA, 0x00, 0x81, 0x32, 0x70, 0x76, 0x49]),
    ])
}

fn board(address: u8, device: Registers) -> FakeBoard {
    FakeBoard { devices: [(address, Ok(device))].into(), ..FakeBoard::default() }
}

fn values(board: &mut FakeBoard) -> Vec<Option<f64>> {
    board.poll(&mut Bme280).iter().map(|reading| reading.value).collect()
}

/// The failure reason, which is the same for all three readings.
fn reason(board: &mut FakeBoard) -> String {
    let readings = board.poll(&mut Bme280);
    assert_eq!(readings.len(), 3);
    assert!(readings.iter().all(|reading| reading.quality == readings[0].quality));
    let Quality::Bad(reason) = &readings[0].quality else { panic!("{readings:?}") };
    reason.clone()
}

#[test]
fn the_sensor_is_found_at_each_address() {
    for address in [0x75, 0x76, 0x77] {
        let mut board = board(address, sensor());
        let readings = board.poll(&mut Bme280);
        let shown: Vec<_> = readings.iter().map(|r| (r.name.as_str(), r.unit.as_str())).collect();
        assert_eq!(shown, [("temperature", "°C"), ("humidity", "%"), ("pressure", "hPa")]);
        assert_eq!(values(&mut board), [Some(24.79), Some(68.66), Some(1006.61)]);
        // The humidity setting only takes effect on a write to 0xF4, so that write must come last.
        let writes = &board.devices[&address].as_ref().unwrap().writes;
        assert_eq!(writes[..3], [[0xF2, 1], [0xF5, 0], [0xF4, 0x2D]]);
        assert_eq!(board.waited_us, 2 * 17_000);
    }
}

#[test]
fn chips_with_another_id_are_ignored() {
    let mut board = board(0x75, sensor());
    for (address, id) in [(0x76, 0x58), (0x77, 0x61)] {
        board.devices.insert(address, Ok(Registers::new(&[(0xD0, &[id])])));
    }
    assert_eq!(values(&mut board)[0], Some(24.79));
    board.devices.remove(&0x75);
    assert_eq!(reason(&mut board), "no BME280 answers at any of 0x76, 0x77, 0x75");
    assert!(board.devices.values().all(|device| device.as_ref().unwrap().writes.is_empty()));
}

#[test]
fn a_failed_measurement_reports_no_value() {
    let with = |register, data: &[u8]| {
        let mut device = sensor();
        device.set(register, data);
        reason(&mut board(0x76, device))
    };
    assert_eq!(with(0xF3, &[8]), "the sensor has not measured in time");
    assert_eq!(with(0xF7, &[0x80, 0, 0]), "the sensor has not measured in time");
    assert_eq!(with(0xFD, &[0x80, 0]), "the sensor has not measured in time");
    assert_eq!(with(0x8E, &[0, 0]), "the sensor has no calibration");
    assert!(with(0xFA, &[0, 0, 0]).ends_with("°C, which it cannot measure"));
    let mut stuck = FakeBoard { devices: [(0x76, Err(Fault::Stuck))].into(), ..board(0, sensor()) };
    assert_eq!(reason(&mut stuck), "a device holds the line");
}
