//! A strip of APA102 LEDs on the SPI bus.
//!
//! Each LED keeps the first colour it receives and forwards the rest half a clock later. The last colours arrive only
//! if the host keeps clocking, so drivers send extra bytes. One byte is enough for up to sixteen LEDs.

use crate::Colour;

pub(super) const STRIP_LEN: usize = 8;

/// This many zeros start a new frame.
const START_LEN: usize = 4;
const COLOUR_MARK: u8 = 0b1110_0000;

#[derive(Default)]
pub(super) struct Strip {
    pub(super) colours: [Colour; STRIP_LEN],
    /// Consecutive zeros received outside a colour.
    zeros: usize,
    /// Index of the next LED, or `None` before a start frame.
    next: Option<usize>,
    /// The partially received LED frame.
    frame: Vec<u8>,
    /// A received colour that needs more clock pulses to latch.
    arriving: Option<(usize, Colour)>,
}

impl Strip {
    pub(super) fn take(&mut self, data: &[u8]) {
        for byte in data {
            self.clock(*byte);
        }
    }

    fn clock(&mut self, byte: u8) {
        if let Some((index, colour)) = self.arriving.take()
            && let Some(led) = self.colours.get_mut(index)
        {
            *led = colour;
        }
        match self.next {
            Some(index) if !self.frame.is_empty() || byte >= COLOUR_MARK => {
                self.zeros = 0;
                self.frame.push(byte);
                if let [mark, blue, green, red] = self.frame[..] {
                    let dim = |value: u8| (u16::from(value) * u16::from(mark & 0x1F) / 0x1F) as u8;
                    let colour = Colour { red: dim(red), green: dim(green), blue: dim(blue) };
                    self.arriving = Some((index, colour));
                    self.next = Some(index + 1);
                    self.frame.clear();
                }
            }
            _ => {
                self.zeros = if byte == 0 { self.zeros + 1 } else { 0 };
                self.next = (self.zeros >= START_LEN).then_some(0);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RED: Colour = Colour { red: 255, green: 0, blue: 0 };
    const DIM_BLUE: Colour = Colour { red: 0, green: 0, blue: 98 };

    fn shown(data: &[u8]) -> Vec<Colour> {
        let mut strip = Strip::default();
        strip.take(data);
        strip.colours.into_iter().take_while(|colour| *colour != Colour::default()).collect()
    }

    #[test]
    fn colours_need_a_start_frame_and_trailing_clocks() {
        let mut data = vec![0, 0, 0, 0, 0xFF, 0, 0, 255, 0xE0 | 12, 255, 0, 0];
        assert_eq!(shown(&data), [RED]);
        data.push(0);
        assert_eq!(shown(&data), [RED, DIM_BLUE]);
        assert_eq!(
            shown(&[&[0, 0], &data[..]].concat()),
            [RED, DIM_BLUE],
            "more zeros change nothing"
        );
    }

    #[test]
    fn colours_without_a_start_frame_or_header_are_ignored() {
        assert_eq!(shown(&[0, 0, 0, 0xFF, 0, 0, 255, 0]), []);
        assert_eq!(shown(&[0, 0, 0, 0, 0x1F, 0, 0, 255, 0]), []);
    }

    #[test]
    fn excess_colours_are_dropped() {
        let data = [&[0; 4][..], &[0xFF, 0, 0, 255].repeat(STRIP_LEN + 3), &[0; 4]].concat();
        let mut strip = Strip::default();
        strip.take(&data);
        assert_eq!(strip.colours, [RED; STRIP_LEN]);
        strip.take(&[0xFF, 255, 0, 0, 0]);
        assert_eq!(strip.colours[0], Colour { red: 0, green: 0, blue: 255 }, "a new start");
    }
}
