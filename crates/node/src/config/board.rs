//! `[board]`: the hardware available to plugins.

use althing_board::linux::{self, Buses, LedChip, Strip, Wiring};
use althing_board::{Linux, Machine, Simulated, check};
use althing_protocol::{Error, Result, limits::within};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Allowed SPI clock rates. Below the minimum, a transfer would block the bus for seconds.
const SPI_HZ: RangeInclusive<u32> = 10_000..=250_000_000;
const SPI_MODES: RangeInclusive<u32> = 0..=3;

section! {
    /// `[board]`: this machine's sensors and lights. Keys other than `kind` apply only to `linux` boards.
    Board {
        /// The type of board.
        kind: BoardKind = BoardKind::None,
        /// Default I²C bus, for plugins that do not specify one.
        i2c: PathBuf = Buses::default().i2c,
        /// Default SPI bus.
        spi: PathBuf = Buses::default().spi,
        /// SPI clock rate.
        spi_hz: u32 = Buses::default().spi_hz,
        /// SPI clock polarity and phase.
        spi_mode: u8 = Buses::default().spi_mode,
        /// Default serial port.
        uart: PathBuf = Buses::default().uart,
        /// Serial baud rate, until a plugin changes it.
        baud: u32 = Buses::default().baud,
        /// Additional named buses.
        buses: BTreeMap<String, Bus> = BTreeMap::new(),
        /// The GPIO chip.
        gpio: PathBuf = Wiring::default().gpio,
        /// Maps each hardware PWM pin to its channel directory.
        pwm: BTreeMap<String, PathBuf> = BTreeMap::new(),
        /// The LED strip's controller chip.
        leds: Leds = Leds::None,
        /// Number of LEDs on the strip.
        led_count: u32 = 8,
        /// The LED strip's SPI bus.
        led_spi: PathBuf = Buses::default().spi,
        /// The buzzer's GPIO pin.
        buzzer: Pin = Pin(None),
        /// The fan's GPIO pin.
        fan: Pin = Pin(None),
    }
}

section! {
    /// `[board.buses.NAME]`: each key overrides the same key of `[board]`.
    Bus {
        /// Overrides `board.i2c`.
        i2c: Option<PathBuf> = None,
        /// Overrides `board.spi`.
        spi: Option<PathBuf> = None,
        /// Overrides `board.spi_hz`.
        spi_hz: Option<u32> = None,
        /// Overrides `board.spi_mode`.
        spi_mode: Option<u8> = None,
        /// Overrides `board.uart`.
        uart: Option<PathBuf> = None,
        /// Overrides `board.baud`.
        baud: Option<u32> = None,
    }
}

/// `board.kind`: the hardware available to plugins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum BoardKind {
    /// No board. Plugins do not run.
    None,
    /// The computer itself: its temperature, load and memory.
    Machine,
    /// Simulated devices.
    Simulated,
    /// The buses and pins of this computer.
    Linux,
}

/// `board.leds`: the LED strip's controller chip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Leds {
    /// No LED strip.
    None,
    /// LEDs with a single data line.
    #[serde(alias = "ws2812b")]
    Ws2812,
    /// LEDs with separate clock and data lines.
    Apa102,
}

/// A pin number, or `"none"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "toml::Value", into = "toml::Value")]
pub struct Pin(pub Option<u8>);

impl TryFrom<toml::Value> for Pin {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        match value.as_integer().and_then(|number| u8::try_from(number).ok()) {
            None if value.as_str() != Some("none") => {
                Err(format!("{value} is not a pin; use a number from 0 to 255, or \"none\""))
            }
            pin => Ok(Self(pin)),
        }
    }
}

impl From<Pin> for toml::Value {
    fn from(pin: Pin) -> Self {
        pin.0.map_or_else(|| "none".into(), Self::from)
    }
}

/// An open board, plus a concrete handle to it if it is simulated.
type Opened = (Arc<dyn althing_board::Board>, Option<Arc<Simulated>>);

impl Board {
    /// Opens this machine's board, unless its kind is `none`. A missing device is not an error at this point.
    pub(crate) fn open(&self) -> Result<Option<Opened>> {
        Ok(Some(match self.kind {
            BoardKind::None => return Ok(None),
            BoardKind::Machine => (Arc::new(Machine::here()), None),
            BoardKind::Linux => (Arc::new(Linux::new(self.wiring()?)), None),
            BoardKind::Simulated => {
                let simulated = Arc::new(Simulated::default());
                (simulated.clone(), Some(simulated))
            }
        }))
    }

    pub(super) fn wiring(&self) -> Result<Wiring> {
        if let (Pin(Some(pin)), true) = (self.fan, self.fan == self.buzzer) {
            return Err(Error::invalid(format!(
                "board.fan {pin}: board.buzzer has this pin too; give each a pin of its own"
            )));
        }
        let buses = self.buses("board", &Bus::default())?;
        let named = self.buses.iter().map(|(name, bus)| {
            let section = format!("board.buses.{name}");
            if *bus == Bus::default() {
                return Err(Error::invalid(format!("{section}: is empty; set i2c, spi or uart")));
            }
            Ok((name.clone(), self.buses(&section, bus)?))
        });
        Ok(Wiring {
            buses,
            named: named.collect::<Result<_>>()?,
            gpio: file("board.gpio", &self.gpio)?,
            pwm: self.channels()?,
            strip: self.strip()?,
            buzzer: self.buzzer.0,
            fan: self.fan.0,
            ..Wiring::default()
        })
    }

    /// Resolves the settings of `bus`, falling back to `[board]` for unset keys.
    fn buses(&self, section: &str, bus: &Bus) -> Result<Buses> {
        let key = |name| format!("{section}.{name}");
        let buses = Buses {
            i2c: file(&key("i2c"), bus.i2c.as_ref().unwrap_or(&self.i2c))?,
            spi: file(&key("spi"), bus.spi.as_ref().unwrap_or(&self.spi))?,
            spi_hz: bus.spi_hz.unwrap_or(self.spi_hz),
            spi_mode: bus.spi_mode.unwrap_or(self.spi_mode),
            uart: file(&key("uart"), bus.uart.as_ref().unwrap_or(&self.uart))?,
            baud: bus.baud.unwrap_or(self.baud),
        };
        within(&key("spi_hz"), buses.spi_hz, SPI_HZ)?;
        within(&key("spi_mode"), buses.spi_mode.into(), SPI_MODES)?;
        within(&key("baud"), buses.baud, check::BAUD)?;
        Ok(buses)
    }

    fn channels(&self) -> Result<BTreeMap<u8, PathBuf>> {
        let mut channels = BTreeMap::new();
        for (name, folder) in &self.pwm {
            let key = format!("board.pwm.{name}");
            let refuse = |reason: &str| Err(Error::invalid(format!("{key}: {reason}")));
            let Ok(pin) = name.parse::<u8>() else {
                return refuse("is not a pin number; use a number from 0 to 255");
            };
            if !folder.is_absolute() || linux::pwm_channel(folder).is_none() {
                return refuse(
                    "is not a PWM channel; use a folder like /sys/class/pwm/pwmchip0/pwm0",
                );
            }
            if channels.iter().any(|(other, taken)| *other == pin || taken == folder) {
                return refuse("repeats a pin or a channel; give each pin one channel of its own");
            }
            channels.insert(pin, folder.clone());
        }
        Ok(channels)
    }

    fn strip(&self) -> Result<Option<Strip>> {
        let chip = match self.leds {
            Leds::None => return Ok(None),
            Leds::Ws2812 => LedChip::Ws2812,
            Leds::Apa102 => LedChip::Apa102,
        };
        within("board.led_count", self.led_count, 1..=linux::LEDS_MAX as u32)?;
        let spi = file("board.led_spi", &self.led_spi)?;
        Ok(Some(Strip { chip, spi, count: self.led_count as usize }))
    }
}

fn file(key: &str, path: &Path) -> Result<PathBuf> {
    if path.is_absolute() {
        return Ok(path.to_owned());
    }
    Err(Error::invalid(format!(
        "{key} {path:?}: is not an absolute path; name the device's file in /dev"
    )))
}

#[cfg(test)]
mod tests;
