//! Buffers pending changes to history keys.

use crate::run::{self, Head, Item, Point, Run};
use crate::series::{HOUR_US, Level, MINUTE_US, Series};
use crate::store::{Stored, Write};
use crate::summary::summarise;
use althing_protocol::Result;
use std::collections::BTreeMap;

/// Maximum size of a history value. A typical one is 10,000 bytes.
pub(crate) const VALUE_BYTES_MAX: usize = 512 << 10;

/// Read access to stored keys.
pub(crate) trait Read {
    fn read(&self, key: &str) -> Result<Option<Stored>>;
}

/// The keys that change, with their new values.
pub(crate) struct Draft<R> {
    from: R,
    changed: BTreeMap<String, (u64, Vec<u8>)>,
}

impl<R: Read> Draft<R> {
    pub(crate) fn new(from: R) -> Self {
        Self { from, changed: BTreeMap::new() }
    }

    /// Adds measured values to a series, and recomputes their minutes and hours from everything measured in those
    /// hours. Adding the same values twice is therefore harmless.
    pub(crate) fn add(&mut self, series: &Series, points: Vec<Run<Point>>) -> Result<()> {
        let mut hours: BTreeMap<u64, Vec<Run<Point>>> = BTreeMap::new();
        for run in points {
            for point in run.items {
                run::push(hours.entry(point.time_us / HOUR_US).or_default(), &run.head, point);
            }
        }
        for (hour, points) in hours {
            let begin_us = hour * HOUR_US;
            let mut whole = Vec::new();
            self.edit(&Level::Raw.key(series, begin_us), |older| {
                whole = run::merge(older, points);
                whole.clone()
            })?;
            for (level, width_us) in [(Level::Minute, MINUTE_US), (Level::Hour, HOUR_US)] {
                let rows = summarise(&whole, width_us);
                let key = level.key(series, begin_us);
                self.edit(&key, |older| replace_hour(older, begin_us, rows))?;
            }
        }
        Ok(())
    }

    pub(crate) fn edit<T: Item>(
        &mut self,
        key: &str,
        change: impl FnOnce(Vec<Run<T>>) -> Vec<Run<T>>,
    ) -> Result<()> {
        let (modify, older) = match self.changed.remove(key) {
            Some(changed) => changed,
            None => match self.from.read(key)? {
                Some(Stored { value, modify, .. }) => (modify, value),
                None => (0, run::encode::<T>(&[])),
            },
        };
        let runs = run::decode(&older).unwrap_or_else(|_| {
            tracing::warn!(key, "history: damaged values are replaced");
            Vec::new()
        });
        let value = fitting(key, change(runs));
        self.changed.insert(key.to_owned(), (modify, value));
        Ok(())
    }

    /// Returns the pending writes, each conditional on the revision that it was derived from.
    pub(crate) fn writes(self) -> Vec<Write> {
        let write = |(key, (modify, value))| Write { key, value: Some(value), after: Some(modify) };
        self.changed.into_iter().map(write).collect()
    }
}

/// Replaces this hour's rows with `rows`.
pub(crate) fn replace_hour<T: Item>(
    older: Vec<Run<T>>,
    begin_us: u64,
    rows: Vec<Run<T>>,
) -> Vec<Run<T>> {
    let items = |runs: Vec<Run<T>>| {
        runs.into_iter()
            .flat_map(|run| run.items.into_iter().map(move |item| (run.head.clone(), item)))
    };
    let is_other = |(_, item): &(Head, T)| item.time_us() / HOUR_US != begin_us / HOUR_US;
    let mut all: Vec<_> = items(older).filter(is_other).chain(items(rows)).collect();
    // Use a stable sort, so that rows with the same time but different units keep their order.
    all.sort_by_key(|(_, item)| item.time_us());
    let mut runs = Vec::new();
    for (head, item) in all {
        run::push(&mut runs, &head, item);
    }
    runs
}

/// Encodes the value of `key`. Drops the oldest values if it is too long, as when a plugin keeps changing its unit.
fn fitting<T: Item>(key: &str, mut runs: Vec<Run<T>>) -> Vec<u8> {
    loop {
        let value = run::encode(&runs);
        if value.len() <= VALUE_BYTES_MAX {
            return value;
        }
        tracing::warn!(key, "history: too many values; the older half of them is dropped");
        match &mut runs[..] {
            [only] => drop(only.items.drain(..only.items.len().div_ceil(2))),
            _ => drop(runs.drain(..runs.len() / 2)),
        }
        runs.retain(|run| !run.items.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::RefCell;
    use std::rc::Rc;

    #[derive(Clone, Default)]
    struct Keys(Rc<RefCell<BTreeMap<String, Vec<u8>>>>);

    impl Read for Keys {
        fn read(&self, key: &str) -> Result<Option<Stored>> {
            let value = self.0.borrow().get(key).cloned();
            Ok(value.map(|value| Stored { value, modify: 7, create: 7 }))
        }
    }

    impl Keys {
        fn add(&self, points: Vec<Run<Point>>) {
            let mut draft = Draft::new(self.clone());
            draft.add(&series(), points).unwrap();
            for write in draft.writes() {
                let is_new = !self.0.borrow().contains_key(&write.key);
                assert_eq!(write.after, Some(if is_new { 0 } else { 7 }), "{}", write.key);
                self.0.borrow_mut().insert(write.key, write.value.unwrap());
            }
        }
    }

    fn series() -> Series {
        "kitchen/bme680/temperature".parse().unwrap()
    }

    fn points(seconds: std::ops::Range<u64>, unit: &str) -> Vec<Run<Point>> {
        let head = Head { unit: unit.into(), interval_us: 5_000_000, simulated: false };
        let point = |second: u64| Point {
            time_us: (1_790_002_800 + second) * 1_000_000,
            value: (second % 700) as f64 / 10.0,
        };
        vec![Run { head, items: seconds.step_by(5).map(point).collect() }]
    }

    #[test]
    fn adding_in_parts_or_twice_equals_adding_once() {
        let whole = Keys::default();
        let parts = Keys::default();
        whole.add(points(0..7_200, "°C"));
        for seconds in [0..1_000, 1_000..7_200, 500..4_000, 0..7_200] {
            parts.add(points(seconds, "°C"));
        }
        assert_eq!(*whole.0.borrow(), *parts.0.borrow());
        let keys: Vec<_> = whole.0.borrow().keys().cloned().collect();
        let prefix = "/readings-history/kitchen/bme680/temperature";
        let expected = ["hour/1788480000", "minute/1789948800", "raw/1790002800", "raw/1790006400"];
        assert_eq!(keys, expected.map(|key| format!("{prefix}/{key}")));
    }

    #[test]
    fn stored_size_is_bounded_when_the_unit_keeps_changing() {
        let keys = Keys::default();
        let runs = (0..36_000).flat_map(|n| {
            let mut run = points(0..1, &format!("u{n}"));
            run[0].items[0].time_us += n * 100_000;
            run
        });
        keys.add(runs.collect());
        assert!(keys.0.borrow().values().all(|value| value.len() <= VALUE_BYTES_MAX));
    }

    #[test]
    fn damaged_values_are_replaced() {
        let keys = Keys::default();
        let key = Level::Raw.key(&series(), 1_790_002_800_000_000);
        keys.0.borrow_mut().insert(key.clone(), b"nonsense".to_vec());
        keys.add(points(0..100, "°C"));
        assert_eq!(run::decode::<Point>(&keys.0.borrow()[&key]).unwrap(), points(0..100, "°C"));
    }
}
