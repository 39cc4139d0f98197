//! The interfaces of `wit/driver/board.wit`, which documents their limits. They call the host in a guest, and the fake
//! board in a native test.

#[cfg(target_arch = "wasm32")]
use crate::bindings::plugin::althing::driver as host;
#[cfg(not(target_arch = "wasm32"))]
use crate::plugin::testing::host;

use crate::plugin::{Colour, Fault, Measured};

type Result<T> = std::result::Result<T, Fault>;

/// Devices on the I²C bus.
pub mod i2c {
    use super::{Result, host};

    /// One step of an I²C transaction.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Step {
        /// Sends these bytes.
        Write(Vec<u8>),
        /// Reads this many bytes.
        Read(u32),
        /// Waits this many microseconds, at most one second. The host holds the bus meanwhile.
        Delay(u32),
    }

    /// Runs the steps on the device at the 7-bit `address`, and returns all bytes read. No other plugin uses the bus
    /// between steps.
    ///
    /// # Errors
    /// Any bus fault.
    pub fn run(address: u8, steps: &[Step]) -> Result<Vec<u8>> {
        host::i2c::run(address, steps)
    }

    /// Writes `data`, then reads `count` bytes. Typically used to read consecutive registers.
    ///
    /// # Errors
    /// Any bus fault.
    pub fn write_read(address: u8, data: &[u8], count: u32) -> Result<Vec<u8>> {
        run(address, &[Step::Write(data.to_vec()), Step::Read(count)])
    }
}

/// The device on the SPI bus.
pub mod spi {
    use super::{Result, host};

    /// Sends `data`, and returns the same number of bytes received during the transfer.
    ///
    /// # Errors
    /// Any bus fault.
    pub fn transfer(data: &[u8]) -> Result<Vec<u8>> {
        host::spi::transfer(data)
    }
}

/// The serial line.
pub mod uart {
    use super::{Result, host};

    /// Returns up to `count_max` received bytes, or nothing if none have arrived.
    ///
    /// # Errors
    /// Any serial line fault.
    pub fn read(count_max: u32) -> Result<Vec<u8>> {
        host::uart::read(count_max)
    }

    /// Sends `data` and returns the number of bytes written.
    ///
    /// # Errors
    /// Any serial line fault.
    pub fn write(data: &[u8]) -> Result<u32> {
        host::uart::write(data)
    }

    /// Sets the baud rate, in bits per second.
    ///
    /// # Errors
    /// Any serial line fault.
    pub fn set_baud(rate: u32) -> Result<()> {
        host::uart::set_baud(rate)
    }
}

/// GPIO pins, addressed by number.
pub mod gpio {
    use super::{Result, host};

    /// A level change on a pin.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct Edge {
        /// Whether this is a rising edge.
        pub high: bool,
        /// Microseconds since the host released the pin.
        pub at_us: u32,
    }

    /// A DHT22 measurement.
    #[derive(Clone, Copy, Debug, PartialEq)]
    pub struct Climate {
        /// The temperature.
        pub celsius: f64,
        /// The relative humidity.
        pub humidity_percent: f64,
    }

    /// Whether the line is high.
    ///
    /// # Errors
    /// When there is no such line.
    pub fn read(pin: u8) -> Result<bool> {
        host::gpio::read(pin)
    }

    /// Drives the pin high or low.
    ///
    /// # Errors
    /// When there is no such line.
    pub fn write(pin: u8, high: bool) -> Result<()> {
        host::gpio::write(pin, high)
    }

    /// Pulls the pin low for `low_us`, releases it, then records edges for `window_us`. If `low_us` is zero, only
    /// records.
    ///
    /// # Errors
    /// When there is no such line, or a device holds it.
    pub fn edges(pin: u8, low_us: u32, window_us: u32) -> Result<Vec<Edge>> {
        host::gpio::edges(pin, low_us, window_us)
    }

    /// Reads the DHT22 on `pin` through the kernel driver. Returns `None` if the pin has no such driver, in which case
    /// use [`edges`] to time the pulses.
    ///
    /// # Errors
    /// If the sensor does not return a measurement.
    pub fn dht22(pin: u8) -> Result<Option<Climate>> {
        host::gpio::dht22(pin)
    }

    /// Outputs PWM at `frequency_hz`, with a duty cycle from 0 to 1.
    ///
    /// # Errors
    /// If the line does not exist, or the frequency or duty cycle is invalid.
    pub fn pwm(pin: u8, frequency_hz: u32, duty: f64) -> Result<()> {
        host::gpio::pwm(pin, frequency_hz, duty)
    }
}

/// The board's row of LEDs. All change together, once every plugin has been polled.
pub mod leds {
    use super::{Colour, Result, host};

    /// Sets the LED at the zero-based `index`.
    ///
    /// # Errors
    /// When there is no such LED.
    pub fn set(index: u8, colour: Colour) -> Result<()> {
        host::leds::set(index, colour)
    }

    /// Sets every LED.
    ///
    /// # Errors
    /// Any board fault.
    pub fn all(colour: Colour) -> Result<()> {
        host::leds::all(colour)
    }
}

/// System metrics for the host machine.
pub mod system {
    use super::{Result, host};

    /// System memory usage.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct MemoryUse {
        /// Total memory.
        pub total_bytes: u64,
        /// Memory available to programs.
        pub available_bytes: u64,
    }

    /// Returns the CPU temperature in degrees Celsius.
    ///
    /// # Errors
    /// If the machine does not report it.
    pub fn cpu_temperature() -> Result<f64> {
        host::system::cpu_temperature()
    }

    /// Returns the one-minute load average.
    ///
    /// # Errors
    /// If the machine does not report it.
    pub fn load() -> Result<f64> {
        host::system::load()
    }

    /// Returns the total and available memory.
    ///
    /// # Errors
    /// If the machine does not report it.
    pub fn memory() -> Result<MemoryUse> {
        host::system::memory()
    }

    /// Seconds since the machine started.
    ///
    /// # Errors
    /// If the machine does not report it.
    pub fn uptime() -> Result<u64> {
        host::system::uptime()
    }
}

/// The buzzer.
pub mod buzzer {
    use super::{Result, host};

    /// Starts a beep lasting `duration_ms`, at most ten seconds. Does not block.
    ///
    /// # Errors
    /// If there is no buzzer, or the frequency or duration is invalid.
    pub fn beep(frequency_hz: u32, duration_ms: u32) -> Result<()> {
        host::buzzer::beep(frequency_hz, duration_ms)
    }
}

/// The fan.
pub mod fan {
    use super::{Result, host};

    /// Sets the speed, from 0 (off) to 1.
    ///
    /// # Errors
    /// If there is no fan, or the speed is out of range.
    pub fn set(speed: f64) -> Result<()> {
        host::fan::set(speed)
    }
}

/// The latest readings of this machine's other plugins.
pub mod sensors {
    use super::{Measured, host};

    /// The newest reading of each series.
    pub fn latest() -> Vec<Measured> {
        host::sensors::latest()
    }
}
