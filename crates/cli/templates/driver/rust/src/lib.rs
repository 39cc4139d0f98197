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
/// Busy flag in the first byte of the sensor's response.
const BUSY: u8 = 0x80;

/// Driver state, persisted across reloads and restarts. Newly added fields start at their defaults.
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

/// Measures the temperature in °C. A single `run` holds the bus, so other plugins cannot interfere.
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

/// Tests the driver on a simulated board, without a node.
#[cfg(test)]
mod tests {
    use super::*;
    use althing_sdk::plugin::{
        Quality,
        testing::{FakeBoard, Registers},
    };

    /// Creates a board with the sensor. The command writes two registers starting at 0xAC, so the response is read from
    /// 0xAE.
    fn board(celsius: f64, status: u8) -> FakeBoard {
        let raw = ((celsius + 50.0) / 200.0 * f64::from(1 << 20)).round() as u32;
        let sensor = Registers::new(&[(0xAE, &[status]), (0xB0, &raw.to_be_bytes())]);
        FakeBoard { devices: [(0x38, Ok(sensor))].into(), ..FakeBoard::default() }
    }

    #[test]
    fn lowest_temperature_survives_a_reload() {
        let (mut old, mut new) = (Thermometer::default(), Thermometer::default());
        board(4.5, 0x18).poll(&mut old);
        board(-2.25, 0x18).poll(&mut old);
        new.restore(&old.save());
        let readings = board(3.0, 0x18).poll(&mut new);
        let values: Vec<_> = readings.iter().filter_map(|reading| reading.value).collect();
        assert_eq!(values, [3.0, -2.25, 3.0]);
    }

    #[test]
    fn missing_sensor_reports_an_error_instead_of_a_value() {
        let readings = FakeBoard::default().poll(&mut Thermometer::default());
        assert_eq!(readings[0].quality, Quality::Bad("no device answers".into()));
    }

    #[test]
    fn reading_from_a_busy_sensor_is_discarded() {
        let mut driver = Thermometer::default();
        assert_eq!(board(-50.0, 0x98).poll(&mut driver)[0].value, None);
        assert_eq!(driver.count, 0);
    }
}
