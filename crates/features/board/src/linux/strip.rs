//! Encodes colours as SPI frames for an LED strip.

use super::spi::Clock;
use super::wiring::LedChip;
use crate::Colour;

/// Maximum strip length, since LED indices are one byte. A full frame fits spidev's default 4 KiB buffer.
pub const LEDS_MAX: usize = 256;

/// SPI clock for four SPI bits per WS2812 bit. Controllers round it down, and timing stays valid down to 3.16 MHz.
const WS2812_HZ: u32 = 3_300_000;
/// Bit patterns end low, so gaps between SPI bytes cannot stretch a pulse.
const ZERO: u8 = 0b1000;
const ONE: u8 = 0b1110;
/// A low line for 300 µs ends a frame. Newer LEDs need 280 µs, older ones 50 µs.
const RESET_BYTES: usize = (300 * WS2812_HZ as usize).div_ceil(8 * 1_000_000);

const APA102_HZ: u32 = 1_000_000;
/// The header byte of a colour, at full brightness.
const APA102_MARK: u8 = 0xFF;

pub(super) fn frame(chip: LedChip, colours: &[Colour]) -> (Clock, Vec<u8>) {
    match chip {
        LedChip::Ws2812 => (Clock { hz: WS2812_HZ, mode: 0 }, ws2812(colours)),
        LedChip::Apa102 => (Clock { hz: APA102_HZ, mode: 0 }, apa102(colours)),
    }
}

/// Encodes a WS2812 frame. It also starts with a reset, since some controllers idle high.
fn ws2812(colours: &[Colour]) -> Vec<u8> {
    let pattern = |byte: u8, bit: u8| if byte >> bit & 1 == 1 { ONE } else { ZERO };
    let bytes = colours.iter().flat_map(|colour| [colour.green, colour.red, colour.blue]);
    let patterns = bytes
        .flat_map(|byte| [7, 5, 3, 1].map(|bit| pattern(byte, bit) << 4 | pattern(byte, bit - 1)));
    [0; RESET_BYTES].into_iter().chain(patterns).chain([0; RESET_BYTES]).collect()
}

/// Each LED forwards the data half a clock late, so the frame ends with extra clocks. The related SK9822 needs 32 more.
fn apa102(colours: &[Colour]) -> Vec<u8> {
    let mut frame = vec![0; 4];
    frame.extend(colours.iter().flat_map(|led| [APA102_MARK, led.blue, led.green, led.red]));
    frame.resize(frame.len() + 4 + colours.len().div_ceil(16), 0);
    frame
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Board, Simulated};

    /// Returns colours that cover every value of each channel.
    fn colours() -> Vec<Colour> {
        let colour = |n: u8| Colour { red: n, green: !n, blue: n.wrapping_mul(37) };
        (0..=u8::MAX).map(colour).collect()
    }

    /// Decodes the signal like a WS2812B, and checks each pulse against the data sheet's limits.
    fn decode(frame: &[u8], hz: f64) -> Vec<Colour> {
        let levels: Vec<u8> =
            frame.iter().flat_map(|byte| (0..8).rev().map(move |bit| byte >> bit & 1)).collect();
        let runs = levels.chunk_by(|a, b| a == b).map(|run| run.len() as f64 * 1e9 / hz);
        let ns: Vec<f64> = runs.collect();
        assert_eq!((levels[0], ns.len() % 2), (0, 1), "the line begins and ends low");
        assert!(ns[0] > 280_000.0 && ns[ns.len() - 1] > 280_000.0, "the resets");
        let bit = |pulse: &[f64]| {
            let is_one = pulse[0] > 600.0;
            let (high, low) = if is_one { (800.0, 450.0) } else { (400.0, 850.0) };
            assert!((pulse[0] - high).abs() <= 150.0, "high for {} ns at {hz} Hz", pulse[0]);
            let is_last = std::ptr::eq(&pulse[1], &ns[ns.len() - 1]);
            assert!(is_last || (pulse[1] - low).abs() <= 150.0, "low for {} ns", pulse[1]);
            u8::from(is_one)
        };
        let bits: Vec<u8> = ns[1..].chunks(2).map(bit).collect();
        let byte = |bits: &[u8]| bits.iter().fold(0, |sum, bit| sum << 1 | bit);
        let bytes: Vec<u8> = bits.chunks(8).map(byte).collect();
        bytes.chunks(3).map(|led| Colour { green: led[0], red: led[1], blue: led[2] }).collect()
    }

    #[test]
    fn ws2812_timing_is_valid_at_all_raspberry_pi_clocks() {
        let (clock, frame) = frame(LedChip::Ws2812, &colours());
        assert_eq!(colours().len(), LEDS_MAX);
        assert!(frame.len() <= 4096);
        assert_eq!(decode(&frame, clock.hz.into()), colours());
        // The controller divides its source by an even number.
        for source_hz in [200e6, 250e6, 400e6, 500e6] {
            let divisor = (source_hz / f64::from(clock.hz) / 2.0).ceil() * 2.0;
            assert_eq!(decode(&frame, source_hz / divisor), colours());
        }
    }

    #[test]
    fn simulated_apa102_decodes_the_frame() {
        let model = Simulated::default();
        let colours = &colours()[100..108];
        model.spi(&frame(LedChip::Apa102, colours).1).unwrap();
        assert_eq!(model.strip(), colours);
    }
}
