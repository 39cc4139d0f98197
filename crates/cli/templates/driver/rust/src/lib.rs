//! Reads an AHT20 thermometer, and remembers the lowest temperature.

use althing_sdk::{
    driver,
    plugin::{Driver, Fault, Reading, i2c, i2c::Step},
    warn,
};
use serde::{Deserialize, Serialize};

const ADDRESS: u8 = 0x38;
const MEASURE: [u8; 3] = [0xAC, 0x33, 0x00];
const MEASURING_US: u32 = 85_000;
/// A bit of the first byte of the answer.
const BUSY: u8 = 0x80;

/// The node keeps these fields over a reload and a restart. A new field begins with its default.
#[derive(Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Thermometer {
    lowest: Option<f64>,
    count: u64,
}

impl Driver for Thermometer {
    fn poll(&mut self) -> Vec<Reading> {
        let celsius = match measure() {
            Ok(celsius) => celsius,
            Err(fault) => return vec![Reading::bad("temperature", "°C", fault)],
        };
        let lowest = self.lowest.map_or(celsius, |lowest| lowest.min(celsius));
        self.lowest = Some(lowest);
        self.count += 1;
        vec![
            Reading::new("temperature", celsius, "°C"),
            Reading::new("lowest", lowest, "°C"),
            Reading::new("count", self.count as f64, ""),
        ]
    }

    fn save(&self) -> String {
        serde_json::to_string(self).expect("all fields are JSON values")
    }

    fn restore(&mut self, saved: &str) {
        match serde_json::from_str(saved) {
            Ok(kept) => *self = kept,
            Err(error) => warn!("the state starts anew: {error}"),
        }
    }
}

driver!(Thermometer);

/// Degrees Celsius. One `run` keeps the bus, so no other plugin disturbs the measurement.
fn measure() -> Result<f64, Fault> {
    let steps = [Step::Write(MEASURE.to_vec()), Step::Delay(MEASURING_US), Step::Read(6)];
    let data = i2c::run(ADDRESS, &steps)?;
    if data[0] & BUSY != 0 {
        return Err(Fault::Broken("the sensor has not measured in time".into()));
    }
    // The last 20 bits span -50 to 150 °C.
    let raw = u32::from_be_bytes([0, data[3] & 0x0F, data[4], data[5]]);
    let celsius = f64::from(raw) * 200.0 / f64::from(1 << 20) - 50.0;
    Ok((celsius * 100.0).round() / 100.0)
}

/// The driver on a simulated board. These tests need no node.
#[cfg(test)]
mod tests {
    use super::*;
    use althing_sdk::plugin::{
        Quality,
        testing::{FakeBoard, Registers},
    };

    /// A board with the sensor. The command sets two registers from 0xAC on, so the answer lies at 0xAE.
    fn board(celsius: f64, status: u8) -> FakeBoard {
        let raw = ((celsius + 50.0) / 200.0 * f64::from(1 << 20)).round() as u32;
        let sensor = Registers::new(&[(0xAE, &[status]), (0xB0, &raw.to_be_bytes())]);
        FakeBoard { devices: [(0x38, Ok(sensor))].into(), ..FakeBoard::default() }
    }

    #[test]
    fn the_lowest_temperature_outlasts_a_reload() {
        let (mut old, mut new) = (Thermometer::default(), Thermometer::default());
        board(4.5, 0x18).poll(&mut old);
        board(-2.25, 0x18).poll(&mut old);
        new.restore(&old.save());
        let readings = board(3.0, 0x18).poll(&mut new);
        let values: Vec<_> = readings.iter().filter_map(|reading| reading.value).collect();
        assert_eq!(values, [3.0, -2.25, 3.0]);
    }

    #[test]
    fn a_missing_sensor_gives_a_reason_and_no_number() {
        let readings = FakeBoard::default().poll(&mut Thermometer::default());
        assert_eq!(readings[0].quality, Quality::Bad("no device answers".into()));
    }

    #[test]
    fn a_busy_sensor_does_not_count() {
        let mut driver = Thermometer::default();
        assert_eq!(board(-50.0, 0x98).poll(&mut driver)[0].value, None);
        assert_eq!(driver.count, 0);
    }
}
