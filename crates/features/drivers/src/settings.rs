//! One plugin's settings: `[plugins.NAME]` in `host.toml`, or `NAME.toml` in the folder.

use crate::{folder::NAME_RULE, limits};
use althing_board::Slope;
use althing_protocol::limits::each_within;
use althing_readings::transfer::is_name;
use serde::{Deserialize, Serialize};

/// One plugin's settings. Unset keys fall back to the next configuration source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Settings {
    /// Whether the plugin runs.
    pub enabled: Option<bool>,
    /// Its file name without the extension. Defaults to the plugin's name.
    pub plugin: Option<String>,
    /// A named bus from `[board]` to use instead of the default.
    pub bus: Option<String>,
    /// Overrides every I²C address that the plugin uses.
    pub address: Option<Address>,
    /// Overrides the pin that the plugin uses.
    pub pin: Option<u8>,
    /// Overrides `polling.interval_seconds` for this plugin.
    pub interval_seconds: Option<u64>,
    /// The GPIO edges that trigger a poll.
    pub edge: Option<Slope>,
    /// The pin to watch for `edge`. Defaults to `pin`.
    pub edge_pin: Option<u8>,
    /// The plugin's memory limit.
    pub memory_bytes_max: Option<u64>,
    /// The timeout for one plugin call.
    pub call_ms_max: Option<u64>,
}

/// An I²C address of 7 bits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "toml::Value")]
pub struct Address(pub(crate) u8);

impl TryFrom<toml::Value> for Address {
    type Error = String;

    fn try_from(value: toml::Value) -> Result<Self, String> {
        let number = value.as_integer().ok_or_else(|| {
            format!(
                "{value} is not an I²C address; write a number without quotes, such as 0x3C or 60"
            )
        })?;
        match u8::try_from(number) {
            Ok(address @ ..0x80) => Ok(Self(address)),
            Ok(wide) => Err(format!(
                "0x{wide:02X} is not a 7-bit I²C address; if the data sheet uses 8-bit addresses, write 0x{:02X}",
                wide >> 1
            )),
            Err(_) => Err(format!("{number} is not an I²C address; use 0x00 to 0x7F")),
        }
    }
}

impl Settings {
    /// Whether the plugin runs.
    pub fn is_enabled(&self) -> bool {
        self.enabled.unwrap_or(true)
    }

    /// Validates the settings of the plugin `name`.
    ///
    /// # Errors
    /// A message with the invalid key, the reason and the fix.
    pub fn check(&self, name: &str) -> Result<(), String> {
        if !is_name(name) {
            return Err(format!("{name:?} is not a valid plugin name; {NAME_RULE}"));
        }
        if let Some(file) = self.plugin.as_ref().filter(|file| !is_name(file)) {
            return Err(format!(
                "plugin = {file:?}: name the file without its extension, and {NAME_RULE}"
            ));
        }
        let ranges = [
            ("interval_seconds", self.interval_seconds, limits::INTERVAL_SECONDS),
            ("memory_bytes_max", self.memory_bytes_max, limits::MEMORY_BYTES),
            ("call_ms_max", self.call_ms_max, limits::CALL_MS),
        ];
        each_within(ranges).map_err(|error| error.message)
    }

    /// Fills unset keys from `below`.
    pub(crate) fn over(self, below: Self) -> Self {
        Self {
            enabled: self.enabled.or(below.enabled),
            plugin: self.plugin.or(below.plugin),
            bus: self.bus.or(below.bus),
            address: self.address.or(below.address),
            pin: self.pin.or(below.pin),
            interval_seconds: self.interval_seconds.or(below.interval_seconds),
            edge: self.edge.or(below.edge),
            edge_pin: self.edge_pin.or(below.edge_pin),
            memory_bytes_max: self.memory_bytes_max.or(below.memory_bytes_max),
            call_ms_max: self.call_ms_max.or(below.call_ms_max),
        }
    }

    /// Returns the pin and edge that trigger polls, if configured.
    pub(crate) fn watched(&self) -> Result<Option<(u8, Slope)>, String> {
        if self.edge.is_none() && self.edge_pin.is_none() {
            return Ok(None);
        }
        let pin = self.edge_pin.or(self.pin).ok_or("edge: has no pin to watch; set edge_pin")?;
        Ok(Some((pin, self.edge.unwrap_or(Slope::Both))))
    }
}
