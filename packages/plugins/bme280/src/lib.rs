//! Driver for the BME280 temperature, humidity and pressure sensor.
//!
//! Registers and formulas follow the data sheet (BST-BME280-DS002).

mod trimming;

use althing_sdk::{
    driver,
    plugin::{
        Driver, Fault, Reading,
        i2c::{self, Step},
    },
};
use trimming::Trimming;

/// The chip's two standard I2C addresses, plus one for use with an address translator.
const ADDRESSES: [u8; 3] = [0x76, 0x77, 0x75];
const CHIP_ID: u8 = 0x60;

const REGISTER_ID: u8 = 0xD0;
const REGISTER_STATUS: u8 = 0xF3;
const REGISTER_DATA: u8 = 0xF7;
const STATUS_MEASURING: u8 = 1 << 3;

/// Triggers one unfiltered measurement, then sleeps. Oversampling: humidity 1x, temperature 1x, pressure 4x.
// The digit groups match the register fields.
#[allow(clippy::unusual_byte_groupings)]
const MEASURE_ONCE: [[u8; 2]; 3] = [[0xF2, 0b001], [0xF5, 0], [0xF4, 0b001_011_01]];
/// Maximum duration of a `MEASURE_ONCE` measurement.
const MEASURING_US: u32 = 17_000;
/// The raw value of a skipped measurement.
const SKIPPED: i32 = 0x80000;
const SKIPPED_HUMIDITY: i32 = 0x8000;

/// The sensor's operating range. Values outside it are invalid.
const CELSIUS: (f64, f64) = (-40.0, 85.0);
const HECTOPASCALS: (f64, f64) = (300.0, 1100.0);

/// The driver. It is stateless, because the sensor may be swapped between polls.
#[derive(Default)]
pub struct Bme280;

driver!(Bme280);

struct Air {
    celsius: f64,
    percent: f64,
    hectopascals: f64,
}

impl Driver for Bme280 {
    fn poll(&mut self) -> Vec<Reading> {
        match find().and_then(measure) {
            Ok(air) => vec![
                Reading::new("temperature", air.celsius, "°C"),
                Reading::new("humidity", air.percent, "%"),
                Reading::new("pressure", air.hectopascals, "hPa"),
            ],
            Err(fault) => vec![
                Reading::bad("temperature", "°C", &fault),
                Reading::bad("humidity", "%", &fault),
                Reading::bad("pressure", "hPa", &fault),
            ],
        }
    }
}

/// Finds the sensor's address. Related chips use the same addresses but different ids.
fn find() -> Result<u8, Fault> {
    for address in ADDRESSES {
        match read(address, REGISTER_ID) {
            Ok([CHIP_ID]) => return Ok(address),
            Ok(_) | Err(Fault::NoAnswer) => {}
            Err(fault) => return Err(fault),
        }
    }
    let addresses = ADDRESSES.map(|address| format!("{address:#04x}")).join(", ");
    Err(Fault::Broken(format!("no BME280 answers at any of {addresses}")))
}

fn measure(address: u8) -> Result<Air, Fault> {
    let trimming = Trimming::read(&read(address, 0x88)?, &read(address, 0xE1)?);
    let mut steps: Vec<_> = MEASURE_ONCE.iter().map(|pair| Step::Write(pair.to_vec())).collect();
    steps.extend([
        Step::Delay(MEASURING_US),
        Step::Write(vec![REGISTER_STATUS]),
        Step::Read(1),
        Step::Write(vec![REGISTER_DATA]),
        Step::Read(8),
    ]);
    let [status, p1, p2, p3, t1, t2, t3, h1, h2] = sized(i2c::run(address, &steps)?)?;
    let pressure = i32::from_be_bytes([0, p1, p2, p3]) >> 4;
    let temperature = i32::from_be_bytes([0, t1, t2, t3]) >> 4;
    let humidity = i32::from_be_bytes([0, 0, h1, h2]);
    let is_skipped = [pressure, temperature].contains(&SKIPPED) || humidity == SKIPPED_HUMIDITY;
    if status & STATUS_MEASURING != 0 || is_skipped {
        return Err(Fault::Broken("the sensor has not measured in time".into()));
    }

    let warmth = trimming.warmth(temperature);
    let pascals = trimming.pascals(pressure, warmth);
    let pascals = pascals.ok_or_else(|| Fault::Broken("the sensor has no calibration".into()))?;
    Ok(Air {
        celsius: within(CELSIUS, trimming::celsius(warmth), "°C")?,
        percent: trimming.percent(humidity, warmth),
        hectopascals: within(HECTOPASCALS, pascals / 100.0, "hPa")?,
    })
}

/// Reads `N` consecutive registers, starting at `register`.
fn read<const N: usize>(address: u8, register: u8) -> Result<[u8; N], Fault> {
    sized(i2c::write_read(address, &[register], N as u32)?)
}

fn sized<const N: usize>(data: Vec<u8>) -> Result<[u8; N], Fault> {
    let wrong = |data: Vec<u8>| Fault::Broken(format!("{} bytes came, not {N}", data.len()));
    data.try_into().map_err(wrong)
}

/// Returns `value` if it is within the sensor's range.
fn within((low, high): (f64, f64), value: f64, unit: &str) -> Result<f64, Fault> {
    if (low..=high).contains(&value) {
        return Ok(value);
    }
    Err(Fault::Broken(format!("the sensor gave {value:.1} {unit}, which it cannot measure")))
}
