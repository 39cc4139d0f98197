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
    /// There is no value, for this reason: a sensor that did not answer.
    Bad(String),
}

/// One measurement.
#[derive(Clone, Debug, PartialEq)]
pub struct Reading {
    /// Unique in the plugin. Lower case letters, digits, `-` and `_`.
    pub name: String,
    /// Finite. None when the quality is bad.
    pub value: Option<f64>,
    /// As people write it: `°C`. Empty for a bare number.
    pub unit: String,
    /// Good, or the reason why not.
    pub quality: Quality,
    /// When it was measured, in microseconds since 1970. None is now.
    pub time_us: Option<u64>,
}

impl Reading {
    /// A good value.
    pub fn new(name: &str, value: f64, unit: &str) -> Self {
        Self::of(name, Some(value), unit, Quality::Good)
    }

    /// A value that may be off, for this reason.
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

/// The newest reading of a series, as others see it.
#[derive(Clone, Debug, PartialEq)]
pub struct Measured {
    /// The machine's name.
    pub node: String,
    /// The name of the plugin that measured.
    pub plugin: String,
    /// What it measured.
    pub reading: Reading,
    /// The board that measured is a simulated one.
    pub simulated: bool,
    /// Three intervals passed without a new reading.
    pub stale: bool,
}

/// Why a bus operation failed. The text is for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Nothing answers at this address.
    NoAnswer,
    /// A device holds the line, and the host could not free it.
    Stuck,
    /// The board has no such bus, pin or LED.
    Absent(String),
    /// The request is invalid.
    Invalid(String),
    /// The plugin's world does not have this interface.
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

/// What an LED shows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Colour {
    /// 0 to 255.
    pub red: u8,
    /// 0 to 255.
    pub green: u8,
    /// 0 to 255.
    pub blue: u8,
}
