//! Maps the parts of the board to kernel device files.

use std::collections::BTreeMap;
use std::path::PathBuf;

/// How a board is wired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wiring {
    /// The buses of a plugin that names no bus.
    pub buses: Buses,
    /// The buses of the other plugins, by name.
    pub named: BTreeMap<String, Buses>,
    /// The GPIO chip. A pin is a line of this chip.
    pub gpio: PathBuf,
    /// The folder in which the kernel lists its IIO devices.
    pub iio: PathBuf,
    /// For each pin with hardware PWM, the folder of its channel.
    pub pwm: BTreeMap<u8, PathBuf>,
    /// The row of LEDs.
    pub strip: Option<Strip>,
    /// The pin of the buzzer.
    pub buzzer: Option<u8>,
    /// The pin of the fan.
    pub fan: Option<u8>,
}

/// One bus of each kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Buses {
    /// As in `/dev/i2c-1`.
    pub i2c: PathBuf,
    /// As in `/dev/spidev0.0`.
    pub spi: PathBuf,
    /// The clock of SPI.
    pub spi_hz: u32,
    /// Polarity and phase of that clock, 0 to 3.
    pub spi_mode: u8,
    /// As in `/dev/serial0`.
    pub uart: PathBuf,
    /// The speed of the serial line, until a plugin sets another speed.
    pub baud: u32,
}

/// A row of LEDs on an SPI bus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Strip {
    /// The chip in each LED.
    pub chip: LedChip,
    /// As in `/dev/spidev0.0`.
    pub spi: PathBuf,
    /// At most [`LEDS_MAX`](super::LEDS_MAX).
    pub count: usize,
}

/// The protocol of a strip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LedChip {
    /// One wire, on which the length of a pulse is a bit.
    Ws2812,
    /// Clock and data.
    Apa102,
}

impl Default for Buses {
    /// The buses at the header of a Raspberry Pi.
    fn default() -> Buses {
        Buses {
            i2c: "/dev/i2c-1".into(),
            spi: "/dev/spidev0.0".into(),
            spi_hz: 1_000_000,
            spi_mode: 0,
            uart: "/dev/serial0".into(),
            baud: 9600,
        }
    }
}

impl Default for Wiring {
    /// A Raspberry Pi. No output is wired: a guess would drive a pin that has another job.
    fn default() -> Wiring {
        Wiring {
            buses: Buses::default(),
            named: BTreeMap::new(),
            gpio: "/dev/gpiochip0".into(),
            iio: "/sys/bus/iio/devices".into(),
            pwm: BTreeMap::new(),
            strip: None,
            buzzer: None,
            fan: None,
        }
    }
}
