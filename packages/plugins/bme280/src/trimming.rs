//! A chip's factory calibration, and the data sheet's integer compensation formulas.
//!
//! The integers are wider than in the data sheet, so that corrupt trimming values from a noisy bus cannot overflow.

/// Calibration coefficients. Index 0 of each array is the data sheet's T1, P1 or H1.
pub(crate) struct Trimming {
    t: [i128; 3],
    p: [i128; 9],
    h: [i128; 6],
}

impl Trimming {
    /// Parses the registers starting at 0x88 and at 0xE1.
    pub(crate) fn read(low: &[u8; 26], high: &[u8; 7]) -> Self {
        let word = |at: usize| i128::from(i16::from_le_bytes([low[2 * at], low[2 * at + 1]]));
        let unsigned = |at: usize| word(at) & 0xFFFF;
        // H4 and H5 have twelve bits each, and share a register.
        let twelve = |upper: u8, lower: u8| i128::from(upper as i8) << 4 | i128::from(lower & 0xF);
        Self {
            t: [unsigned(0), word(1), word(2)],
            p: [
                unsigned(3),
                word(4),
                word(5),
                word(6),
                word(7),
                word(8),
                word(9),
                word(10),
                word(11),
            ],
            h: [
                low[25].into(),
                i16::from_le_bytes([high[0], high[1]]).into(),
                high[2].into(),
                twelve(high[3], high[4]),
                twelve(high[5], high[4] >> 4),
                (high[6] as i8).into(),
            ],
        }
    }

    /// The temperature in 1/5120 °C, which the other values depend on.
    pub(crate) fn warmth(&self, raw: i32) -> i128 {
        let (raw, [t1, t2, t3]) = (i128::from(raw), self.t);
        let distance = (raw >> 4) - t1;
        let straight = (((raw >> 3) - 2 * t1) * t2) >> 11;
        straight + ((((distance * distance) >> 12) * t3) >> 14)
    }

    /// Computes the pressure in whole pascals, or `None` if the chip is uncalibrated.
    pub(crate) fn pascals(&self, raw: i32, warmth: i128) -> Option<f64> {
        let [p1, p2, p3, p4, p5, p6, p7, p8, p9] = self.p;
        let warmth = warmth - 128_000;
        let square = warmth * warmth;
        let zero = square * p6 + ((warmth * p5) << 17) + (p4 << 35);
        let slope = ((square * p3) >> 8) + ((warmth * p2) << 12) + (1 << 47);
        let rough = ((1_048_576 - i128::from(raw)) << 31) - zero;
        let rough = (rough * 3125).checked_div((slope * p1) >> 33)?;
        let bend = (p9 * (rough >> 13) * (rough >> 13)) >> 25;
        let fine = ((rough + bend + ((p8 * rough) >> 19)) >> 8) + (p7 << 4);
        Some(((fine + 128) >> 8) as f64)
    }

    /// Computes the relative humidity with a resolution of 0.01 %.
    pub(crate) fn percent(&self, raw: i32, warmth: i128) -> f64 {
        const MAX: i128 = 100 << 22;
        let [h1, h2, h3, h4, h5, h6] = self.h;
        let warmth = warmth - 76_800;
        let above_zero = (i128::from(raw) << 14) - (h4 << 20) - h5 * warmth;
        let by_warmth = ((warmth * h6) >> 10) * (((warmth * h3) >> 11) + (1 << 15));
        let slope = (((by_warmth >> 10) + (1 << 21)) * h2 + (1 << 13)) >> 14;
        let straight = ((above_zero + (1 << 14)) >> 15) * slope;
        let bend = (((straight >> 15) * (straight >> 15)) >> 7) * h1;
        let fine = (straight - (bend >> 4)).clamp(0, MAX);
        hundredths((fine * 100) >> 22)
    }
}

/// Computes the temperature with a resolution of 0.01 °C.
pub(crate) fn celsius(warmth: i128) -> f64 {
    hundredths((warmth * 5 + 128) >> 8)
}

fn hundredths(count: i128) -> f64 {
    count as f64 / 100.0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_for_a_known_chip_match_another_driver() {
        let trimming = Trimming {
            t: [28_009, 25_654, 50],
            p: [39_145, -10_750, 3024, 5667, -120, -7, 15_500, -14_600, 6000],
            h: [75, 376, 0, 286, 50, 30],
        };
        let warmth = trimming.warmth(529_191);
        assert_eq!(celsius(warmth), 24.79);
        let pascals = trimming.pascals(326_816, warmth).unwrap_or_default();
        assert!((pascals - 100_661.5).abs() < 1.0, "{pascals}");
        let humidity = trimming.percent(30_281, warmth);
        assert!((humidity - 68.67).abs() < 0.02, "{humidity}");
    }

    #[test]
    fn trimming_values_are_parsed_with_the_correct_sign() {
        let mut low = [0; 26];
        low[..4].copy_from_slice(&[0xFF, 0xFF, 0xFE, 0xFF]);
        low[25] = 0xFF;
        let trimming = Trimming::read(&low, &[0xFE, 0xFF, 0xFF, 0xFF, 0x2E, 0x80, 0xFD]);
        assert_eq!(trimming.t[..2], [65_535, -2]);
        assert_eq!(trimming.h, [255, -2, 255, -2, -2046, -3]);
    }

    #[test]
    fn compensation_never_overflows() {
        for byte in [0, 0x7F, 0x80, 0xFF] {
            let trimming = Trimming::read(&[byte; 26], &[byte; 7]);
            for raw in [0, 1, 0xF_FFFF] {
                let warmth = trimming.warmth(raw);
                let pascals = trimming.pascals(raw, warmth);
                assert_eq!(pascals.is_none(), byte == 0);
                assert!((0.0..=100.0).contains(&trimming.percent(raw & 0xFFFF, warmth)));
            }
        }
    }
}
