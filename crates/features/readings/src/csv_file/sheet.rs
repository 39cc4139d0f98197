//! Reads the rows of a table into series.

use super::column::Profile;
use super::keys::{self, Keys};
use super::timeline::describe_zone;
use super::{
    Cell, Column, Layout, List, Mark, Number, Order, Series, TimeColumns, Timeline, Value,
};
use super::{SERIES_MAX, Zone, check_count, name, quoted, title};
use crate::unit::{Conversion, Unit};
use csv::StringRecord;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum values per file. Each takes 32 bytes of memory.
const VALUES_MAX: usize = 100_000_000;
const TWO_MARKS: &str =
    "could have a decimal mark or a thousands separator; use --decimal point or --decimal comma";

/// The user's options for reading a file.
#[derive(Default)]
pub struct Choices {
    /// The file's name without its extension.
    pub stem: String,
    /// The `NODE/PLUGIN` prefix for series names.
    pub prefix: Option<String>,
    /// The time columns.
    pub time: Vec<String>,
    /// Columns that identify the series of a row.
    pub by: Vec<String>,
    /// The time zone for timestamps without one.
    pub zone: Option<Zone>,
    /// The fallback zone if neither the user nor the header specifies one.
    pub machine_zone: Option<Zone>,
    /// The field order for ambiguous dates.
    pub dates: Option<Order>,
    /// The decimal mark for ambiguous numbers.
    pub decimal: Option<Mark>,
    /// Names of columns or series, each with its unit.
    pub units: Vec<(String, String)>,
    /// Columns or series to leave out.
    pub skipped: Vec<String>,
    /// The current time. Later timestamps are rejected.
    pub now_us: u64,
}

/// A parsed CSV file.
#[derive(Debug)]
pub struct Sheet {
    /// Describes the time columns.
    pub time: String,
    /// Describes the zone and where it comes from.
    pub zone: String,
    /// The titles of the columns that identify the series of a row.
    pub by: Vec<String>,
    /// The series, in file order.
    pub series: Vec<Series>,
    /// Notes about anything that was skipped.
    pub notes: Vec<String>,
}

impl Sheet {
    /// Parses `text`. Error messages are phrased to follow the file name.
    pub fn read(text: &str, choices: &Choices) -> Result<Self, String> {
        let layout = Layout::find(text, choices)?;
        let profile = Profile::of(&layout)?;
        let mut notes = Vec::new();
        if let Some(row) = &profile.first_aside {
            // Only a row without values can be the caption of a second table.
            layout.check_single_table()?;
            notes.push(aside_note(&layout, row));
        }

        let mut columns: Vec<_> =
            profile.columns.iter().filter(|column| !column.is_named_in(&choices.skipped)).collect();
        let time = TimeColumns::choose(&columns, &choices.time)?;
        let timeline = Timeline::read(&layout, &time)?;
        columns.retain(|column| !time.contains(column));

        let table = Table::new(&layout, columns, &timeline, &mut notes)?;
        let times_us = timeline.times_us(&table.keys.groups, &layout, &time)?;
        let builders = table.read(&times_us)?;
        check_names(&builders, &profile.columns, choices)?;

        let mut all = Vec::new();
        for builder in builders {
            if choices.skipped.iter().any(|name| builder.series.is_called(name)) {
                continue;
            }
            if builder.holds_only_text() {
                notes.push(Omission::Text.note(&builder.series.column));
                continue;
            }
            let series = builder.finish(&layout)?;
            series.check(&time.flags())?;
            notes.extend(series.warnings());
            all.push(series);
        }
        if all.is_empty() {
            return Err(format!("has no series to import: {}", notes.join("; ")));
        }
        notes.extend(choices.skipped.iter().map(|name| Omission::Skipped.note(name)));
        Ok(Self {
            time: timeline.describe(&layout, &time),
            zone: describe_zone(timeline.zone.as_ref()),
            by: table.keys.columns.iter().map(|column| column.title.clone()).collect(),
            series: all,
            notes,
        })
    }
}

fn aside_note(layout: &Layout<'_>, row: &StringRecord) -> String {
    let text = row.iter().collect::<Vec<_>>().join(" ");
    layout.message(
        row,
        text.trim(),
        "is skipped, like every row that holds a total or only a remark",
    )
}

/// Rejects unknown names in options, so that a typo is not silently ignored.
fn check_names(
    builders: &[SeriesBuilder],
    columns: &[Column],
    choices: &Choices,
) -> Result<(), String> {
    let is_column = |name: &str| columns.iter().any(|column| column.is_called(name));
    let is_series = |name: &str| builders.iter().any(|builder| builder.series.is_called(name));
    let unknown =
        |name: &str| format!("has no column or series {}; --dry-run lists them", quoted(name));

    let by = choices.by.iter().filter(|name| *name != keys::NONE);
    for name in by.chain(&choices.time).chain(&choices.skipped) {
        if !is_column(name) && !is_series(name) {
            return Err(unknown(name));
        }
    }
    for (name, _unit) in &choices.units {
        if !is_series(name) {
            return Err(unknown(name));
        }
    }
    Ok(())
}

/// Why a column is not imported.
#[derive(Clone, Copy)]
enum Omission {
    Empty,
    Times,
    Text,
    RowNumbers,
    Skipped,
}

impl Omission {
    /// Returns why `column` is skipped, or `None` if it should be imported.
    fn of(column: &Column) -> Option<Self> {
        if column.cells == 0 {
            Some(Self::Empty)
        } else if column.dates + column.clocks == column.cells {
            Some(Self::Times)
        } else if !column.has_values() {
            Some(Self::Text)
        } else if column.is(List::Counter) && column.has_only_integers() {
            Some(Self::RowNumbers)
        } else {
            None
        }
    }

    fn note(self, title: &str) -> String {
        let reason = match self {
            Self::Empty => "it contains no numbers",
            Self::Times => "it contains times, not values",
            Self::Text => "it contains text",
            Self::RowNumbers => "it contains row numbers",
            Self::Skipped => "--skip names it",
        };
        format!("{} is left out: {reason}", quoted(title))
    }
}

/// Collects the cells of one series.
#[derive(Default)]
struct SeriesBuilder {
    series: Series,
    has_number: bool,
    /// Whether the cells had different units, and were converted to the first.
    has_mixed_units: bool,
    first_bad_cell: Option<BadCell>,
}

/// A cell that holds text, or a value of a different quantity than its series.
struct BadCell {
    text: String,
    row: StringRecord,
}

/// The unit of a value cannot be converted to the unit of its series.
struct IncompatibleUnit;

impl SeriesBuilder {
    /// Adds a value. If the title has no unit, the first value determines it.
    fn add(&mut self, mut value: Value, unit: &str) -> Result<(), IncompatibleUnit> {
        let series = &mut self.series;
        if series.unit.is_empty() && series.values.is_empty() {
            series.unit = title::usual_spelling(unit);
        } else if !unit.is_empty() && unit != series.unit {
            let unit = title::usual_spelling(unit);
            let conversion = Conversion::between(&unit, &series.unit).ok_or(IncompatibleUnit)?;
            value = value.converted(conversion);
            self.has_mixed_units |= unit != series.unit;
        }
        series.values.push(value);
        Ok(())
    }

    fn reject(&mut self, text: &str, row: &StringRecord) {
        self.first_bad_cell.get_or_insert_with(|| BadCell { text: text.into(), row: row.clone() });
    }

    fn holds_only_text(&self) -> bool {
        self.first_bad_cell.is_some() && !self.has_number
    }

    /// Applies `--unit`, and sorts the values.
    fn finish(self, layout: &Layout<'_>) -> Result<Series, String> {
        let mut series = self.series;
        if let Some(cell) = self.first_bad_cell {
            let remedy = format!("correct or clear the cell, or use --skip {}", series.name);
            let reason = format!("is not a number like the rest of its series; {remedy}");
            return Err(layout.message(&cell.row, &cell.text, &reason));
        }
        if let Some((_, unit)) =
            layout.choices.units.iter().rfind(|(name, _)| series.is_called(name))
        {
            // `--unit` usually corrects a wrong unit. But cells with several units cannot all be
            // mislabelled, so those are converted.
            if self.has_mixed_units
                && let Some(conversion) = Conversion::between(&series.unit, unit)
            {
                for value in &mut series.values {
                    *value = value.converted(conversion);
                }
            }
            series.unit.clone_from(unit);
        }
        series.sort();
        Ok(series)
    }
}

/// The columns other than the time, by role.
struct Table<'a> {
    layout: &'a Layout<'a>,
    keys: Keys<'a>,
    values: Vec<ValueColumn<'a>>,
    /// Whether any column holds units.
    has_unit_columns: bool,
}

/// A column of values, and the columns that describe its cells.
struct ValueColumn<'a> {
    column: &'a Column,
    unit: Option<&'a Column>,
    /// The minimum and the maximum, if the values are means.
    extremes: Vec<&'a Column>,
}

/// A key shared only by cells that belong to the same series.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CellSource {
    group: u16,
    column: usize,
    unit: String,
}

impl<'a> Table<'a> {
    /// Assigns a role to each column, and adds a note for each one that is skipped.
    fn new(
        layout: &'a Layout<'a>,
        mut columns: Vec<&'a Column>,
        timeline: &Timeline,
        notes: &mut Vec<String>,
    ) -> Result<Self, String> {
        let units: Vec<_> = columns.extract_if(.., |column| holds_units(column)).collect();
        let keys = keys::choose(&columns, &timeline.moments, &layout.choices.by)?;
        columns.retain(|column| keys.columns.iter().all(|key| key.at != column.at));

        let has = |list| columns.iter().any(|column| column.is(list));
        let has_means =
            !keys.columns.is_empty() && has(List::Value) && has(List::Min) && has(List::Max);
        let extremes: Vec<_> =
            columns.extract_if(.., |column| has_means && column.is(List::Range)).collect();

        let mut imported = Vec::new();
        for column in columns {
            match Omission::of(column) {
                None => imported.push(column),
                // Trailing separators produce an empty, untitled column.
                Some(Omission::Empty) if column.title.is_empty() => {}
                Some(omission) => notes.push(omission.note(&column.title)),
            }
        }

        let mut values = Vec::new();
        for &column in &imported {
            let is_main = imported.len() == 1 || column.is(List::Value);
            values.push(if is_main {
                ValueColumn { column, unit: units.first().copied(), extremes: extremes.clone() }
            } else {
                let unit = units.iter().copied().find(|unit| unit.at == column.at + 1);
                ValueColumn { column, unit, extremes: Vec::new() }
            });
        }
        Ok(Self { layout, keys, values, has_unit_columns: !units.is_empty() })
    }

    /// Whether one column can hold several series, which differ by key or by unit.
    fn is_long_format(&self) -> bool {
        self.has_unit_columns || !self.keys.columns.is_empty()
    }

    fn read(&self, times_us: &[u64]) -> Result<Vec<SeriesBuilder>, String> {
        let cells = self.values.iter().map(|values| values.column.cells).sum();
        check_count(cells, VALUES_MAX, "values")?;
        let mut builders = Vec::new();
        let mut indices = BTreeMap::new();
        for ((row, &time_us), &group) in self.layout.rows().zip(times_us).zip(&self.keys.groups) {
            for values in &self.values {
                let column = values.column;
                let cell = Cell::of(column.cell(&row));
                // In wide format, even an empty cell creates its series, to preserve column order.
                if cell == Cell::Gap && self.is_long_format() {
                    continue;
                }
                let unit = values.unit(&row);
                let source = CellSource { group, column: column.at, unit: unit.to_owned() };
                let index = *indices
                    .entry(source)
                    .or_insert_with(|| self.find_or_add_series(column, unit, &row, &mut builders));
                check_count(builders.len(), SERIES_MAX, "series")?;
                self.add_cell(&mut builders[index], &cell, values, &row, time_us)?;
            }
        }
        Ok(builders)
    }

    fn add_cell(
        &self,
        builder: &mut SeriesBuilder,
        cell: &Cell<'_>,
        values: &ValueColumn<'_>,
        row: &StringRecord,
        time_us: u64,
    ) -> Result<(), String> {
        let is_accepted = match cell {
            Cell::Gap => true,
            Cell::State(is_on) => {
                builder.add(Value::new(time_us, f64::from(*is_on), &[]), "").is_ok()
            }
            Cell::Number(number) => {
                let extremes = self.extremes(values, row)?;
                let mean = self.value(number, row, values.column)?;
                let unit = if number.unit.is_empty() { values.unit(row) } else { number.unit };
                builder.has_number = true;
                builder.add(Value::new(time_us, mean, &extremes), unit).is_ok()
            }
            Cell::Date(_) | Cell::Clock | Cell::Text => false,
        };
        if !is_accepted {
            builder.reject(values.column.cell(row), row);
        }
        Ok(())
    }

    fn extremes(&self, values: &ValueColumn<'_>, row: &StringRecord) -> Result<Vec<f64>, String> {
        let mut extremes = Vec::new();
        for column in &values.extremes {
            if let Some(number) = Number::parse(column.cell(row)) {
                extremes.push(self.value(&number, row, column)?);
            }
        }
        Ok(extremes)
    }

    fn value(
        &self,
        number: &Number<'_>,
        row: &StringRecord,
        column: &Column,
    ) -> Result<f64, String> {
        if let Some(value) = number.unambiguous_value() {
            return Ok(value);
        }
        let text = column.cell(row);
        let value = self.decimal_mark(text).and_then(|mark| number.value_with(mark));
        value.ok_or_else(|| self.layout.message(row, text, TWO_MARKS))
    }

    /// The decimal mark for the ambiguous number `text`: from `--decimal`, or else from the other numbers.
    fn decimal_mark(&self, text: &str) -> Option<Mark> {
        if let Some(mark) = self.layout.choices.decimal {
            return Some(mark);
        }
        let is_used = |mark| self.values.iter().any(|values| values.column.has_mark(mark));
        match (is_used(Mark::Point), is_used(Mark::Comma)) {
            (true, false) => Some(Mark::Point),
            (false, true) => Some(Mark::Comma),
            // In a comma-separated file, a lone point is a decimal point.
            _ if self.layout.separator == b',' && !text.contains(',') => Some(Mark::Point),
            _ => None,
        }
    }

    /// The index in `builders` of the series for the cells of `column` in rows like `row`.
    fn find_or_add_series(
        &self,
        column: &Column,
        unit: &str,
        row: &StringRecord,
        builders: &mut Vec<SeriesBuilder>,
    ) -> usize {
        let label = self.label(column, row);
        let unit = if unit.is_empty() { &column.unit } else { unit };
        // An exported series keeps its name and each of its units, without conversion.
        let is_exported = title::is_path(&label.name, 3);
        let unit = if is_exported { unit.to_owned() } else { title::usual_spelling(unit) };

        let lowercase_title = label.full_title.to_lowercase();
        let mut same_name = None;
        for (index, SeriesBuilder { series, .. }) in builders.iter().enumerate() {
            if !self.is_long_format() || series.column.to_lowercase() != lowercase_title {
                continue;
            }
            if is_exported {
                same_name = Some(series.name.clone());
                break;
            }
            if Conversion::between(&unit, &series.unit).is_some() {
                return index;
            }
        }
        let name =
            same_name.unwrap_or_else(|| unique_name(&self.series_name(&label.name), builders));
        let title = if is_exported { None } else { name::title(&label.bare_title) };
        let series = Series { column: label.full_title, name, title, unit, values: Vec::new() };
        builders.push(SeriesBuilder { series, ..SeriesBuilder::default() });
        builders.len() - 1
    }

    fn label(&self, column: &Column, row: &StringRecord) -> Label {
        let mut keys = Vec::new();
        let mut latin_keys = Vec::new();
        for key in &self.keys.columns {
            let text = unescaped(key.cell(row));
            keys.push(text);
            latin_keys.push(name::in_latin(text, key.labels.keys().map(|it| unescaped(it))));
        }
        let title = keys.join(" ");
        let name = name::with_hash_if_non_latin(&latin_keys.join(" "));
        // A title like `value` adds nothing to the keys.
        let names_column = keys.is_empty() || !column.is(List::Value);
        let joined = |of_keys: &str, of_column: &str| {
            let of_column = if names_column { of_column } else { "" };
            format!("{of_keys} {of_column}").trim().to_owned()
        };
        Label {
            full_title: joined(&title, &column.title),
            bare_title: joined(&title, &column.bare_title),
            name: joined(&name, &column.name),
        }
    }

    /// Builds the `NODE/PLUGIN/NAME` series name for the label `text`.
    fn series_name(&self, text: &str) -> String {
        let choices = self.layout.choices;
        if title::is_path(text, 3)
            && let Some((own_prefix, last)) = text.rsplit_once('/')
        {
            return format!("{}/{last}", choices.prefix.as_deref().unwrap_or(own_prefix));
        }
        let last = name::slug(&name::without_accents(text));
        if let Some(prefix) = &choices.prefix {
            return format!("{prefix}/{last}");
        }
        let stem = name::of(&choices.stem);
        let stem = if stem.is_empty() { "file" } else { &stem };
        format!("import/{stem}/{last}")
    }
}

impl ValueColumn<'_> {
    /// Returns this column's unit in `row`, which may be empty.
    fn unit<'r>(&self, row: &'r StringRecord) -> &'r str {
        self.unit.map_or("", |column| unescaped(column.cell(row)))
    }
}

/// A series label: its row keys followed by its column title.
struct Label {
    /// The complete title, used in messages.
    full_title: String,
    /// The title without the unit.
    bare_title: String,
    /// The text from which the series name is derived.
    name: String,
}

fn holds_units(column: &Column) -> bool {
    let is_unit = |cell: &str| (cell.len() > 1 || cell == "%") && Unit::meant(cell).is_some();
    (column.is(List::Unit) && !column.has_values()) || column.has_only(is_unit)
}

/// Appends a number to `name` if another series has it already. An empty last part becomes `series`.
fn unique_name(name: &str, others: &[SeriesBuilder]) -> String {
    let taken: BTreeSet<_> = others.iter().map(|other| &other.series.name).collect();
    let (prefix, last) = name.rsplit_once('/').unwrap_or_default();
    let last = if last.is_empty() { "series" } else { last };
    let mut candidate = format!("{prefix}/{last}");
    let mut number = 1;
    while taken.contains(&candidate) {
        number += 1;
        // The name is shortened, so that the number fits within the limit for names.
        candidate = format!("{prefix}/{last:.58}-{number}");
    }
    candidate
}

/// Removes the apostrophe that `export --csv` puts before text that looks like a formula.
fn unescaped(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| looks_like_formula(rest)).unwrap_or(cell)
}

/// Returns whether a spreadsheet would evaluate `text` as a formula.
pub fn looks_like_formula(text: &str) -> bool {
    text.trim_start().starts_with(['=', '+', '-', '@']) || text.starts_with(['\t', '\r'])
}
