//! Encoding of history values, which hold one series' items in chronological order.
//!
//! A key holds *runs*. All items of a run share a unit and an interval, so a change of unit starts a new run, and no
//! reader can mix the two.
//!
//! ```text
//! value  version (1 byte, now 1) ‖ run ‖ run ‖ ...
//! run    unit (length, UTF-8) ‖ interval in microseconds ‖ 1 if simulated, else 0 ‖ number of items ‖ columns
//! ```
//!
//! Numbers are varints. `column.rs` defines the columns. A point has a time and a value. A row summarises a minute or
//! an hour with its time, mean, minimum, maximum and point count.

use crate::column;
use crate::varint::{self, Damaged, Input};

const VERSION: u8 = 1;

/// Metadata shared by all items in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Head {
    pub(crate) unit: String,
    /// The time between measurements.
    pub(crate) interval_us: u64,
    pub(crate) simulated: bool,
}

/// A chronological sequence of items that share a [`Head`].
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Run<T> {
    pub(crate) head: Head,
    pub(crate) items: Vec<T>,
}

/// A measured value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Point {
    pub(crate) time_us: u64,
    pub(crate) value: f64,
}

/// The summary of a minute or an hour.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Row {
    /// The beginning of the minute or hour.
    pub(crate) time_us: u64,
    pub(crate) mean: f64,
    pub(crate) min: f64,
    pub(crate) max: f64,
    pub(crate) count: u64,
}

/// A timestamped item that can be stored in a run.
pub(crate) trait Item: Copy + Into<Row> {
    fn time_us(&self) -> u64;
    /// Writes the columns of `items`.
    fn write(items: &[Self], head: &Head, out: &mut Vec<u8>);
    /// Reads the columns of `count` items.
    fn read(input: &mut Input<'_>, head: &Head, count: usize) -> Result<Vec<Self>, Damaged>;
}

impl Item for Point {
    fn time_us(&self) -> u64 {
        self.time_us
    }

    fn write(items: &[Self], head: &Head, out: &mut Vec<u8>) {
        column::put_times(out, head.interval_us, items.iter().map(|point| point.time_us));
        column::put_values(out, &items.iter().map(|point| point.value).collect::<Vec<_>>());
    }

    fn read(input: &mut Input<'_>, head: &Head, count: usize) -> Result<Vec<Self>, Damaged> {
        let times = column::times(input, head.interval_us, count)?;
        let values = column::values(input, count)?;
        Ok(times.into_iter().zip(values).map(|(time_us, value)| Self { time_us, value }).collect())
    }
}

impl Item for Row {
    fn time_us(&self) -> u64 {
        self.time_us
    }

    fn write(items: &[Self], _: &Head, out: &mut Vec<u8>) {
        column::put_times(out, 0, items.iter().map(|row| row.time_us));
        for field in [|row: &Self| row.mean, |row: &Self| row.min, |row: &Self| row.max] {
            column::put_values(out, &items.iter().map(field).collect::<Vec<_>>());
        }
        items.iter().for_each(|row| varint::put(out, row.count));
    }

    fn read(input: &mut Input<'_>, _: &Head, count: usize) -> Result<Vec<Self>, Damaged> {
        let times = column::times(input, 0, count)?;
        let means = column::values(input, count)?;
        let mins = column::values(input, count)?;
        let maxs = column::values(input, count)?;
        let fields = times.into_iter().zip(means).zip(mins).zip(maxs);
        let row = |(((time_us, mean), min), max)| {
            Ok(Self { time_us, mean, min, max, count: input.number()?.max(1) })
        };
        fields.map(row).collect()
    }
}

/// Encodes `runs` as a history value.
pub(crate) fn encode<T: Item>(runs: &[Run<T>]) -> Vec<u8> {
    let mut out = vec![VERSION];
    runs.iter().for_each(|run| put(&mut out, run));
    out
}

/// Appends a run.
pub(crate) fn put<T: Item>(out: &mut Vec<u8>, Run { head, items }: &Run<T>) {
    varint::put_bytes(out, head.unit.as_bytes());
    varint::put(out, head.interval_us);
    out.push(u8::from(head.simulated));
    varint::put(out, items.len() as u64);
    T::write(items, head, out);
}

/// Decodes a history value into runs.
pub(crate) fn decode<T: Item>(value: &[u8]) -> Result<Vec<Run<T>>, Damaged> {
    let mut input = Input(value);
    if input.byte()? != VERSION {
        return Err(Damaged);
    }
    let mut runs = Vec::new();
    while !input.is_empty() {
        runs.push(read(&mut input)?);
    }
    Ok(runs)
}

/// Reads the next run, which has at least one item.
pub(crate) fn read<T: Item>(input: &mut Input<'_>) -> Result<Run<T>, Damaged> {
    let unit = input.text()?.to_owned();
    let interval_us = input.number()?;
    let simulated = input.byte()? != 0;
    let head = Head { unit, interval_us, simulated };
    let count = input.count()?;
    if count == 0 {
        return Err(Damaged);
    }
    let items = T::read(input, &head, count)?;
    Ok(Run { head, items })
}

/// Appends `item` to `runs`, starting a new run if `head` differs from the last.
pub(crate) fn push<T>(runs: &mut Vec<Run<T>>, head: &Head, item: T) {
    match runs.last_mut() {
        Some(run) if run.head == *head => run.items.push(item),
        _ => runs.push(Run { head: head.clone(), items: vec![item] }),
    }
}

/// Merges two sets of points chronologically. `newer` wins on equal timestamps, which deduplicates repeated writes.
pub(crate) fn merge(older: Vec<Run<Point>>, newer: Vec<Run<Point>>) -> Vec<Run<Point>> {
    let runs = newer.iter().chain(&older);
    let mut points: Vec<_> =
        runs.flat_map(|run| run.items.iter().map(move |it| (run, *it))).collect();
    points.sort_by_key(|(_, point)| point.time_us);
    points.dedup_by_key(|(_, point)| point.time_us);
    let mut merged = Vec::new();
    for (run, point) in points {
        push(&mut merged, &run.head, point);
    }
    merged
}

#[cfg(test)]
mod tests;
