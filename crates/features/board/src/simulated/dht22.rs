//! The DHT22: temperature and humidity, sent as pulses on a pin.
//!
//! The host holds the line low for a millisecond. The sensor answers low and high for 80 µs each,
//! then sends forty bits: 50 µs low, then high for 26 µs or, for a one, 70 µs.

use std::time::Duration;

use super::climate::Air;
use crate::Edge;

/// A shorter start pulse does not wake the sensor.
const CALL_US_MIN: u32 = 1000;
/// The pull-up needs a moment to raise the line.
const RISE_US: u32 = 2;
/// The delay before the sensor responds.
const WAIT_US: u32 = 30;
const ANSWER_US: u32 = 80;
const GAP_US: u32 = 50;
const ZERO_US: u32 = 26;
const ONE_US: u32 = 70;
/// More frequent reads return the previous values.
const PAUSE: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Dht22 {
    /// The time and the data of the last measurement.
    last: Option<(Duration, [u8; 5])>,
}

impl Dht22 {
    /// Returns the edges after the host releases the line.
    pub(super) fn answer(&mut self, low_us: u32, now: Duration, air: &Air, wrong: u8) -> Vec<Edge> {
        if low_us < CALL_US_MIN {
            return release(low_us);
        }
        let old = self.last.filter(|(at, _)| now < *at + PAUSE);
        let (at, [data @ .., checksum]) = old.unwrap_or_else(|| (now, message(air)));
        self.last = Some((at, [data[0], data[1], data[2], data[3], checksum]));

        let bytes = data.into_iter().chain([checksum ^ wrong]);
        let bits = bytes.flat_map(|byte| (0..8).rev().map(move |place| byte >> place & 1 == 1));
        let pulses = bits.flat_map(|one| [GAP_US, if one { ONE_US } else { ZERO_US }]);
        let times = [WAIT_US, ANSWER_US, ANSWER_US].into_iter().chain(pulses).chain([GAP_US]);

        let mut edges = release(low_us);
        let mut high = true;
        let mut at_us = 0;
        for time in times {
            high = !high;
            at_us += time;
            edges.push(Edge { high, at_us });
        }
        edges
    }
}

/// Returns the rising edge caused by the pull-up when the line is released.
pub(super) fn release(low_us: u32) -> Vec<Edge> {
    if low_us == 0 { Vec::new() } else { vec![Edge { high: true, at_us: RISE_US }] }
}

/// Encodes humidity and temperature in tenths, plus a checksum. The temperature's top bit is its sign.
fn message(air: &Air) -> [u8; 5] {
    let humidity = (air.humidity.clamp(0.0, 100.0) * 10.0).round() as u16;
    let tenths = (air.temperature.clamp(-40.0, 80.0) * 10.0).round() as i16;
    let sign = if tenths < 0 { 0x8000 } else { 0 };
    let [a, b] = humidity.to_be_bytes();
    let [c, d] = (tenths.unsigned_abs() | sign).to_be_bytes();
    [a, b, c, d, a.wrapping_add(b).wrapping_add(c).wrapping_add(d)]
}

#[cfg(test)]
mod tests {
    use super::*;

    fn air(temperature: f64, humidity: f64) -> Air {
        Air { temperature, humidity, pressure: 0.0, gas: 0.0 }
    }

    /// Decodes pulse widths, as a driver would.
    fn read(edges: &[Edge]) -> Vec<u8> {
        let pulses = edges.windows(2).filter(|pair| pair[0].high && !pair[1].high);
        let lengths: Vec<u32> = pulses.map(|pair| pair[1].at_us - pair[0].at_us).collect();
        let bits = &lengths[lengths.len() - 40..];
        let byte = |bits: &[u32]| bits.iter().fold(0, |sum, us| sum << 1 | u8::from(*us > 48));
        bits.chunks(8).map(byte).collect()
    }

    #[test]
    fn encodes_two_reference_messages() {
        assert_eq!(message(&air(35.1, 65.2)), [0x02, 0x8C, 0x01, 0x5F, 0xEE]);
        assert_eq!(message(&air(-10.1, 0.0))[2..4], [0x80, 0x65]);
    }

    #[test]
    fn the_pulses_carry_the_message() {
        let edges = Dht22::default().answer(1000, Duration::ZERO, &air(35.1, 65.2), 0);
        assert_eq!(read(&edges), [0x02, 0x8C, 0x01, 0x5F, 0xEE]);
        assert!(edges.is_sorted_by(|a, b| a.at_us < b.at_us && a.high != b.high));
        assert!(edges.last().unwrap().high, "the line is free again");
    }

    #[test]
    fn a_short_start_pulse_is_ignored_and_an_early_read_repeats_the_last_values() {
        let mut sensor = Dht22::default();
        let at = Duration::from_millis;
        assert_eq!(sensor.answer(999, at(0), &air(20.0, 50.0), 0), release(999));
        let first = sensor.answer(1000, at(0), &air(20.0, 50.0), 0);
        assert_eq!(sensor.answer(1000, at(1999), &air(30.0, 50.0), 0), first);
        assert_ne!(sensor.answer(1000, at(2000), &air(30.0, 50.0), 0), first);
    }
}
