//! Wire format and validation for parcels: batches of one node's keys sent to a hub.
//!
//! ```text
//! parcel  version (1 byte, now 1) ‖ item ‖ item ‖ ...
//! item    kind (1 byte) ‖ name (length, text) ‖ the value of the key (length, bytes)
//! ```
//!
//! Items carry no node name, so a sender cannot write under another name. Parcels are uncompressed and each point takes
//! at least two bytes, so the size limit also bounds memory use.

use crate::cycle;
use crate::draft::VALUE_BYTES_MAX;
use crate::measurement::Measurement;
use crate::newest::Newest;
use crate::run::{self, Point, Run};
use crate::series::{HOUR_US, MINUTE_US, shown};
use crate::varint::{Damaged, Input, put_bytes};
use althing_protocol::{Error, Result};
use std::collections::{BTreeMap, BTreeSet};

/// Maximum parcel size. A day of 30 series takes two or three parcels.
pub const PARCEL_BYTES_MAX: usize = 1 << 20;
/// Maximum items per parcel. Each item changes at most three keys.
pub(super) const ITEMS_MAX: usize = 4_096;
/// How far in the future a timestamp may be. Twice the allowed clock skew between machines.
pub(super) const AHEAD_US_MAX: u64 = 2 * MINUTE_US;
/// How much older than its cycle a point may be.
const BEFORE_CYCLE_US_MAX: u64 = 2 * HOUR_US;
pub(super) const VERSION: u8 = 1;

/// The kind of key that an item stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// The newest reading of the series `PLUGIN/NAME`.
    Newest = 1,
    /// A cycle. The item's name is the cycle number.
    Cycle = 2,
    /// One hour of points for the series `PLUGIN/NAME`.
    Hour = 3,
}

/// Appends an item.
pub(super) fn put(out: &mut Vec<u8>, kind: Kind, name: &str, value: &[u8]) {
    out.push(kind as u8);
    put_bytes(out, name.as_bytes());
    put_bytes(out, value);
}

/// Validated readings and history of one node. Names are `PLUGIN/NAME`.
#[derive(Debug, Default)]
pub struct ReadingBatch {
    pub(super) newest: BTreeMap<String, Newest>,
    pub(super) cycles: BTreeMap<u64, Vec<u8>>,
    pub(super) hours: Vec<(String, Vec<Run<Point>>)>,
    /// The series that have points in cycles or hours.
    pub(super) measured: BTreeSet<String>,
    /// The latest acceptable timestamp.
    pub(super) latest_us: u64,
}

impl ReadingBatch {
    /// Decodes and validates a batch packed by an [`Outbox`](super::Outbox).
    ///
    /// # Errors
    /// Returns `invalid` for the first item that is malformed or too far after `now_us`.
    pub fn decode(bytes: &[u8], now_us: u64) -> Result<Self> {
        let damaged = |Damaged| {
            Error::invalid("readings: are damaged, or of a newer version; upgrade the hub")
        };
        let mut input = Input(bytes);
        if bytes.len() > PARCEL_BYTES_MAX || input.byte() != Ok(VERSION) {
            return Err(damaged(Damaged));
        }
        let mut parcel = Self { latest_us: now_us.saturating_add(AHEAD_US_MAX), ..Self::default() };
        for _ in 0..=ITEMS_MAX {
            if input.is_empty() {
                return Ok(parcel);
            }
            let (kind, name, value) = item(&mut input).map_err(damaged)?;
            parcel.add(kind, name, value)?;
        }
        Err(Error::invalid(format!("readings: more than {ITEMS_MAX} keys; send fewer")))
    }

    pub(super) fn add(&mut self, kind: Kind, name: &str, value: &[u8]) -> Result<()> {
        let damaged = |Damaged| Error::invalid(format!("readings of {}: are damaged", shown(name)));
        if value.len() > VALUE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "readings of {}: one key has more than {VALUE_BYTES_MAX} bytes",
                shown(name)
            )));
        }
        match kind {
            Kind::Newest => {
                let (plugin, within) = split(name);
                let newest = Newest::parse(value).ok_or(Damaged).map_err(damaged)?;
                let measured = newest.measurement(plugin, within);
                check(&measured, self.latest_us)?;
                self.newest.insert(name.to_owned(), Newest::from(&measured));
            }
            Kind::Cycle => {
                let number: u64 = name.parse().map_err(|_| damaged(Damaged))?;
                let earliest_us = number.saturating_sub(BEFORE_CYCLE_US_MAX);
                let mut checked = check_time(name, number, self.latest_us);
                let read = cycle::decode(value, None, |name, run| {
                    if checked.is_ok() {
                        checked = self.note(name, &run, earliest_us..u64::MAX);
                    }
                });
                read.map_err(damaged).and(checked)?;
                self.cycles.insert(number, value.to_vec());
            }
            Kind::Hour => {
                let runs = run::decode::<Point>(value).map_err(damaged)?;
                let first = runs.first().and_then(|run| run.items.first());
                let begin_us = first.map_or(0, |point| point.time_us / HOUR_US * HOUR_US);
                let hour = begin_us..begin_us.saturating_add(HOUR_US);
                runs.iter().try_for_each(|run| self.note(name, run, hour.clone()))?;
                if !runs.is_empty() {
                    self.hours.push((name.to_owned(), runs));
                }
            }
        }
        Ok(())
    }

    /// Validates `run`. Points must be within `times`, or one item could touch an unbounded number of keys.
    fn note(&mut self, name: &str, run: &Run<Point>, times: std::ops::Range<u64>) -> Result<()> {
        // Checking the endpoints is enough, since decoded runs have ascending times and finite values.
        let (Some(first), Some(last)) = (run.items.first(), run.items.last()) else {
            return Ok(());
        };
        let (plugin, within) = split(name);
        check(&Measurement::of(plugin, within, &run.head, *last), self.latest_us)?;
        if !times.contains(&first.time_us) || !times.contains(&last.time_us) {
            return Err(Error::invalid(format!(
                "readings of {name}: have timestamps outside the period that their key covers"
            )));
        }
        self.measured.insert(name.to_owned());
        Ok(())
    }
}

fn item<'a>(input: &mut Input<'a>) -> Result<(Kind, &'a str, &'a [u8]), Damaged> {
    let byte = input.byte()?;
    let kind = [Kind::Newest, Kind::Cycle, Kind::Hour].into_iter().find(|kind| *kind as u8 == byte);
    Ok((kind.ok_or(Damaged)?, input.text()?, input.bytes()?))
}

/// Splits `PLUGIN/NAME`. Without a slash, the name is empty and later fails validation.
pub(super) fn split(name: &str) -> (&str, &str) {
    name.split_once('/').unwrap_or((name, ""))
}

/// Validates a measurement like a recorder does, but without the age limit.
fn check(measured: &Measurement, latest_us: u64) -> Result<()> {
    measured.check(measured.time_us)?;
    check_time(&format!("{}/{}", measured.plugin, measured.name), measured.time_us, latest_us)
}

fn check_time(name: &str, time_us: u64, latest_us: u64) -> Result<()> {
    if time_us <= latest_us {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "readings of {}: have timestamps in the future; turn on network time on both machines",
        shown(name)
    )))
}
