//! Units, their spellings, and conversions between them. The table is `units.txt`.

use crate::{measurement::UNIT_BYTES_MAX, series::shown};
use std::sync::LazyLock;

/// A unit and the quantity that it measures. `value * scale + offset` converts to the base unit.
pub(crate) struct Unit {
    /// Accepted spellings, with the canonical one first.
    pub(crate) names: Vec<&'static str>,
    pub(crate) quantity: &'static str,
    scale: f64,
    offset: f64,
}

static UNITS: LazyLock<Vec<Unit>> =
    LazyLock::new(|| include_str!("units.txt").lines().filter_map(Unit::of_line).collect());

impl Unit {
    fn of_line(line: &'static str) -> Option<Self> {
        let [quantity, numbers, names] = line.split(" | ").collect::<Vec<_>>().try_into().ok()?;
        let (scale, offset) = numbers.split_once(' ').unwrap_or((numbers, "0"));
        let names = names.split(", ").collect();
        Some(Self { names, quantity, scale: scale.parse().ok()?, offset: offset.parse().ok()? })
    }

    fn named(name: &str) -> Option<&'static Self> {
        UNITS.iter().find(|unit| unit.names.contains(&name))
    }

    /// Looks up a unit as a person would type it. Case only matters where it distinguishes units: mW and MW.
    pub(crate) fn meant(text: &str) -> Option<&'static Self> {
        let text = text.replace(' ', "");
        let is_like = |unit: &&Self| unit.names.iter().any(|name| name.eq_ignore_ascii_case(&text));
        let mut alike = UNITS.iter().filter(is_like);
        Self::named(&text).or_else(|| alike.next().filter(|_| alike.next().is_none()))
    }
}

/// Returns why `unit` is invalid, or `None` if it can be stored.
pub(crate) fn fault(unit: &str) -> Option<String> {
    (unit.len() > UNIT_BYTES_MAX || unit.contains(char::is_control)).then(|| {
        format!("unit {}: expected at most {UNIT_BYTES_MAX} bytes of plain text", shown(unit))
    })
}

/// A linear unit conversion: scale, then offset.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Conversion(f64, f64);

impl Conversion {
    /// Returns the conversion, or `None` if the units are incompatible or unknown.
    pub(crate) fn between(from: &str, to: &str) -> Option<Self> {
        if from == to {
            return Some(Self(1.0, 0.0));
        }
        let from = Unit::named(from)?;
        let to = Unit::named(to)?;
        (from.quantity == to.quantity)
            .then(|| Self(from.scale / to.scale, (from.offset - to.offset) / to.scale))
    }

    pub(crate) fn of(self, value: f64) -> f64 {
        value * self.0 + self.1
    }
}

/// Converts `value` between units. Returns `None` if they are incompatible.
pub fn convert(value: f64, from: &str, to: &str) -> Option<f64> {
    Some(Conversion::between(from, to)?.of(value))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_units_are_converted_and_others_are_not() {
        for (value, from, to, expected) in [
            (100.0, "°C", "°F", 212.0),
            (-40.0, "°F", "°C", -40.0),
            (0.0, "K", "°C", -273.15),
            (101_325.0, "Pa", "hPa", 1_013.25),
            (1.0, "bar", "kPa", 100.0),
            (1.2, "kW", "W", 1_200.0),
            (3.6, "MJ", "kWh", 1.0),
            (3.0, "ppm", "ppm", 3.0),
        ] {
            let converted = Conversion::between(from, to).unwrap().of(value);
            assert!((converted - expected).abs() < 1e-9, "{value} {from} are {converted} {to}");
        }
        assert_eq!(Conversion::between("°C", "hPa"), None);
        assert_eq!(Conversion::between("%", "°C"), None);
        assert_eq!(Conversion::between("kW", "kWh"), None);
    }

    #[test]
    fn every_unit_table_line_parses_and_has_unique_spellings() {
        assert_eq!(UNITS.len(), include_str!("units.txt").lines().count() - 1);
        for unit in UNITS.iter() {
            assert!(unit.names.iter().all(|name| Unit::meant(name).unwrap().names == unit.names));
        }
        assert_eq!(Unit::meant("KWH").unwrap().names[0], "kWh");
        assert!(Unit::meant("mw").is_none());
    }
}
