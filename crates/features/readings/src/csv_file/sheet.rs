//! Reads the rows of a table into series.

use super::{
    columns::{self, Column, Long, Shape},
    layout::Layout,
    moment::{Order, Zone},
    number::{self, Mark, Number},
    quoted,
    series::{Series, Value},
    timeline::Timeline,
};
use althing_operations::shown;
use csv::StringRecord;
use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
};

/// Values of one file. Each takes 32 bytes of memory.
const VALUES_MAX: usize = 100_000_000;
/// Columns or series of one file.
const SERIES_MAX: usize = 1_024;

/// The things that the user says about a file.
#[derive(Default)]
pub struct Choices {
    /// The file's name without its ending.
    pub stem: String,
    /// `NODE/PLUGIN`, the beginning of the series' names.
    pub prefix: Option<String>,
    /// The zone of times that name none.
    pub zone: Option<Zone>,
    /// The zone that counts if neither the user nor the header names one.
    pub machine_zone: Option<Zone>,
    /// For dates with two meanings.
    pub dates: Option<Order>,
    /// For numbers with two meanings.
    pub decimal: Option<Mark>,
    /// Names of columns or series, each with its unit.
    pub units: Vec<(String, String)>,
    /// Columns or series to leave out.
    pub skipped: Vec<String>,
    /// Later times are refused.
    pub now_us: u64,
}

/// A file as it was understood.
#[derive(Debug)]
pub struct Sheet {
    /// The columns of the time, in words.
    pub time: String,
    /// The zone and its source, in words.
    pub zone: String,
    /// In the order of the file.
    pub series: Vec<Series>,
    /// Everything that was left out.
    pub notes: Vec<String>,
}

impl Sheet {
    /// An error is the rest of a sentence that begins with the file's name.
    pub fn read(text: &str, choices: &Choices) -> Result<Self, String> {
        let layout = Layout::find(text)?;
        let shape = Shape::of(&layout);
        let timeline = Timeline::read(&layout, choices, matches!(shape, Shape::Long(_)))?;
        let mut reader = Reader { layout: &layout, choices, mark: OnceCell::new(), count: 0 };
        let found = match &shape {
            Shape::Wide(columns) => reader.wide(columns, &timeline.times_us)?,
            Shape::Long(columns) => reader.long(columns, &timeline.times_us)?,
        };
        check_names(&found, choices)?;
        let (mut series, mut notes) = (Vec::new(), Vec::new());
        for found in found {
            series.extend(found.finish(&layout, choices, &mut notes)?);
        }
        if series.is_empty() {
            return Err(format!("has no series to import: {}", notes.join("; ")));
        }
        Ok(Self { time: timeline.columns, zone: timeline.zone, series, notes })
    }
}

/// The cells of a column, or of the rows that name one series.
struct Found {
    series: Series,
    counts_rows: bool,
    texts: usize,
    /// The first cell that is no number, and its row.
    text: Option<(String, StringRecord)>,
}

impl Found {
    fn new(column: &str, name: String, unit: String) -> Self {
        let series = Series { column: column.into(), name, unit, values: Vec::new() };
        Self { series, counts_rows: false, texts: 0, text: None }
    }

    /// Takes the unit of the first number, if the title names none. Other numbers must agree with it.
    fn takes_unit(&mut self, unit: &str) -> bool {
        if self.series.unit.is_empty() && self.series.values.is_empty() {
            self.series.unit = columns::spelt(unit);
        }
        unit.is_empty() || columns::spelt(unit) == self.series.unit
    }

    fn finish(
        self,
        layout: &Layout<'_>,
        choices: &Choices,
        notes: &mut Vec<String>,
    ) -> Result<Option<Series>, String> {
        let Self { mut series, counts_rows, texts, text } = self;
        let reason = match text {
            _ if choices.skipped.iter().any(|name| series.is_called(name)) => {
                Some("--skip names it")
            }
            _ if texts > series.values.len() => Some("it holds text"),
            _ if series.values.is_empty() => Some("it holds no number"),
            _ if counts_rows => Some("it has no title, or numbers the rows"),
            Some((cell, row)) => {
                return Err(format!(
                    "line {}: {} is no number like the others of {}; correct or empty the cell, or leave the \
                     series out with --skip",
                    layout.line(&row),
                    quoted(&cell),
                    quoted(&series.column)
                ));
            }
            None => None,
        };
        if let Some(reason) = reason {
            let is_blank = series.column.is_empty() && series.values.is_empty() && texts == 0;
            notes.extend(
                (!is_blank).then(|| format!("{} is left out: {reason}", quoted(&series.column))),
            );
            return Ok(None);
        }
        if let Some((_, unit)) = choices.units.iter().rfind(|(name, _)| series.is_called(name)) {
            series.unit.clone_from(unit);
        }
        series.settle(notes)?;
        Ok(Some(series))
    }
}

/// A misspelt name must not pass for a choice that took effect.
fn check_names(found: &[Found], choices: &Choices) -> Result<(), String> {
    let mut names = choices.skipped.iter().chain(choices.units.iter().map(|(name, _)| name));
    match names.find(|name| !found.iter().any(|found| found.series.is_called(name))) {
        Some(name) => {
            Err(format!("has no column or series {}; --dry-run lists them", quoted(name)))
        }
        None => Ok(()),
    }
}

struct Reader<'a> {
    layout: &'a Layout<'a>,
    choices: &'a Choices,
    /// The decimal mark of the file, once a number has needed it.
    mark: OnceCell<Option<Mark>>,
    count: usize,
}

impl Reader<'_> {
    fn wide(&mut self, columns: &[Column], times_us: &[u64]) -> Result<Vec<Found>, String> {
        check_count(columns.len(), SERIES_MAX, "columns")?;
        let mut all = Vec::new();
        for column in columns {
            let name = free(format!("{}/{}", self.prefix(), column.name), &all);
            let found = Found::new(&column.title, name, column.unit.clone());
            all.push(Found { counts_rows: column.counts_rows(), ..found });
        }
        for (row, &time_us) in self.layout.rows().zip(times_us) {
            for (column, found) in columns.iter().zip(&mut all) {
                self.take(found, &row, column.at, time_us)?;
            }
        }
        Ok(all)
    }

    fn long(&mut self, columns: &Long, times_us: &[u64]) -> Result<Vec<Found>, String> {
        let (mut all, mut places) = (Vec::<Found>::new(), BTreeMap::new());
        for (row, &time_us) in self.layout.rows().zip(times_us) {
            let text = |at: usize| unguarded(row.get(at).unwrap_or_default()).to_owned();
            let key = (text(columns.series), columns.unit.map(text).unwrap_or_default());
            let place = *places.entry(key).or_insert_with_key(|(title, unit)| {
                let same = all.iter().find(|found| found.series.column == *title);
                let name = same
                    .map_or_else(|| free(self.name(title), &all), |same| same.series.name.clone());
                // The unit of an exported series comes back as it is.
                let unit =
                    if columns::is_path(title, 3) { unit.clone() } else { columns::spelt(unit) };
                all.push(Found::new(title, name, unit));
                all.len() - 1
            });
            check_count(all.len(), SERIES_MAX, "series")?;
            let Some(value) = self.take(&mut all[place], &row, columns.value, time_us)? else {
                continue;
            };
            for (end, at) in value.range.iter_mut().zip(columns.range.into_iter().flatten()) {
                let number = row.get(at).and_then(Number::parse);
                *end = number.map_or(Ok(*end), |number| self.value(&number, &row, at))?;
            }
            // The last digit of a mean of means may lie outside.
            value.range = [value.range[0].min(value.mean), value.range[1].max(value.mean)];
        }
        Ok(all)
    }

    /// Adds the cell `at` of `row` to `found`. If the cell holds a number, gives the new value.
    fn take<'f>(
        &mut self,
        found: &'f mut Found,
        row: &StringRecord,
        at: usize,
        time_us: u64,
    ) -> Result<Option<&'f mut Value>, String> {
        let Some(cell) = row.get(at).filter(|cell| !number::is_missing(cell)) else {
            return Ok(None);
        };
        let Some(number) = Number::parse(cell).filter(|number| found.takes_unit(number.unit))
        else {
            found.texts += 1;
            found.text.get_or_insert_with(|| (cell.into(), row.clone()));
            return Ok(None);
        };
        let mean = self.value(&number, row, at)?;
        self.count += 1;
        check_count(self.count, VALUES_MAX, "values")?;
        found.series.values.push(Value { time_us, mean, range: [mean; 2] });
        Ok(found.series.values.last_mut())
    }

    fn value(&self, number: &Number<'_>, row: &StringRecord, at: usize) -> Result<f64, String> {
        let mark =
            || self.choices.decimal.or_else(|| *self.mark.get_or_init(|| mark_of(self.layout)));
        // Between commas, a lone point is a decimal point, unless other numbers have decimal commas.
        let usual =
            (self.layout.separator == b',' && !row[at].contains(',')).then_some(Mark::Point);
        number.value(None).or_else(|| number.value(mark().or(usual))).ok_or_else(|| {
            format!(
                "line {}: the mark in {} may stand before decimals or between thousands; give --decimal point \
                 or --decimal comma",
                self.layout.line(row),
                quoted(&row[at])
            )
        })
    }

    fn prefix(&self) -> String {
        let of_file = || match columns::plain(&self.choices.stem) {
            stem if stem.is_empty() => "import/file".to_owned(),
            stem => format!("import/{stem}"),
        };
        self.choices.prefix.clone().unwrap_or_else(of_file)
    }

    /// The name for a series that a row calls `title`.
    fn name(&self, title: &str) -> String {
        match title.rsplit_once('/').filter(|_| columns::is_path(title, 3)) {
            Some(_) if self.choices.prefix.is_none() => title.to_owned(),
            Some((_, name)) => format!("{}/{name}", self.prefix()),
            None => format!("{}/{}", self.prefix(), columns::plain(title)),
        }
    }
}

/// The decimal mark, if all numbers that show one show the same.
fn mark_of(layout: &Layout<'_>) -> Option<Mark> {
    let (times, mut found) = (layout.time.columns(), None);
    for row in layout.rows() {
        let cells = row.iter().enumerate().filter(|(at, _)| !times.contains(at));
        for mark in cells.filter_map(|(_, cell)| Number::parse(cell)?.mark()) {
            if *found.get_or_insert(mark) != mark {
                return None;
            }
        }
    }
    found
}

/// `name`, with a number behind it if another series has that name, or if its last part is empty.
fn free(name: String, others: &[Found]) -> String {
    let taken: BTreeSet<_> = others.iter().map(|other| other.series.name.as_str()).collect();
    let (prefix, last) = name.rsplit_once('/').unwrap_or_default();
    let last = if last.is_empty() { "series" } else { last };
    let numbered = (2_usize..).map(|number| format!("{prefix}/{last:.58}-{number}"));
    let mut names = [format!("{prefix}/{last}")].into_iter().chain(numbered);
    names.find(|name| !taken.contains(name.as_str())).unwrap_or_default()
}

/// A text without the sign that `export --csv` puts before a text that looks like a formula.
fn unguarded(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| looks_like_formula(rest)).unwrap_or(cell)
}

/// Whether a spreadsheet would run `text`.
pub fn looks_like_formula(text: &str) -> bool {
    text.trim_start().starts_with(['=', '+', '-', '@']) || text.starts_with(['\t', '\r'])
}

fn check_count(count: usize, max: usize, things: &str) -> Result<(), String> {
    match count > max {
        true => {
            Err(format!("has more than {} {things}; split the file", shown::number(max as u64)))
        }
        false => Ok(()),
    }
}
