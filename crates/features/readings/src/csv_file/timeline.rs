//! The time of each row of a table.

use super::{
    layout::{Layout, Time},
    moment::{Order, Stamp, Zone},
    quoted,
    sheet::Choices,
};
use crate::measurement::AHEAD_US_MAX;
use althing_operations::shown;
use csv::StringRecord;

/// No zone is further ahead of UTC.
const EAST_US_MAX: u64 = 14 * 3_600_000_000;

pub(super) struct Timeline {
    /// A time for each row, in microseconds since the Unix epoch.
    pub(super) times_us: Vec<u64>,
    /// The columns and the first time, in words.
    pub(super) columns: String,
    /// The zone and its source, in words.
    pub(super) zone: String,
}

impl Timeline {
    /// `shares_times` says that rows after each other may have one time, because each is of another series.
    pub(super) fn read(
        layout: &Layout<'_>,
        choices: &Choices,
        shares_times: bool,
    ) -> Result<Self, String> {
        let stamps = layout.rows().map(|row| stamp(layout, &row)).collect::<Result<Vec<_>, _>>()?;
        let order = order(layout, &stamps, choices)?;
        let (zone, source) = match stamps.iter().find(|stamp| stamp.offset.is_none()) {
            Some(_) => zone(layout, choices)
                .map(|(zone, source)| (Some(zone), format!("{zone}, {source}")))?,
            None => (None, "each time names its own".to_owned()),
        };
        let mut moments = Vec::with_capacity(stamps.len());
        for (at, stamp) in stamps.iter().enumerate() {
            let local = stamp.local(order);
            let local = local
                .ok_or_else(|| fault(layout, at, "is no date in the order of the other dates"))?;
            let found = stamp.offset.map(Zone::Fixed).or(zone).and_then(|zone| zone.moments(local));
            moments.push(found.ok_or_else(|| fault(layout, at, &skipped_hour(&source)))?);
        }
        let in_range = |(at, us): (usize, i64)| match u64::try_from(us) {
            Ok(us) if us <= choices.now_us + AHEAD_US_MAX => Ok(us),
            Ok(_) => {
                Err(fault(layout, at, &format!("lies in the future; check the zone ({source})")))
            }
            Err(_) => Err(fault(layout, at, "lies before 1970; delete the row")),
        };
        let times_us = choose(&moments, shares_times).into_iter().enumerate().map(in_range);
        let times_us = times_us.collect::<Result<Vec<_>, _>>()?;
        Ok(Self { columns: described(layout, &times_us), zone: source, times_us })
    }
}

fn stamp(layout: &Layout<'_>, row: &StringRecord) -> Result<Stamp, String> {
    if row.iter().skip(layout.header.len()).any(|cell| !cell.is_empty()) {
        return Err(format!(
            "line {}: has more cells than the header has titles; if commas separate the cells, a number with \
             a decimal comma needs quotes",
            layout.line(row)
        ));
    }
    layout.time.stamp(row).ok_or_else(|| {
        let (line, text) = (layout.line(row), quoted(&layout.time.text(row)));
        format!("line {line}: {text} is no time like those above it; correct or delete the line")
    })
}

/// The one order that gives each row a date. If two orders give different dates, the user has to choose.
fn order(layout: &Layout<'_>, stamps: &[Stamp], choices: &Choices) -> Result<Order, String> {
    let latest_us = (choices.now_us + EAST_US_MAX).cast_signed();
    let past = |order: Order| {
        let dates = stamps.iter().map_while(|stamp| stamp.local(order));
        dates.take_while(|local| local.and_utc().timestamp_micros() <= latest_us).count()
    };
    // If no order fits, the one that fits longest leads to the row that is wrong.
    let best = choices.dates.or_else(|| Order::ALL.into_iter().max_by_key(|&order| past(order)));
    let best = best.unwrap_or(Order::Dmy);
    let rivals = Order::ALL
        .into_iter()
        .filter(|&order| choices.dates.is_none() && past(order) == stamps.len());
    let differs = |rival| stamps.iter().position(|stamp| stamp.local(rival) != stamp.local(best));
    match rivals.into_iter().find_map(differs) {
        Some(at) => Err(fault(layout, at, "can be read in two ways; give --dates dmy, mdy or ymd")),
        None => Ok(best),
    }
}

fn zone(layout: &Layout<'_>, choices: &Choices) -> Result<(Zone, &'static str), String> {
    if let Some(zone) = choices.zone {
        return Ok((zone, "from --zone"));
    }
    let titles = [Some(&layout.header), layout.units.as_ref()].into_iter().flatten();
    if let Some(zone) = titles.into_iter().find_map(|row| Zone::in_title(&layout.time.text(row))) {
        return Ok((zone, "from the header"));
    }
    let zone = choices
        .machine_zone
        .ok_or("names no time zone, and this machine's zone has no known name; give --zone")?;
    Ok((zone, "of this machine; --zone names another"))
}

/// In the hour that autumn repeats, the order of the rows tells the first moment from the last.
fn choose(moments: &[[i64; 2]], shares_times: bool) -> Vec<i64> {
    let falling = moments.windows(2).filter(|two| two[1] < two[0]).count();
    let is_newest_first = falling * 2 > moments.windows(2).filter(|two| two[1] != two[0]).count();
    let mut before = i64::MIN;
    let next = |&[first, last]: &[i64; 2]| {
        before = if first > before || (shares_times && first == before) { first } else { last };
        before
    };
    if !is_newest_first {
        return moments.iter().map(next).collect();
    }
    let mut times: Vec<_> = moments.iter().rev().map(next).collect();
    times.reverse();
    times
}

fn skipped_hour(zone: &str) -> String {
    format!(
        "does not exist in the zone ({zone}), because summer time begins; if the logger knows no summer time, \
         give its offset, like --zone +01:00"
    )
}

/// A fault of the time in the row `at`.
fn fault(layout: &Layout<'_>, at: usize, reason: &str) -> String {
    let row = layout.rows().nth(at).unwrap_or_default();
    format!("line {}: {} {reason}", layout.line(&row), quoted(&layout.time.text(&row)))
}

fn described(layout: &Layout<'_>, times_us: &[u64]) -> String {
    let titles = layout
        .time
        .columns()
        .into_iter()
        .map(|at| quoted(layout.header.get(at).unwrap_or_default()));
    let kind = if matches!(layout.time, Time::Epoch(_)) { ", since the Unix epoch" } else { "" };
    let first = quoted(&layout.time.text(&layout.rows().next().unwrap_or_default()));
    let time = shown::time(times_us.first().copied().unwrap_or_default());
    format!("{}{kind}; {first} is {time}", titles.collect::<Vec<_>>().join(" and "))
}
