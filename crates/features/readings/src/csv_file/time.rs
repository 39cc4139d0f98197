//! Chooses the columns that hold the time.

use super::{Clock, Column, Stamp, Zone, words};
use csv::StringRecord;

/// One way to read the time of a row.
pub(super) struct Time<'a> {
    /// A date, perhaps with a time of day, or a number since the Unix epoch. Then the time of day, or its hour,
    /// minute and second. Then the suffixes: AM or PM, and the zone.
    pub(super) columns: Vec<&'a Column>,
    /// The count of columns before the suffixes.
    parts: usize,
}

impl<'a> Time<'a> {
    /// If the user has `named` columns, only these count.
    pub(super) fn choose(columns: &[&'a Column], named: &[String]) -> Result<Self, String> {
        let mut others = columns.to_vec();
        let mut suffix = Vec::from_iter(others.extract_if(.., |it| is_suffix(it)));
        suffix.sort_by_key(|it| !is_half(it));
        others.retain(|it| it.cells > 0 && (named.is_empty() || it.is_in(named)));
        let mut dates = Vec::from_iter(others.extract_if(.., |it| it.dates * 2 > it.cells));
        // Without dates, the message will quote a cell of the likeliest column.
        let titled = others.iter().find(|it| it.mentions("time") || !named.is_empty());
        dates.extend(titled.filter(|_| dates.is_empty()));
        let clocks = if named.is_empty() { clocks(&others) } else { vec![others] };
        let mut all = Vec::new();
        for date in dates {
            let is_whole = date.has_clock || date.dates == 0 || clocks.is_empty();
            let clocks = if is_whole { vec![Vec::new()] } else { clocks.clone() };
            let suffix = if date.has_zone { &[] } else { &suffix[..] };
            for clock in clocks {
                let columns = [&[date], &clock[..], suffix].concat();
                all.push(Self { columns, parts: 1 + clock.len() });
            }
        }
        let best = all.iter().map(Self::rank).max();
        all.retain(|time| Some(time.rank()) == best);
        if all.len() > 1 {
            let flags = Vec::from_iter(all.iter().take(8).map(Self::flags)).join(", or ");
            return Err(format!("has several columns that may be the time; give {flags}"));
        }
        all.pop().ok_or_else(|| "has no column of dates; name the time's with --time".into())
    }

    /// A column with gaps, or with one time in all rows, tells of something else. Among the others, only a
    /// title that says "time" and no more decides.
    fn rank(&self) -> [bool; 4] {
        let (date, parts) = (self.columns[0], &self.columns[..self.parts]);
        let varies = parts.iter().any(|column| column.labels.len() > 1);
        let has_clock = date.has_clock || parts.len() > 1;
        let is_plain = has_clock && parts.iter().all(|column| column.is("plain-time"));
        [date.cells * 2 > date.rows.len(), varies, is_plain, is_plain && date.has_zone]
    }

    /// The cells of the time, as one text.
    pub(super) fn text(&self, row: &StringRecord) -> String {
        joined(&self.columns, row, " ")
    }

    pub(super) fn flags(&self) -> String {
        let flags = self.columns[..self.parts].iter().map(|it| format!("--time {}", it.name));
        Vec::from_iter(flags).join(" ")
    }

    pub(super) fn stamp(&self, row: &StringRecord) -> Option<Stamp> {
        let (date, clocks) = (row.get(self.columns[0].at)?, &self.columns[1..self.parts]);
        let Some(first) = clocks.first() else {
            return Stamp::parse(&self.text(row)).or_else(|| Stamp::of_epoch(date));
        };
        let suffix = joined(&self.columns[self.parts..], row, " ");
        let mut clock = joined(clocks, row, ":");
        match clock.len() {
            _ if !clock.bytes().all(|b| b.is_ascii_digit()) => {}
            1 | 2 if !first.is("clock") => clock.push_str(":00"),
            4 => clock.insert(2, ':'),
            _ => return None,
        }
        let mut stamp = Stamp::parse(date)?;
        stamp.clock = Clock::parse(&format!("{clock} {suffix}"))?;
        Some(stamp)
    }
}

/// The ways to read a time of day from `columns`.
fn clocks<'a>(columns: &[&'a Column]) -> Vec<Vec<&'a Column>> {
    let titled = |list| columns.iter().copied().find(|column| column.is(list));
    let mut parts = Vec::from_iter(["hour", "minute", "second"].into_iter().map_while(titled));
    parts.truncate(if parts.iter().all(|part| part.is_whole()) { 3 } else { 1 });
    let has_clocks = |it: &Column| it.clocks * 2 > it.cells && !it.mentions("no-clock");
    let whole = columns.iter().filter(|it| it.is("clock") || (has_clocks(it) && !it.is("hour")));
    whole.map(|&it| vec![it]).chain([parts]).filter(|clock| !clock.is_empty()).collect()
}

fn is_half(column: &Column) -> bool {
    column.is("half") || column.has_only(|cell| words::is("am", cell) || words::is("pm", cell))
}

fn is_suffix(column: &Column) -> bool {
    let has_zones = column.has_only(|it| it.contains(['/', ':', 'T']) && Zone::parse(it).is_ok());
    let is_zone = column.mentions("zone") || (has_zones && !column.mentions("key"));
    is_half(column) || (is_zone && column.dates == 0)
}

fn joined(columns: &[&Column], row: &StringRecord, mark: &str) -> String {
    Vec::from_iter(columns.iter().map(|it| row.get(it.at).unwrap_or_default())).join(mark)
}
