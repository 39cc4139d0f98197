//! Units that can be converted into each other.

/// A unit, the quantity that it measures, and how to get the quantity's base unit: times `scale`, plus
/// `offset`.
struct Unit {
    names: &'static [&'static str],
    quantity: Quantity,
    scale: f64,
    offset: f64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Quantity {
    Temperature,
    Pressure,
}

const fn unit(names: &'static [&'static str], quantity: Quantity, scale: f64, offset: f64) -> Unit {
    Unit { names, quantity, scale, offset }
}

const UNITS: [Unit; 7] = [
    unit(&["°C"], Quantity::Temperature, 1.0, 0.0),
    unit(&["°F"], Quantity::Temperature, 5.0 / 9.0, -160.0 / 9.0),
    unit(&["K"], Quantity::Temperature, 1.0, -273.15),
    unit(&["Pa"], Quantity::Pressure, 1.0, 0.0),
    unit(&["hPa", "mbar"], Quantity::Pressure, 100.0, 0.0),
    unit(&["kPa"], Quantity::Pressure, 1_000.0, 0.0),
    unit(&["bar"], Quantity::Pressure, 100_000.0, 0.0),
];

/// How values of one unit become those of another: times the first number, plus the second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Conversion(f64, f64);

impl Conversion {
    /// None if the units measure different things, or one is not known.
    pub(crate) fn between(from: &str, to: &str) -> Option<Self> {
        if from == to {
            return Some(Self(1.0, 0.0));
        }
        let find = |name: &str| UNITS.iter().find(|unit| unit.names.contains(&name));
        let (from, to) = (find(from)?, find(to)?);
        (from.quantity == to.quantity)
            .then(|| Self(from.scale / to.scale, (from.offset - to.offset) / to.scale))
    }

    pub(crate) fn of(self, value: f64) -> f64 {
        value * self.0 + self.1
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn known_units_are_converted_and_others_are_not() {
        for (value, from, to, expected) in [
            (100.0, "°C", "°F", 212.0),
            (-40.0, "°F", "°C", -40.0),
            (0.0, "K", "°C", -273.15),
            (101_325.0, "Pa", "hPa", 1_013.25),
            (1.0, "bar", "kPa", 100.0),
            (3.0, "ppm", "ppm", 3.0),
        ] {
            let converted = Conversion::between(from, to).unwrap().of(value);
            assert!((converted - expected).abs() < 1e-9, "{value} {from} are {converted} {to}");
        }
        assert_eq!(Conversion::between("°C", "hPa"), None);
        assert_eq!(Conversion::between("%", "°C"), None);
    }
}
