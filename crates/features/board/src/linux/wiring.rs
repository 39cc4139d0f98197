//! Maps the parts of the board to kernel device files.

use std::collections::BTreeMap;
use std::path::PathBuf;

/// How a board is wired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wiring {
    /// The default buses.
    pub buses: Buses,
    /// Additional buses that plugins can select by name.
    pub named: BTreeMap<String, Buses>,
    /// The GPIO chip. A pin is a line of this chip.
    pub gpio: PathBuf,
    /// The folder in which the kernel lists its IIO devices.
    pub iio: PathBuf,
    /// For each pin with hardware PWM, the folder of its channel.
    pub pwm: BTreeMap<u8, PathBuf>,
    /// The LED strip.
    pub strip: Option<Strip>,
    /// The pin of the buzzer.
    pub buzzer: Option<u8>,
    /// The pin of the fan.
    pub fan: Option<u8>,
}

/// One bus of each kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Buses {
    /// The I²C device, such as `/dev/i2c-1`.
    pub i2c: PathBuf,
    /// The SPI device, such as `/dev/spidev0.0`.
    pub spi: PathBuf,
    /// The SPI clock frequency.
    pub spi_hz: u32,
    /// SPI clock polarity and phase, 0 to 3.
    pub spi_mode: u8,
    /// The serial device, such as `/dev/serial0`.
    pub uart: PathBuf,
    /// The initial baud rate. Plugins can change it.
    pub baud: u32,
}

/// An LED strip on an SPI bus.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Strip {
    /// The chip in each LED.
    pub chip: LedChip,
    /// The SPI device, such as `/dev/spidev0.0`.
    pub spi: PathBuf,
    /// The number of LEDs, at most [`LEDS_MAX`](super::LEDS_MAX).
    pub count: usize,
}

/// The protocol of a strip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LedChip {
    /// Single-wire, with bits encoded as pulse widths.
    Ws2812,
    /// Two-wire, with clock and data lines.
    Apa102,
}

impl Default for Buses {
    /// Returns the buses on a Raspberry Pi's pin header.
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
    /// Returns Raspberry Pi defaults with no outputs, since a guessed pin might be used for something else.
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
