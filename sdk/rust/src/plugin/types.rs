//! The types that plugins exchange with the host. Names and order must match `wit/driver/types.wit`, because the
//! bindings use them directly.

use std::fmt;

/// How far a value can be trusted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Quality {
    /// The value is reliable.
    Good,
    /// The value may be inaccurate for the given reason, such as a sensor warming up.
    Uncertain(String),
    /// The measurement failed for the given reason, such as an unresponsive sensor.
    Bad(String),
}

/// One measurement.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    /// A name unique within the plugin, made of lowercase letters, digits, `-` and `_`.
    pub name: String,
    /// A finite value, or `None` if the quality is bad.
    pub value: Option<f64>,
    /// The unit symbol, like `°C`. Empty for a dimensionless value.
    pub unit: String,
    /// How reliable the value is.
    pub quality: Quality,
    /// Measurement time in microseconds since the Unix epoch. Defaults to now.
    pub time_us: Option<u64>,
}

impl Reading {
    /// Creates a reading with good quality.
    pub fn new(name: &str, value: f64, unit: &str) -> Self {
        Self::of(name, Some(value), unit, Quality::Good)
    }

    /// Creates a reading that may be inaccurate for the given reason.
    pub fn uncertain(name: &str, value: f64, unit: &str, reason: impl fmt::Display) -> Self {
        Self::of(name, Some(value), unit, Quality::Uncertain(reason.to_string()))
    }

    /// A failed reading. The reason can be text or a [`Fault`].
    pub fn bad(name: &str, unit: &str, reason: impl fmt::Display) -> Self {
        Self::of(name, None, unit, Quality::Bad(reason.to_string()))
    }

    fn of(name: &str, value: Option<f64>, unit: &str, quality: Quality) -> Self {
        Self { name: name.to_owned(), value, unit: unit.to_owned(), quality, time_us: None }
    }
}

/// The latest reading of a series, as seen by other plugins.
#[derive(Clone, Debug, PartialEq)]
pub struct Measured {
    /// The machine's name.
    pub node: String,
    /// The plugin that took the reading.
    pub plugin: String,
    /// The reading.
    pub reading: Reading,
    /// Whether the reading came from a simulated board.
    pub simulated: bool,
    /// Three intervals passed without a new reading.
    pub stale: bool,
}

/// Why a bus operation failed. The text is for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// No device responded at this address.
    NoAnswer,
    /// A device holds the line, and the host could not free it.
    Stuck,
    /// The board has no such bus, pin or LED.
    Absent(String),
    /// The request is invalid.
    Invalid(String),
    /// The plugin's WIT world does not import this interface.
    Denied(String),
    /// Any other system error, or an invalid response from a device.
    Broken(String),
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NoAnswer => "no device answers",
            Self::Stuck => "a device holds the line",
            Self::Absent(text) | Self::Invalid(text) | Self::Denied(text) | Self::Broken(text) => {
                text
            }
        })
    }
}

impl std::error::Error for Fault {}

/// An RGB colour for an LED.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Colour {
    /// Red intensity, 0 to 255.
    pub red: u8,
    /// Green intensity, 0 to 255.
    pub green: u8,
    /// Blue intensity, 0 to 255.
    pub blue: u8,
}
