//! Resolves each row's timestamp.

use super::moment::TitleZone;
use super::order::{self, OpenOrder};
use super::{Choices, Layout, List, Moments, Order, Stamp, TimeColumns, Zone, quoted};
use crate::measurement::AHEAD_US_MAX;
use crate::series::{DAY_US, MINUTE_US};
use althing_operations::shown;
use std::collections::{BTreeMap, BTreeSet};

/// Rows of different sensors may be out of order by this much.
const DISORDER_US_MAX: i64 = 300_000_000;
const NO_TIME: &str = "is not a time like 2026-09-21 14:00; correct or delete the line, or name the time \
     columns with --time; if it is a spreadsheet's day number, format the column as a date";
const OTHER_ORDER: &str = "is not a valid date in the usual order or that of the other rows; correct it, or \
     use --dates dmy, mdy or ymd";
const SPRING: &str = "because the clocks go forward then; if the logger ignores daylight saving time, give its \
     offset, like --zone +01:00";
const UNPAIRED: &str = "is in the hour that autumn repeats, and the rows do not tell whether it is summer time; \
     add its offset, like +02:00, or delete the line";
const UNKNOWN_ZONE: &str = "names a zone that is unknown or ambiguous, or not in this machine's tzdata; \
     use --zone, like America/Chicago or -06:00";

pub(super) struct Timeline {
    /// The possible instants for each row.
    pub(super) moments: Vec<Moments>,
    /// The default zone, or `None` if every timestamp has its own.
    pub(super) zone: Option<DefaultZone>,
}

/// The zone for times that have none of their own.
#[derive(Clone)]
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
    AmbiguousDate(Stamp),
    UnclearZone,
    /// The date is invalid in the order given by `--dates`, or inferred from other rows.
    OtherOrder(Option<Order>),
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

        let order = match choices.dates {
            Some(order) => order,
            None => order::infer(&mut stamps, choices.now_us).map_err(|OpenOrder { row }| {
                reject(row, BadTime::AmbiguousDate(stamps[row].clone()))
            })?,
        };
        if choices.zone.is_none()
            && let Some(at) = stamps.iter().position(|stamp| stamp.clock.has_unknown_zone)
        {
            return Err(reject(at, BadTime::UnclearZone));
        }
        let needs_zone = stamps.iter().any(|stamp| stamp.clock.zone.is_none());
        let zone = if needs_zone { Some(default_zone(layout, time)?) } else { None };

        let mut moments = Vec::with_capacity(stamps.len());
        for (at, stamp) in stamps.iter().enumerate() {
            let resolved = resolve(stamp, order, zone.as_ref(), choices);
            moments.push(resolved.map_err(|problem| reject(at, problem))?);
        }
        Ok(Self { moments, zone })
    }

    /// Describes the time columns and how the first timestamp was parsed, so that the user can verify it.
    pub(super) fn describe(&self, layout: &Layout<'_>, time: &TimeColumns<'_>) -> String {
        let titles = quoted(&time.text(&layout.header));
        let first = quoted(&time.text(&layout.rows().next().unwrap_or_default()));
        let first_us = self.moments.first().map_or(0, |first| first.earliest_us.cast_unsigned());
        format!("{titles}; {first} is {}", shown::time(first_us))
    }

    /// Returns each row's timestamp. Rows in different `groups` may share one.
    ///
    /// In the hour that repeats in autumn, the first of two equal times is summer time. Any other row gets the
    /// earlier instant unless time would then run backwards.
    pub(super) fn times_us(
        &self,
        groups: &[u16],
        layout: &Layout<'_>,
        time: &TimeColumns<'_>,
    ) -> Result<Vec<u64>, String> {
        let mut rows: Vec<_> = (0..groups.len()).collect();
        if self.is_newest_first() {
            rows.reverse();
        }
        let repeated = RepeatedHours::new(&self.moments, groups, &rows);
        if let Some(at) = repeated.undecidable_row() {
            let row = layout.rows().nth(at).unwrap_or_default();
            return Err(layout.message(&row, &time.text(&row), UNPAIRED));
        }

        let mut previous_us = 0;
        let mut previous_us_by_group = vec![-1; usize::from(u16::MAX)];
        let mut times_us = vec![0; groups.len()];
        for at in rows {
            let group = groups[at];
            let Moments { earliest_us, latest_us } = self.moments[at];
            let previous_us_of_group = &mut previous_us_by_group[usize::from(group)];
            let is_summer_time = match repeated.rows_at(group, earliest_us) {
                [first, _second] => first.row == at,
                _ => {
                    earliest_us > *previous_us_of_group
                        && earliest_us + DISORDER_US_MAX >= previous_us
                }
            };
            let time_us = if is_summer_time { earliest_us } else { latest_us };
            times_us[at] = time_us.cast_unsigned();
            previous_us = time_us;
            *previous_us_of_group = time_us;
        }
        Ok(times_us)
    }

    fn is_newest_first(&self) -> bool {
        let falling = self.moments.windows(2).filter(|pair| pair[1] < pair[0]).count();
        let rising = self.moments.windows(2).filter(|pair| pair[1] > pair[0]).count();
        falling > rising
    }
}

/// Rows in repeated DST hours, keyed by group and earliest possible instant.
struct RepeatedHours(BTreeMap<(u16, i64), Vec<Occurrence>>);

struct Occurrence {
    row: usize,
    /// The position of the row, counted from the oldest.
    rank: usize,
}

impl RepeatedHours {
    fn new(moments: &[Moments], groups: &[u16], oldest_first: &[usize]) -> Self {
        let mut times = BTreeMap::<_, Vec<_>>::new();
        for (rank, &row) in oldest_first.iter().enumerate() {
            if moments[row].is_ambiguous() {
                let key = (groups[row], moments[row].earliest_us);
                times.entry(key).or_default().push(Occurrence { row, rank });
            }
        }
        Self(times)
    }

    fn rows_at(&self, group: u16, earliest_us: i64) -> &[Occurrence] {
        self.0.get(&(group, earliest_us)).map_or(&[], Vec::as_slice)
    }

    /// Finds an unresolvable row: one whose time occurs only once in a repeated DST hour sorted by local time.
    fn undecidable_row(&self) -> Option<usize> {
        let mut nights = BTreeMap::<_, Vec<_>>::new();
        for (&(group, earliest_us), rows) in &self.0 {
            let day = earliest_us / DAY_US.cast_signed();
            nights.entry((group, day)).or_default().push(rows.as_slice());
        }
        let mut sorted = nights.values().filter(|times| is_sorted_by_clock(times)).flatten();
        sorted.find(|rows| rows.len() == 1).map(|rows| rows[0].row)
    }
}

/// Whether a row in winter time comes before one in summer time.
fn is_sorted_by_clock(times: &[&[Occurrence]]) -> bool {
    let pairs = || times.iter().filter(|rows| rows.len() == 2);
    let last_in_summer = pairs().map(|rows| rows[0].rank).max();
    let first_in_winter = pairs().map(|rows| rows[1].rank).min();
    first_in_winter < last_in_summer
}

fn resolve(
    stamp: &Stamp,
    order: Order,
    default: Option<&DefaultZone>,
    choices: &Choices,
) -> Result<Moments, BadTime> {
    let local = stamp.local(order).ok_or(BadTime::OtherOrder(choices.dates))?;
    let zone = stamp.clock.zone.as_ref().or(default.map(|default| &default.zone));
    let moments = zone
        .and_then(|zone| zone.moments(local))
        .ok_or_else(|| BadTime::Skipped(default.cloned()))?;
    if moments.earliest_us < 0 {
        return Err(BadTime::Before1970);
    }
    if moments.earliest_us.cast_unsigned() > choices.now_us + AHEAD_US_MAX {
        return Err(BadTime::InFuture(default.cloned()));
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

/// Chooses the default zone: `--zone`, then the header, then this machine's zone.
fn default_zone(layout: &Layout<'_>, time: &TimeColumns<'_>) -> Result<DefaultZone, String> {
    if let Some(zone) = layout.choices.zone.clone() {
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
    match layout.choices.machine_zone.clone() {
        Some(zone) => Ok(DefaultZone { zone, source: ZoneSource::Machine }),
        None => Err(
            "names no time zone, and this machine's zone is unknown; use --zone, or install tzdata"
                .into(),
        ),
    }
}

/// Describes the zone and its source.
pub(super) fn describe_zone(default: Option<&DefaultZone>) -> String {
    let Some(DefaultZone { zone, source }) = default else {
        return "given with each time".into();
    };
    match source {
        ZoneSource::Flag => format!("{zone}, from --zone"),
        ZoneSource::Header => format!("{zone}, from the header"),
        ZoneSource::Machine => format!("{zone}, from this machine; use --zone to change it"),
    }
}

/// Formats the flag for `order` with the resulting date, if valid.
fn describe_order(stamp: &Stamp, order: Order) -> Option<String> {
    let local = stamp.local(order)?;
    Some(format!("{} for {}", order.flag(), local.format("%-d %B %Y")))
}

impl BadTime {
    /// Returns the error text, phrased to follow the quoted time.
    fn reason(self) -> String {
        match self {
            Self::Unreadable => NO_TIME.into(),
            Self::AmbiguousDate(stamp) => {
                let choices: Vec<_> = Order::ALL
                    .into_iter()
                    .filter_map(|order| describe_order(&stamp, order))
                    .collect();
                let ways = if choices.len() > 2 { "three" } else { "two" };
                format!("can be read in {ways} ways; use {}", choices.join(", or "))
            }
            Self::UnclearZone => UNKNOWN_ZONE.into(),
            Self::OtherOrder(Some(order)) => {
                format!("is not a valid date with {}; correct the date or the flag", order.flag())
            }
            Self::OtherOrder(None) => OTHER_ORDER.into(),
            Self::Skipped(zone) => {
                format!("does not exist in the zone ({}), {SPRING}", describe_zone(zone.as_ref()))
            }
            Self::Before1970 => "is before 1970; delete the row".into(),
            Self::InFuture(zone) => {
                format!("is in the future; check the zone ({})", describe_zone(zone.as_ref()))
            }
        }
    }
}
