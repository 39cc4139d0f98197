//! A board: the buses, pins and LEDs that plugins access. It is either real or simulated.
//!
//! This crate knows nothing about plugins. Interpreting a device's bytes is up to its driver plugin.

pub mod check;
pub mod linux;
mod machine;
pub mod simulated;
mod tally;

pub use linux::Linux;
pub use machine::{Machine, Memory};
use serde::{Deserialize, Serialize};
pub use simulated::Simulated;
use std::sync::Arc;
use std::time::Duration;

/// One step of an I²C request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Sends these bytes.
    Write(Vec<u8>),
    /// Receives this many bytes.
    Read(usize),
    /// Waits this many microseconds. This ends the transaction.
    Delay(u32),
}

/// A level change on a GPIO line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Edge {
    /// Whether this is a rising edge.
    pub high: bool,
    /// Microseconds since the host released the line.
    pub at_us: u32,
}

/// Which edges to wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Slope {
    /// From low to high.
    Rising,
    /// From high to low.
    Falling,
    /// Rising or falling.
    Both,
}

/// One measurement of a DHT22.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Climate {
    /// The temperature.
    pub celsius: f64,
    /// The relative humidity.
    pub humidity_percent: f64,
}

/// An LED colour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Colour {
    /// 0 to 255.
    pub red: u8,
    /// 0 to 255.
    pub green: u8,
    /// 0 to 255.
    pub blue: u8,
}

/// Why a bus refused a request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// No device responded at this address.
    #[error("no device answers")]
    NoAnswer,
    /// A device holds the line, and the host could not free it.
    #[error("a device holds the line")]
    Stuck,
    /// The board has no such bus, pin or LED.
    #[error("{0}")]
    Absent(String),
    /// The request is invalid.
    #[error("{0}")]
    Invalid(String),
    /// Any other system error.
    #[error("{0}")]
    Broken(String),
}

fn absent<T>(what: &str) -> Result<T, Fault> {
    Err(Fault::Absent(format!("this machine has no {what}: board.kind is \"machine\"")))
}

/// A machine's hardware. Each call holds its bus until done, without blocking other buses. The defaults are those of a
/// [`Machine`] without a board.
pub trait Board: Send + Sync {
    /// Returns a handle to this board that uses the bus `name` instead of the default bus of that type.
    fn on_bus(&self, name: &str) -> Result<Arc<dyn Board>, Fault> {
        Err(Fault::Absent(format!("bus {name:?}: this board has no named buses")))
    }
    /// Runs all steps on the device at the 7-bit `address`. Returns the bytes read, concatenated.
    fn i2c(&self, _address: u8, _steps: &[Step]) -> Result<Vec<u8>, Fault> {
        absent("I²C bus")
    }
    /// Sends `data`, and receives the same number of bytes.
    fn spi(&self, _data: &[u8]) -> Result<Vec<u8>, Fault> {
        absent("SPI bus")
    }
    /// Returns up to `len_max` received bytes.
    fn uart_read(&self, _len_max: usize) -> Result<Vec<u8>, Fault> {
        absent("serial line")
    }
    /// Sends `data`. Returns how many bytes were accepted.
    fn uart_write(&self, _data: &[u8]) -> Result<usize, Fault> {
        absent("serial line")
    }
    /// Sets the speed of the serial line.
    fn uart_baud(&self, _rate: u32) -> Result<(), Fault> {
        absent("serial line")
    }
    /// Whether the line is high.
    fn gpio_read(&self, _pin: u8) -> Result<bool, Fault> {
        absent("pins")
    }
    /// Drives the line.
    fn gpio_write(&self, _pin: u8, _high: bool) -> Result<(), Fault> {
        absent("pins")
    }
    /// Pulls the line low for `low_us`, releases it, and captures edges for `window_us`.
    fn gpio_edges(&self, _pin: u8, _low_us: u32, _window_us: u32) -> Result<Vec<Edge>, Fault> {
        absent("pins")
    }
    /// Waits up to `within` for an edge, and returns whether one occurred. Edges between calls are reported by the next
    /// call.
    fn gpio_wait(&self, pin: u8, _slope: Slope, _within: Duration) -> Result<bool, Fault> {
        Err(Fault::Absent(format!("pin {pin}: this board reports no edges")))
    }
    /// Reads the DHT22 on `pin` through the kernel driver. Returns `None` if no driver is bound to that pin.
    fn dht22(&self, _pin: u8) -> Result<Option<Climate>, Fault> {
        Ok(None)
    }
    /// Drives the line with PWM at `frequency_hz`, high for `duty` (0 to 1) of the time.
    fn gpio_pwm(&self, _pin: u8, _frequency_hz: u32, _duty: f64) -> Result<(), Fault> {
        absent("pins")
    }
    /// The number of LEDs in the strip.
    fn led_count(&self) -> usize {
        0
    }
    /// Sets the whole LED strip to `colours`.
    fn show_leds(&self, _colours: &[Colour]) -> Result<(), Fault> {
        Ok(())
    }
    /// Starts a beep of `duration_ms` without blocking.
    fn beep(&self, _frequency_hz: u32, _duration_ms: u32) -> Result<(), Fault> {
        absent("buzzer")
    }
    /// Sets the fan speed, from 0 to 1.
    fn fan(&self, _speed: f64) -> Result<(), Fault> {
        absent("fan")
    }
    /// Returns the CPU temperature in degrees Celsius.
    fn cpu_temperature(&self) -> Result<f64, Fault> {
        Machine::here().cpu_temperature()
    }
    /// Whether the CPU temperature is simulated.
    fn is_cpu_simulated(&self) -> bool {
        false
    }
    /// Whether this board's measurements are simulated.
    fn is_simulated(&self) -> bool {
        false
    }
}
