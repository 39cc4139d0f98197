//! The time of each row of a table.

use super::moment::TitleZone;
use super::{Choices, Layout, List, Moments, Order, Stamp, TimeColumns, Zone, quoted};
use crate::{measurement::AHEAD_US_MAX, series::MINUTE_US};
use althing_operations::shown;
use std::collections::BTreeSet;

/// No zone is further ahead of UTC.
const EAST_US_MAX: i64 = 14 * 3_600_000_000;
/// Rows of different sensors may be out of order by this much.
const DISORDER_US_MAX: i64 = 300_000_000;
const NO_TIME: &str = "is not a time like 2026-09-21 14:00; correct or delete the line, or name the time \
     columns with --time; if it is a spreadsheet's day number, format the column as a date";
const SPRING: &str = "because the clocks go forward then; if the logger ignores daylight saving time, give its \
     offset, like --zone +01:00";
const UNKNOWN_ZONE: &str =
    "names a zone that is unknown or ambiguous; use --zone, like America/Chicago or -06:00";

pub(super) struct Timeline {
    /// The instants that each row can mean.
    pub(super) moments: Vec<Moments>,
    /// None if every time has its own zone.
    pub(super) zone: Option<DefaultZone>,
}

/// The zone for times that have none of their own.
#[derive(Clone, Copy)]
pub(super) struct DefaultZone {
    zone: Zone,
    source: ZoneSource,
}

#[derive(Clone, Copy)]
enum ZoneSource {
    Flag,
    Header,
    Machine,
}

/// Why the time of a row is rejected.
enum BadTime {
    Unreadable,
    AmbiguousDate,
    UnclearZone,
    /// The date is invalid in the order that the other dates use.
    OtherOrder,
    /// Clocks skip this time when summer time begins.
    Skipped(Option<DefaultZone>),
    Before1970,
    InFuture(Option<DefaultZone>),
}

impl Timeline {
    pub(super) fn read(layout: &Layout<'_>, time: &TimeColumns<'_>) -> Result<Self, String> {
        let choices = layout.choices;
        let reject = |at: usize, problem: BadTime| {
            let row = layout.rows().nth(at).unwrap_or_default();
            layout.message(&row, &time.text(&row), &problem.reason())
        };

        let mut stamps = Vec::new();
        for (at, row) in layout.rows().enumerate() {
            stamps.push(time.stamp(&row).ok_or_else(|| reject(at, BadTime::Unreadable))?);
        }
        if are_ranges(&stamps) {
            for stamp in stamps.iter_mut().filter(|stamp| stamp.clock.end_minute.is_some()) {
                stamp.clock.zone = None;
            }
        }

        let order =
            date_order(&stamps, choices).map_err(|at| reject(at, BadTime::AmbiguousDate))?;
        if choices.zone.is_none()
            && let Some(at) = stamps.iter().position(|stamp| stamp.clock.has_unknown_zone)
        {
            return Err(reject(at, BadTime::UnclearZone));
        }
        let needs_zone = stamps.iter().any(|stamp| stamp.clock.zone.is_none());
        let zone = if needs_zone { Some(default_zone(layout, time)?) } else { None };

        let mut moments = Vec::with_capacity(stamps.len());
        for (at, stamp) in stamps.iter().enumerate() {
            let resolved = resolve(stamp, order, zone, choices.now_us);
            moments.push(resolved.map_err(|problem| reject(at, problem))?);
        }
        Ok(Self { moments, zone })
    }

    /// Names the time columns and shows how the first time was read, so that the user can check it.
    pub(super) fn describe(&self, layout: &Layout<'_>, time: &TimeColumns<'_>) -> String {
        let titles = quoted(&time.text(&layout.header));
        let first = quoted(&time.text(&layout.rows().next().unwrap_or_default()));
        let first_us = self.moments.first().map_or(0, |first| first.earliest_us.cast_unsigned());
        format!("{titles}; {first} is {}", shown::time(first_us))
    }

    /// The time of each row. In the hour that repeats in autumn, a row gets the earlier instant unless time
    /// would then run backwards. Rows of different `groups` may share a time.
    pub(super) fn times_us(&self, groups: &[u16]) -> Vec<u64> {
        let is_newest_first = self.is_newest_first();
        let mut previous_us = 0;
        let mut previous_us_by_group = vec![-1; usize::from(u16::MAX)];
        let mut times_us = vec![0; groups.len()];
        for step in 0..groups.len() {
            let at = if is_newest_first { groups.len() - 1 - step } else { step };
            let group = usize::from(groups[at]);
            let Moments { earliest_us, latest_us } = self.moments[at];
            let runs_forward = earliest_us > previous_us_by_group[group]
                && earliest_us + DISORDER_US_MAX >= previous_us;
            let time_us = if runs_forward { earliest_us } else { latest_us };
            times_us[at] = time_us.cast_unsigned();
            previous_us = time_us;
            previous_us_by_group[group] = time_us;
        }
        times_us
    }

    fn is_newest_first(&self) -> bool {
        let falling = self.moments.windows(2).filter(|pair| pair[1] < pair[0]).count();
        let rising = self.moments.windows(2).filter(|pair| pair[1] > pair[0]).count();
        falling > rising
    }
}

fn resolve(
    stamp: &Stamp,
    order: Order,
    default: Option<DefaultZone>,
    now_us: u64,
) -> Result<Moments, BadTime> {
    let local = stamp.local(order).ok_or(BadTime::OtherOrder)?;
    let zone = stamp.clock.zone.or(default.map(|default| default.zone));
    let moments = zone.and_then(|zone| zone.moments(local)).ok_or(BadTime::Skipped(default))?;
    if moments.earliest_us < 0 {
        return Err(BadTime::Before1970);
    }
    if moments.earliest_us.cast_unsigned() > now_us + AHEAD_US_MAX {
        return Err(BadTime::InFuture(default));
    }
    Ok(moments)
}

/// Whether times like `04:00-05:00` are ranges rather than times with an offset. An offset only changes with
/// summer time, so a file has at most two.
fn are_ranges(stamps: &[Stamp]) -> bool {
    let mut starts = BTreeSet::new();
    let mut ends = BTreeSet::new();
    let mut all_run_forward = true;
    for Stamp { clock, .. } in stamps {
        let Some(end) = clock.end_minute.map(i64::from) else { continue };
        let start = clock.us / MINUTE_US.cast_signed();
        starts.insert(start);
        ends.insert(end);
        all_run_forward &= end > start || end == 0;
    }
    ends.len() > 2 || (ends.len() >= starts.len() && all_run_forward)
}

/// The order that gives every row a date in the past. If two such orders disagree, the error is the index of
/// the first row on which they do.
fn date_order(stamps: &[Stamp], choices: &Choices) -> Result<Order, usize> {
    const ORDERS: [Order; 3] = [Order::Dmy, Order::Mdy, Order::Ymd];
    if let Some(order) = choices.dates {
        return Ok(order);
    }
    let latest_us = choices.now_us.cast_signed() + EAST_US_MAX;
    let fitting_rows = |order: Order| {
        let dates = stamps.iter().map_while(|stamp| stamp.local(order));
        dates.take_while(|local| local.and_utc().timestamp_micros() <= latest_us).count()
    };
    // If no order fits all rows, the one that fits longest leads to the row that is wrong.
    let best = ORDERS.into_iter().max_by_key(|&order| fitting_rows(order)).unwrap_or(Order::Dmy);
    for rival in ORDERS {
        if fitting_rows(rival) == stamps.len()
            && let Some(at) =
                stamps.iter().position(|stamp| stamp.local(rival) != stamp.local(best))
        {
            return Err(at);
        }
    }
    Ok(best)
}

/// `--zone` wins over the header, and the header wins over this machine's zone.
fn default_zone(layout: &Layout<'_>, time: &TimeColumns<'_>) -> Result<DefaultZone, String> {
    if let Some(zone) = layout.choices.zone {
        return Ok(DefaultZone { zone, source: ZoneSource::Flag });
    }
    let titles = [time.text(&layout.header), time.text(&layout.units)];
    let lines_above = layout.above.iter().map(|row| row.iter().collect::<Vec<_>>().join(" "));
    for text in titles.into_iter().chain(lines_above.filter(|line| List::Zone.occurs_in(line))) {
        match Zone::in_title(&text) {
            TitleZone::Known(zone) => return Ok(DefaultZone { zone, source: ZoneSource::Header }),
            TitleZone::Unclear => return Err(format!("{} {UNKNOWN_ZONE}", quoted(text.trim()))),
            TitleZone::Absent => {}
        }
    }
    match layout.choices.machine_zone {
        Some(zone) => Ok(DefaultZone { zone, source: ZoneSource::Machine }),
        None => Err("names no time zone, and this machine's zone is unknown; use --zone".into()),
    }
}

/// Names the zone and where it comes from.
pub(super) fn describe_zone(default: Option<DefaultZone>) -> String {
    let Some(DefaultZone { zone, source }) = default else {
        return "given with each time".into();
    };
    match source {
        ZoneSource::Flag => format!("{zone}, from --zone"),
        ZoneSource::Header => format!("{zone}, from the header"),
        ZoneSource::Machine => format!("{zone}, from this machine; use --zone to change it"),
    }
}

impl BadTime {
    /// The rest of a sentence that begins with the time.
    fn reason(self) -> String {
        match self {
            Self::Unreadable => NO_TIME.into(),
            Self::AmbiguousDate => "can be read in two ways; use --dates dmy, mdy or ymd".into(),
            Self::UnclearZone => UNKNOWN_ZONE.into(),
            Self::OtherOrder => "is not a valid date in the format of the other rows".into(),
            Self::Skipped(zone) => {
                format!("does not exist in the zone ({}), {SPRING}", describe_zone(zone))
            }
            Self::Before1970 => "is before 1970; delete the row".into(),
            Self::InFuture(zone) => {
                format!("is in the future; check the zone ({})", describe_zone(zone))
            }
        }
    }
}
