//! The BME680's hot plate, which must reach 200 to 400 °C. Oxygen then binds to its metal oxide and raises the
//! resistance. Other gases remove the oxygen and lower it.

use std::time::Duration;

use super::bosch::Factory;
use super::climate::Air;
use super::model::raw_for;

/// Heater calibration coefficients G1 to G3.
const HEATER: [i32; 3] = [-30, -24754, 18];
const HEATER_RANGE: i32 = 1;
const HEATER_VALUE: i32 = 48;
/// A signed number in the high nibble.
const SWITCHING_ERROR: i32 = -1;

/// Span error of each measuring range, in percent.
const SPANS_OFF: [f64; 16] =
    [0.0, 0.0, 0.0, 0.0, 0.0, -1.0, 0.0, -0.8, 0.0, 0.0, -0.2, -0.5, 0.0, -1.0, 0.0, 0.0];
/// End-point error of each measuring range, in percent.
const ENDS_OFF: [f64; 16] =
    [0.0, 0.0, 0.0, 0.0, 0.1, 0.7, 0.0, -0.8, -0.1, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0, 0.0];
const RAW_MAX: u32 = 1023;

/// The plate temperature at which [`Air::gas`] applies, in degrees Celsius.
const USUAL_HEAT: f64 = 320.0;
/// The resistance falls to a third when the plate gets this many degrees hotter.
const HEAT_FOR_A_THIRD: f64 = 90.0;
const HEAT_MIN: f64 = 190.0;
const HEAT_MAX: f64 = 410.0;
const HEATING_S: f64 = 0.006;

/// The hot plate's state after heating.
pub(super) struct Plate {
    /// In ohms.
    pub(super) resistance: f64,
    /// Whether it reached the target temperature.
    pub(super) stable: bool,
}

/// Heats for `time` towards the target that `code` stands for.
pub(super) fn heated(code: u8, time: Duration, air: &Air) -> Plate {
    let tenths = raw_for(10_000, f64::from(code), |tenths| {
        heater_code(f64::from(tenths) / 10.0, air.temperature)
    });
    let target = (f64::from(tenths) / 10.0).clamp(air.temperature, HEAT_MAX);
    let missing = (target - air.temperature) * (-time.as_secs_f64() / HEATING_S).exp();
    let heat = target - missing;
    let resistance = air.gas * ((USUAL_HEAT - heat) / HEAT_FOR_A_THIRD).exp();
    Plate { resistance, stable: missing < 5.0 && (HEAT_MIN..HEAT_MAX).contains(&target) }
}

/// Converts a resistance to a measuring range and raw value.
pub(super) fn raw(ohms: f64) -> (u8, u32) {
    let error = f64::from(SWITCHING_ERROR);
    let reaches = |range: &u8| resistance(RAW_MAX, *range, error) <= ohms;
    let range = (0..15).find(reaches).unwrap_or(15);
    (range, raw_for(RAW_MAX, ohms, |raw| resistance(raw, range, error)))
}

pub(super) fn factory(factory: Factory) -> Factory {
    let [g1, g2, g3] = HEATER;
    let heater = factory.words(0xEB, &[g2]).bytes(0xED, &[g1, g3]);
    heater.byte(0x00, HEATER_VALUE).byte(0x02, HEATER_RANGE << 4).byte(0x04, SWITCHING_ERROR << 4)
}

/// Converts a raw value to a resistance, in ohms.
fn resistance(raw: u32, range: u8, switching_error: f64) -> f64 {
    let [span_off, end_off] = [SPANS_OFF, ENDS_OFF].map(|all| all[usize::from(range & 0xF)]);
    let span = (1340.0 + 5.0 * switching_error) * (1.0 + span_off / 100.0);
    let middle = 8_000_000.0 / f64::from(1_u32 << range) / (1.0 + end_off / 100.0);
    middle / (1.0 + (f64::from(raw) - 512.0) / span)
}

/// The register value that heats the plate to `target` degrees Celsius.
fn heater_code(target: f64, ambient: f64) -> f64 {
    let [g1, g2, g3] = HEATER.map(f64::from);
    let by_heat = 1.0 + target * (0.00235 + 0.0005 * g2 / 32_768.0);
    let ohms = (49.0 + g1 / 16.0) * by_heat + ambient * g3 / 1024.0;
    let scale = (1.0 + f64::from(HEATER_RANGE) / 4.0) * (1.0 + 0.002 * f64::from(HEATER_VALUE));
    3.4 * (ohms / scale - 25.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_formulas_match_a_reference_driver() {
        assert!((resistance(0, 0, 0.0) - 12_946_860.0).abs() < 1.0);
    }

    #[test]
    fn every_resistance_fits_a_range() {
        for step in 0..200 {
            let ohms = 300.0 * 1.05_f64.powi(step);
            let (range, raw) = raw(ohms);
            let measured = resistance(raw, range, f64::from(SWITCHING_ERROR));
            assert!((measured / ohms - 1.0).abs() < 0.002, "{ohms}: {measured} in range {range}");
        }
    }
}
