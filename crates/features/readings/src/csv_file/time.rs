//! Chooses the columns that hold the time.

use super::moment::has_zone_area;
use super::{Clock, Column, List, Stamp, Zone};
use csv::StringRecord;

/// Maximum number of alternatives suggested in an error.
const SUGGESTIONS_MAX: usize = 8;

/// A combination of columns that forms a row's timestamp.
pub(super) struct TimeColumns<'a> {
    /// A date, possibly with a time of day, or a Unix timestamp.
    date: &'a Column,
    /// The time of day, or its hour, minute and second. May be empty.
    clock: Vec<&'a Column>,
    /// AM or PM, then the zone. May be empty.
    suffixes: Vec<&'a Column>,
}

/// Ranks candidate time columns. Fields are compared in order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Likelihood {
    is_mostly_filled: bool,
    /// Whether the time differs between rows. A constant one is something else, such as the export time.
    varies: bool,
    /// Whether the titles are generic, such as "time".
    has_plain_titles: bool,
    is_plain_with_zone: bool,
}

impl<'a> TimeColumns<'a> {
    /// Chooses the most likely time columns, restricted to `named` if it is not empty.
    pub(super) fn choose(columns: &[&'a Column], named: &[String]) -> Result<Self, String> {
        let mut candidates = Self::candidates(columns, named);
        let best = candidates.iter().map(Self::likelihood).max();
        candidates.retain(|candidate| Some(candidate.likelihood()) == best);
        if candidates.len() > 1 {
            let flags: Vec<_> = candidates.iter().take(SUGGESTIONS_MAX).map(Self::flags).collect();
            let flags = flags.join(", or ");
            return Err(format!("has several columns that could be the time; use {flags}"));
        }
        candidates
            .pop()
            .ok_or_else(|| "has no date column; name the time column with --time".into())
    }

    /// Pairs each date column with each way to read a time of day.
    fn candidates(columns: &[&'a Column], named: &[String]) -> Vec<Self> {
        let mut others = columns.to_vec();
        let mut suffixes: Vec<_> = others.extract_if(.., |column| is_suffix(column)).collect();
        suffixes.sort_by_key(|column| !is_am_pm(column));
        others.retain(|column| column.cells > 0 && (named.is_empty() || column.is_named_in(named)));

        let mut dates: Vec<_> =
            others.extract_if(.., |column| column.dates * 2 > column.cells).collect();
        if dates.is_empty() {
            // Fall back to the most likely column, so that the error can quote one of its cells.
            dates.extend(others.iter().find(|it| !named.is_empty() || it.mentions(List::Time)));
        }
        let clocks = if named.is_empty() { clocks(&others) } else { vec![others] };

        let mut candidates = Vec::new();
        for date in dates {
            let suffixes = if date.has_zone { Vec::new() } else { suffixes.clone() };
            let stands_alone = date.has_clock || date.dates == 0 || clocks.is_empty();
            if stands_alone {
                candidates.push(Self { date, clock: Vec::new(), suffixes });
                continue;
            }
            for clock in &clocks {
                candidates.push(Self { date, clock: clock.clone(), suffixes: suffixes.clone() });
            }
        }
        candidates
    }

    fn likelihood(&self) -> Likelihood {
        let has_clock = self.date.has_clock || !self.clock.is_empty();
        let has_plain_titles =
            has_clock && self.date_and_clock().all(|column| column.is(List::PlainTime));
        Likelihood {
            is_mostly_filled: self.date.cells * 2 > self.date.rows.len(),
            varies: self.date_and_clock().any(|column| column.labels.len() > 1),
            has_plain_titles,
            is_plain_with_zone: has_plain_titles && self.date.has_zone,
        }
    }

    fn date_and_clock(&self) -> impl Iterator<Item = &'a Column> {
        std::iter::once(self.date).chain(self.clock.iter().copied())
    }

    fn all(&self) -> impl Iterator<Item = &'a Column> {
        self.date_and_clock().chain(self.suffixes.iter().copied())
    }

    pub(super) fn contains(&self, column: &Column) -> bool {
        self.all().any(|own| own.at == column.at)
    }

    /// Joins the row's time cells with spaces.
    pub(super) fn text(&self, row: &StringRecord) -> String {
        join_cells(self.all(), row, " ")
    }

    /// The command-line flags that select these columns.
    pub(super) fn flags(&self) -> String {
        let flags = self.date_and_clock().map(|column| format!("--time {}", column.name));
        flags.collect::<Vec<_>>().join(" ")
    }

    pub(super) fn stamp(&self, row: &StringRecord) -> Option<Stamp> {
        let date = row.get(self.date.at)?;
        if self.clock.is_empty() {
            return Stamp::parse(&self.text(row)).or_else(|| Stamp::of_epoch(date));
        }
        let clock = self.clock_text(row)?;
        let suffix = join_cells(self.suffixes.iter().copied(), row, " ");
        let mut stamp = Stamp::parse(date)?;
        stamp.clock = Clock::parse(&format!("{clock} {suffix}"))?;
        Some(stamp)
    }

    /// The time of day. Bare digits get a colon: `14` is an hour, and `1410` is 14:10.
    fn clock_text(&self, row: &StringRecord) -> Option<String> {
        let mut text = join_cells(self.clock.iter().copied(), row, ":");
        if text.bytes().all(|byte| byte.is_ascii_digit()) {
            match text.len() {
                1 | 2 if !self.clock.first()?.is(List::Clock) => text.push_str(":00"),
                4 => text.insert(2, ':'),
                _ => return None,
            }
        }
        Some(text)
    }
}

/// The ways to read a time of day from `columns`: from one column, or from hour, minute and second.
fn clocks<'a>(columns: &[&'a Column]) -> Vec<Vec<&'a Column>> {
    let mut ways = Vec::new();
    for &column in columns {
        let holds_clocks = column.clocks * 2 > column.cells && !column.mentions(List::NoClock);
        if column.is(List::Clock) || (holds_clocks && !column.is(List::Hour)) {
            ways.push(vec![column]);
        }
    }
    let titled = |list| columns.iter().copied().find(|column| column.is(list));
    let mut parts: Vec<_> =
        [List::Hour, List::Minute, List::Second].into_iter().map_while(titled).collect();
    // If a `Hora` column already holds `14:10`, a `Min` column means minimum, not minute.
    if !parts.iter().all(|part| part.has_only_integers()) {
        parts.truncate(1);
    }
    if !parts.is_empty() {
        ways.push(parts);
    }
    ways
}

fn is_am_pm(column: &Column) -> bool {
    column.is(List::Half)
        || column.has_only(|cell| List::Am.contains(cell) || List::Pm.contains(cell))
}

fn is_suffix(column: &Column) -> bool {
    let holds_zones = column.has_only(|cell| {
        has_zone_area(cell) || (cell.contains(['/', ':', 'T']) && Zone::parse(cell).is_ok())
    });
    let is_zone = column.mentions(List::Zone) || (holds_zones && !column.mentions(List::Key));
    is_am_pm(column) || (is_zone && column.dates == 0)
}

fn join_cells<'a>(
    columns: impl Iterator<Item = &'a Column>,
    row: &StringRecord,
    separator: &str,
) -> String {
    columns.map(|column| column.cell(row)).collect::<Vec<_>>().join(separator)
}
