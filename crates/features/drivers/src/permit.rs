//! A plugin's section in `permission.toml`, and suggested edits for denied access.

use crate::settings::Address;
use serde::{
    Deserialize, Deserializer,
    de::{SeqAccess, Visitor},
};
use std::{collections::BTreeSet, fmt};

/// A resource access that requires permission.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    /// A bus selected by the plugin's `NAME.toml`.
    Bus(String),
    I2c(u8),
    Gpio(u8),
    Led(usize),
    /// At least one LED, for calls that set all LEDs of the plugin.
    Leds,
    Spi,
    Uart,
    Sensors,
    System,
    Buzzer,
    Fan,
}

impl Access {
    /// Returns the `permission.toml` key and the display name.
    fn names(&self) -> (&'static str, &'static str) {
        match self {
            Self::Bus(_) => ("allow_buses", "the bus"),
            Self::I2c(_) => ("allow_i2c", "the I²C address"),
            Self::Gpio(_) => ("allow_gpio", "pin"),
            Self::Led(_) => ("allow_leds", "LED"),
            Self::Leds => ("allow_leds", "the LEDs"),
            Self::Spi => ("allow_spi", "the SPI bus"),
            Self::Uart => ("allow_uart", "the serial line"),
            Self::Sensors => ("allow_sensors", "the readings of other plugins"),
            Self::System => ("allow_system", "this computer's temperature, load and memory"),
            Self::Buzzer => ("allow_buzzer", "the buzzer"),
            Self::Fan => ("allow_fan", "the fan"),
        }
    }

    pub(crate) fn key(&self) -> &'static str {
        self.names().0
    }

    /// Returns the list entry that grants this access, or `None` for boolean keys.
    fn item(&self) -> Option<String> {
        match self {
            Self::Bus(name) => Some(toml::Value::from(name.as_str()).to_string()),
            Self::I2c(address) => Some(format!("0x{address:02X}")),
            Self::Gpio(pin) => Some(pin.to_string()),
            Self::Led(at) => Some(at.to_string()),
            _ => None,
        }
    }
}

impl fmt::Display for Access {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.names().1)?;
        self.item().map_or(Ok(()), |item| write!(f, " {item}"))
    }
}

/// The permissions of one plugin.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, default, expecting = "a section [plugins.NAME]")]
pub(crate) struct Permit {
    allow_i2c: AllowList<Address>,
    allow_gpio: AllowList<u8>,
    allow_leds: AllowList<usize>,
    allow_buses: AllowList<String>,
    allow_spi: bool,
    allow_uart: bool,
    allow_sensors: bool,
    allow_system: bool,
    allow_buzzer: bool,
    allow_fan: bool,
}

impl Permit {
    pub(crate) fn allows(&self, access: &Access) -> bool {
        match access {
            Access::Bus(name) => self.allow_buses.has(name),
            Access::I2c(address) => self.allow_i2c.has(&Address(*address)),
            Access::Gpio(pin) => self.allow_gpio.has(pin),
            Access::Led(at) => self.allow_leds.has(at),
            Access::Leds => self.allow_leds.is_all || !self.allow_leds.listed.is_empty(),
            Access::Spi => self.allow_spi,
            Access::Uart => self.allow_uart,
            Access::Sensors => self.allow_sensors,
            Access::System => self.allow_system,
            Access::Buzzer => self.allow_buzzer,
            Access::Fan => self.allow_fan,
        }
    }

    /// Builds the TOML line for `key` that allows `wanted`. Includes existing entries, since a key cannot be repeated.
    pub(crate) fn line<'a>(&self, key: &str, wanted: impl Iterator<Item = &'a Access>) -> String {
        let mut all: BTreeSet<Access> = wanted.cloned().collect();
        all.extend(self.allow_buses.listed.iter().cloned().map(Access::Bus));
        all.extend(self.allow_i2c.listed.iter().map(|address| Access::I2c(address.0)));
        all.extend(self.allow_gpio.listed.iter().copied().map(Access::Gpio));
        all.extend(self.allow_leds.listed.iter().copied().map(Access::Led));
        let items = all.iter().filter(|access| access.key() == key).map(Access::item);
        match items.collect::<Option<Vec<_>>>() {
            Some(items) => format!("{key} = [{}]", items.join(", ")),
            None => format!("{key} = true"),
        }
    }
}

/// A list, or `true` for everything, or `false` for nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct AllowList<T> {
    is_all: bool,
    listed: BTreeSet<T>,
}

impl<T: Ord> AllowList<T> {
    fn has(&self, item: &T) -> bool {
        self.is_all || self.listed.contains(item)
    }
}

impl<'de, T: Deserialize<'de> + Ord> Deserialize<'de> for AllowList<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Self { is_all: false, listed: BTreeSet::new() })
    }
}

/// A manual visitor, since an untagged enum would not report which list item is invalid.
impl<'de, T: Deserialize<'de> + Ord> Visitor<'de> for AllowList<T> {
    type Value = AllowList<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list in square brackets, or true for all")
    }

    fn visit_bool<E>(self, is_all: bool) -> Result<AllowList<T>, E> {
        Ok(Self { is_all, ..self })
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<AllowList<T>, A::Error> {
        let listed = std::iter::from_fn(|| items.next_element().transpose());
        Ok(AllowList { is_all: false, listed: listed.collect::<Result<_, _>>()? })
    }
}
