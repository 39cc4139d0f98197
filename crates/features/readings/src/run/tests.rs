//! Seeded property tests of the history encoding.

use super::*;

/// A deterministic pseudo-random generator.
pub(crate) struct Dice(pub(crate) u64);

impl Dice {
    pub(crate) fn roll(&mut self, sides: u64) -> u64 {
        // SplitMix64.
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ mixed >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        (mixed ^ mixed >> 31) % sides
    }

    fn value(&mut self, kind: u64) -> f64 {
        match kind {
            0 => (self.roll(6_000) as f64 - 2_000.0) / 100.0,
            1 => f64::from(self.roll(1 << 40) as f32 / 7.0),
            2 => self.roll(1 << 60) as f64 / 3.0e9,
            3 => [0.0, f64::MIN_POSITIVE, f64::MAX, f64::MIN, 5e-324, 1e300][self.roll(6) as usize],
            _ => self.roll(2) as f64,
        }
    }

    fn points(&mut self) -> Vec<Run<Point>> {
        let mut time_us = self.roll(1 << 51);
        let mut runs = Vec::new();
        for _ in 0..self.roll(4) {
            let head = Head {
                unit: ["°C", "", "hPa", "%"][self.roll(4) as usize].into(),
                interval_us: 1 + self.roll(10_000_000),
                simulated: self.roll(2) == 0,
            };
            let kind = self.roll(5);
            let mut items = Vec::new();
            for _ in 0..=self.roll(50) {
                time_us += 1 + self.roll(2 * head.interval_us);
                items.push(Point { time_us, value: self.value(kind) });
            }
            runs.push(Run { head, items });
        }
        runs
    }
}

#[test]
fn encoding_round_trips_exactly() {
    let mut dice = Dice(1);
    for _ in 0..2_000 {
        let points = dice.points();
        assert_eq!(decode(&encode(&points)).unwrap(), points);
        let row = |Point { time_us, value }: &Point| Row {
            time_us: *time_us,
            mean: *value,
            min: value / 2.0,
            max: value * 0.75,
            count: time_us % 900 + 1,
        };
        let rows = points.iter().map(|run| Run {
            head: run.head.clone(),
            items: run.items.iter().map(row).collect::<Vec<_>>(),
        });
        let rows: Vec<_> = rows.collect();
        assert_eq!(decode(&encode(&rows)).unwrap(), rows);
    }
}

#[test]
fn corrupt_input_does_not_panic_or_overallocate() {
    let mut dice = Dice(2);
    for _ in 0..20_000 {
        let mut bytes = encode(&dice.points());
        for _ in 0..=dice.roll(4) {
            let at = dice.roll(bytes.len() as u64) as usize;
            match dice.roll(3) {
                0 => bytes[at] = dice.roll(256) as u8,
                1 => bytes[at] ^= 1 << dice.roll(8),
                _ => bytes.truncate(at.max(1)),
            }
        }
        let length = bytes.len();
        let items = |runs: Vec<Run<Point>>| runs.iter().map(|run| run.items.len()).sum::<usize>();
        assert!(decode(&bytes).map_or(0, items) <= length);
        let _ = decode::<Row>(&bytes);
    }
    let mut huge = vec![VERSION, 0, 0, 0];
    varint::put(&mut huge, u64::MAX);
    assert_eq!(decode::<Point>(&huge), Err(Damaged));
    assert_eq!(decode::<Point>(&[]), Err(Damaged));
}

#[test]
fn a_typical_hour_encodes_compactly() {
    let head = Head { unit: "°C".into(), interval_us: 5_000_000, simulated: false };
    let mut dice = Dice(3);
    let mut value = 2_143.0;
    let items = (0..720_u64).map(|n| {
        value += dice.roll(5) as f64 - 2.0;
        let time_us = 1_790_000_000_000_000 + n * 5_000_000 + dice.roll(3_000);
        Point { time_us, value: value / 100.0 }
    });
    let run = Run { head, items: items.collect() };
    let bytes = encode(&[run]).len();
    assert!(bytes < 720 * 3 + 50, "{bytes} bytes");
}

#[test]
fn merge_is_idempotent_and_keeps_units_separate() {
    let mut dice = Dice(4);
    for _ in 0..500 {
        let one = dice.points();
        let two = dice.points();
        let merged = merge(one.clone(), two.clone());
        assert_eq!(merge(merged.clone(), two), merged);
        assert_eq!(merge(one, merged.clone()), merged);
        assert!(merged.windows(2).all(|pair| pair[0].head != pair[1].head));
        let times: Vec<_> = merged.iter().flat_map(|run| &run.items).map(|p| p.time_us).collect();
        assert!(times.is_sorted_by(|a, b| a < b));
    }
}
