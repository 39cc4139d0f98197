//! The time of each row of a table.

use super::{Choices, Layout, Order, Stamp, Time, Zone, quoted, words};
use crate::{measurement::AHEAD_US_MAX, series::MINUTE_US};
use althing_operations::shown;
use std::collections::BTreeSet;

/// No zone is further ahead of UTC.
const EAST_US_MAX: i64 = 14 * 3_600_000_000;
/// Rows of different sensors may be out of order by so much.
const DISORDER_US_MAX: i64 = 300_000_000;
const NO_TIME: &str = "is no time like 2026-09-21 14:00; correct or delete the line, or name the columns of \
                       the time with --time; if it is a spreadsheet's day number, format the column as a date";
const SPRING: &str = "because summer time begins; if the logger knows no summer time, give its offset, like \
                      --zone +01:00";
const UNKNOWN_ZONE: &str = "names a zone that is not known, or has several meanings; give --zone, like America/Chicago or -06:00";

pub(super) struct Timeline {
    /// The first and the last moment that each row may mean, in microseconds since the Unix epoch.
    pub(super) moments: Vec<[i64; 2]>,
    /// The columns and the first time, in words.
    pub(super) columns: String,
    /// The zone and its source, in words.
    pub(super) zone: String,
}

impl Timeline {
    pub(super) fn read(layout: &Layout<'_>, time: &Time<'_>) -> Result<Self, String> {
        let choices = layout.choices;
        let fault = |at: usize, reason: &str| {
            let row = layout.rows().nth(at).unwrap_or_default();
            layout.fault(&row, &time.text(&row), reason)
        };
        let stamp = |(at, row)| time.stamp(&row).ok_or_else(|| fault(at, NO_TIME));
        let mut stamps = layout.rows().enumerate().map(stamp).collect::<Result<Vec<_>, _>>()?;
        drop_range_ends(&mut stamps);
        let order = order(&stamps, choices)
            .map_err(|at| fault(at, "can be read in two ways; give --dates dmy, mdy or ymd"))?;
        let unknown = stamps.iter().position(|stamp| stamp.clock.has_unknown_zone);
        if let Some(at) = unknown.filter(|_| choices.zone.is_none()) {
            return Err(fault(at, UNKNOWN_ZONE));
        }
        let (zone, source) = match stamps.iter().find(|stamp| stamp.clock.zone.is_none()) {
            Some(_) => zone(layout, time)
                .map(|(zone, source)| (Some(zone), format!("{zone}, {source}")))?,
            None => (None, "each time names its own".to_owned()),
        };
        let moments = |(at, stamp): (usize, &Stamp)| {
            let local = stamp.local(order);
            let local =
                local.ok_or_else(|| fault(at, "is no date in the order of the other dates"))?;
            match stamp.clock.zone.or(zone).and_then(|zone| zone.moments(local)) {
                None => Err(fault(at, &format!("does not exist in the zone ({source}), {SPRING}"))),
                Some([..0, _]) => Err(fault(at, "lies before 1970; delete the row")),
                Some([us, _]) if us.cast_unsigned() > choices.now_us + AHEAD_US_MAX => {
                    Err(fault(at, &format!("lies in the future; check the zone ({source})")))
                }
                Some(moments) => Ok(moments),
            }
        };
        let moments = stamps.iter().enumerate().map(moments).collect::<Result<Vec<_>, _>>()?;
        let titles = quoted(&time.text(&layout.header));
        let first = quoted(&time.text(&layout.rows().next().unwrap_or_default()));
        let moment = shown::time(moments.first().map_or(0, |[us, _]| us.cast_unsigned()));
        Ok(Self { columns: format!("{titles}; {first} is {moment}"), zone: source, moments })
    }

    /// The time of each row. In the hour that autumn repeats, the order of the rows tells the first moment from
    /// the last. Rows of different `groups` may have one time.
    pub(super) fn times_us(&self, groups: &[u16]) -> Vec<u64> {
        let steps = || self.moments.windows(2).filter(|two| two[1] != two[0]);
        let is_newest_first = steps().filter(|two| two[1] < two[0]).count() * 2 > steps().count();
        let (mut before, mut in_group) = (0, vec![-1; usize::from(u16::MAX)]);
        let mut times_us = vec![0; groups.len()];
        for step in 0..groups.len() {
            let at = if is_newest_first { groups.len() - 1 - step } else { step };
            let ([first, last], own) = (self.moments[at], &mut in_group[usize::from(groups[at])]);
            before = if first > *own && first + DISORDER_US_MAX >= before { first } else { last };
            (*own, times_us[at]) = (before, before.cast_unsigned());
        }
        times_us
    }
}

/// If times like `04:00-05:00` are ranges, their ends are no offsets. An offset changes only with summer time.
fn drop_range_ends(stamps: &mut [Stamp]) {
    let ranges = stamps.iter().filter_map(|Stamp { clock, .. }| {
        Some((clock.us / MINUTE_US.cast_signed(), i64::from(clock.end_minute?)))
    });
    let (starts, ends): (BTreeSet<_>, BTreeSet<_>) = ranges.clone().unzip();
    let mut are_forward = ranges.map(|(start, end)| end > start || end == 0);
    if ends.len() > 2 || (ends.len() >= starts.len() && are_forward.all(|is| is)) {
        let ranges = stamps.iter_mut().filter(|stamp| stamp.clock.end_minute.is_some());
        ranges.for_each(|stamp| stamp.clock.zone = None);
    }
}

/// The one order that gives each row a date. If two orders give different dates, the error is the first such row.
fn order(stamps: &[Stamp], choices: &Choices) -> Result<Order, usize> {
    let latest_us = choices.now_us.cast_signed() + EAST_US_MAX;
    let past = |order: Order| {
        let dates = stamps.iter().map_while(|stamp| stamp.local(order));
        dates.take_while(|local| local.and_utc().timestamp_micros() <= latest_us).count()
    };
    // If no order fits, the one that fits longest leads to the row that is wrong.
    let all = [Order::Dmy, Order::Mdy, Order::Ymd].into_iter();
    let best = choices.dates.or(all.clone().max_by_key(|&order| past(order))).unwrap_or(Order::Dmy);
    let mut rivals = all.filter(|&order| choices.dates.is_none() && past(order) == stamps.len());
    let differs = |rival| stamps.iter().position(|stamp| stamp.local(rival) != stamp.local(best));
    rivals.find_map(differs).map_or(Ok(best), Err)
}

fn zone(layout: &Layout<'_>, time: &Time<'_>) -> Result<(Zone, &'static str), String> {
    if let Some(zone) = layout.choices.zone {
        return Ok((zone, "from --zone"));
    }
    let titles = [&layout.header, &layout.units].map(|row| time.text(row));
    let above = layout.above.iter().map(|row| row.iter().collect::<Vec<_>>().join(" "));
    for text in titles.into_iter().chain(above.filter(|text| words::are_in("zone", text))) {
        if let Some(zone) = Zone::in_title(&text) {
            let zone = zone.map_err(|title| format!("{} {UNKNOWN_ZONE}", quoted(title.trim())))?;
            return Ok((zone, "from the header"));
        }
    }
    let zone = layout.choices.machine_zone.map(|it| (it, "of this machine; --zone names another"));
    Ok(zone.ok_or("names no time zone, and this machine's zone has no known name; give --zone")?)
}
