//! Reads the rows of a table into series.

use super::{Cell, Column, Layout, Mark, Number, Order, Series, Time, Timeline, Value, Zone};
use super::{SERIES_MAX, check_count, keys, quoted, title};
use crate::unit::{Conversion, Unit};
use csv::StringRecord;
use std::collections::{BTreeMap, BTreeSet};

/// Values of one file. Each takes 32 bytes of memory.
const VALUES_MAX: usize = 100_000_000;
const TWO_MARKS: &str = "has a mark that may stand before decimals or between thousands; give \
                         --decimal point or --decimal comma";

/// The things that the user says about a file.
#[derive(Default)]
pub struct Choices {
    /// The file's name without its ending.
    pub stem: String,
    /// `NODE/PLUGIN`, the beginning of the series' names.
    pub prefix: Option<String>,
    /// The columns of the time.
    pub time: Vec<String>,
    /// Columns that say whose row it is.
    pub by: Vec<String>,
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
    /// The titles of the columns that say whose row it is.
    pub by: Vec<String>,
    /// In the order of the file.
    pub series: Vec<Series>,
    /// Everything that was left out.
    pub notes: Vec<String>,
}

impl Sheet {
    /// An error is the rest of a sentence that begins with the file's name.
    pub fn read(text: &str, choices: &Choices) -> Result<Self, String> {
        let (layout, mut notes) = (Layout::find(text, choices)?, Vec::new());
        let all = Column::all(&layout, &mut notes)?;
        // Only a row that was passed over can be the title of another table.
        if !notes.is_empty() {
            layout.check_is_alone()?;
        }
        let mut columns = Vec::from_iter(all.iter().filter(|it| !it.is_in(&choices.skipped)));
        let time = Time::choose(&columns, &choices.time)?;
        let timeline = Timeline::read(&layout, &time)?;
        columns.retain(|it| time.columns.iter().all(|part| part.at != it.at));
        let units = columns.extract_if(.., |it| has_units(it)).collect();
        let (keys, groups) = keys::choose(&columns, &timeline.moments, &choices.by)?;
        columns.retain(|it| keys.iter().all(|key| key.at != it.at));
        let has = |list| columns.iter().any(|column| column.is(list));
        let has_range = !keys.is_empty() && has("value") && has("min") && has("max");
        let range = columns.extract_if(.., |it| has_range && it.is("range")).collect();
        columns.retain(|it| is_series(it, &mut notes));
        let by = keys.iter().map(|column| column.title.clone()).collect();
        let plan = Plan { layout: &layout, time, values: columns, keys, units, range };
        let found = plan.read(&timeline.times_us(&groups), &groups)?;
        check_names(&found, &all, choices)?;
        let series = found.into_iter().filter_map(|it| it.finish(&plan, &mut notes).transpose());
        let series = series.collect::<Result<Vec<_>, _>>()?;
        if series.is_empty() {
            return Err(format!("has no series to import: {}", notes.join("; ")));
        }
        notes.extend(choices.skipped.iter().map(|name| left_out(name, "--skip names it")));
        Ok(Self { time: timeline.columns, zone: timeline.zone, by, series, notes })
    }
}

fn has_units(column: &Column) -> bool {
    let is_unit = |cell: &str| (cell.len() > 1 || cell == "%") && Unit::meant(cell).is_some();
    (column.is("unit") && !column.has_values()) || column.has_only(is_unit)
}

/// A column that is left out gets a note.
fn is_series(column: &Column, notes: &mut Vec<String>) -> bool {
    let reason = match column.cells {
        0 if column.title.is_empty() => return false,
        0 => "it holds no number",
        cells if column.dates + column.clocks == cells => "it holds other times",
        _ if !column.has_values() => "it holds text",
        _ if column.is("counter") && column.is_whole() => "it numbers the rows",
        _ => return true,
    };
    notes.push(left_out(&column.title, reason));
    false
}

fn left_out(title: &str, reason: &str) -> String {
    format!("{} is left out: {reason}", quoted(title))
}

/// The cells of one series.
#[derive(Default)]
struct Found {
    series: Series,
    has_number: bool,
    is_converted: bool,
    /// The first cell that is no value, and its row.
    fault: Option<(String, StringRecord)>,
}

impl Found {
    /// Takes the unit of the first value, if the title names none. None if `unit` is of another quantity.
    fn add(&mut self, mut value: Value, unit: &str) -> Option<()> {
        if self.series.unit.is_empty() && self.series.values.is_empty() {
            self.series.unit = title::spelt(unit);
        } else if !unit.is_empty() && unit != self.series.unit {
            value = value.converted(Conversion::between(&title::spelt(unit), &self.series.unit)?);
            self.is_converted |= title::spelt(unit) != self.series.unit;
        }
        self.series.values.push(value);
        Some(())
    }

    fn finish(self, plan: &Plan<'_>, notes: &mut Vec<String>) -> Result<Option<Series>, String> {
        let Self { mut series, has_number, is_converted, fault } = self;
        let Choices { skipped, units, .. } = plan.layout.choices;
        if skipped.iter().any(|name| series.is_called(name)) {
            return Ok(None);
        } else if fault.is_some() && !has_number {
            notes.push(left_out(&series.column, "it holds text"));
            return Ok(None);
        } else if let Some((cell, row)) = fault {
            let remedy = format!("correct or empty the cell, or give --skip {}", series.name);
            let reason = format!("is no number like the others of its series; {remedy}");
            return Err(plan.layout.fault(&row, &cell, &reason));
        }
        if let Some((_, unit)) = units.iter().rfind(|(name, _)| series.is_called(name)) {
            // Cells that name several units cannot all mean another one.
            if let Some(to) = Conversion::between(&series.unit, unit).filter(|_| is_converted) {
                series.values.iter_mut().for_each(|value| *value = value.converted(to));
            }
            series.unit.clone_from(unit);
        }
        series.settle(&plan.time.flags(), notes)?;
        Ok(Some(series))
    }
}

/// A misspelt name must not pass for a choice that took effect.
fn check_names(found: &[Found], columns: &[Column], choices: &Choices) -> Result<(), String> {
    let is_column = |name| columns.iter().any(|column| column.is_in(std::slice::from_ref(name)));
    let by = choices.by.iter().filter(|name| *name != keys::NONE);
    let names = by.chain(&choices.time).chain(&choices.skipped).filter(|&name| !is_column(name));
    let mut names = names.chain(choices.units.iter().map(|(name, _)| name));
    names.find(|name| !found.iter().any(|it| it.series.is_called(name))).map_or(Ok(()), |name| {
        Err(format!("has no column or series {}; --dry-run lists them", quoted(name)))
    })
}

/// The columns by their roles.
struct Plan<'a> {
    layout: &'a Layout<'a>,
    time: Time<'a>,
    values: Vec<&'a Column>,
    keys: Vec<&'a Column>,
    units: Vec<&'a Column>,
    /// The least and the greatest value.
    range: Vec<&'a Column>,
}

impl Plan<'_> {
    fn read(&self, times_us: &[u64], groups: &[u16]) -> Result<Vec<Found>, String> {
        check_count(self.values.iter().map(|column| column.cells).sum(), VALUES_MAX, "values")?;
        let (mut all, mut places) = (Vec::<Found>::new(), BTreeMap::new());
        let is_sole = self.values.len() == 1;
        let are_main = Vec::from_iter(self.values.iter().map(|it| is_sole || it.is("value")));
        for ((row, &time_us), group) in self.layout.rows().zip(times_us).zip(groups) {
            let text = |column: &Column| row.get(column.at).unwrap_or_default();
            for (column, &is_main) in self.values.iter().zip(&are_main) {
                let unit = self.units.iter().find(|it| is_main || it.at == column.at + 1);
                let unit = unit.map_or("", |it| unguarded(text(it)));
                let cell = Cell::of(text(column));
                // The columns of a plain table keep their order, also if the first row has gaps.
                if cell == Cell::Gap && !(self.keys.is_empty() && self.units.is_empty()) {
                    continue;
                }
                let place = places.entry((group, column.at, unit.to_owned()));
                let place = *place.or_insert_with(|| self.place(column, unit, &row, &mut all));
                check_count(all.len(), SERIES_MAX, "series")?;
                let found = &mut all[place];
                let added = match cell {
                    Cell::Gap => Some(()),
                    Cell::State(is_on) => found.add(Value::new(time_us, is_on.into(), &[]), ""),
                    Cell::Number(number) => {
                        let ends = self.range.iter().filter(|_| is_main);
                        let ends = ends.filter_map(|it| Some((Number::parse(text(it))?, it)));
                        let ends = ends.map(|(end, column)| self.value(&end, &row, column));
                        let ends = ends.collect::<Result<Vec<_>, _>>()?;
                        let value = Value::new(time_us, self.value(&number, &row, column)?, &ends);
                        found.has_number = true;
                        found.add(value, if number.unit.is_empty() { unit } else { number.unit })
                    }
                    _ => None,
                };
                if added.is_none() {
                    found.fault.get_or_insert_with(|| (text(column).into(), row.clone()));
                }
            }
        }
        Ok(all)
    }

    /// The place in `all` for the values of a column in rows like this one. Adds the series if it is new.
    fn place(&self, of: &Column, unit: &str, row: &StringRecord, all: &mut Vec<Found>) -> usize {
        let labels = self.keys.iter().map(|key| unguarded(row.get(key.at).unwrap_or_default()));
        let labels = Vec::from_iter(labels).join(" ");
        let is_named = !of.is("value") || self.keys.is_empty();
        let with = |labels: &str, own| format!("{labels} {}", if is_named { own } else { "" });
        let [column, name] = [with(&labels, &of.title), with(&title::legible(&labels), &of.name)]
            .map(|text| text.trim().to_owned());
        // An exported series comes back with its name and with each of its units.
        let is_exported = title::is_path(&name, 3);
        let unit = if unit.is_empty() { &of.unit } else { unit };
        let unit = if is_exported { unit.to_owned() } else { title::spelt(unit) };
        let is_long = !self.units.is_empty() || !self.keys.is_empty();
        let lower = column.to_lowercase();
        let is_same = |it: &Found| is_long && it.series.column.to_lowercase() == lower;
        let fits = |it: &Found| Conversion::between(&unit, &it.series.unit).is_some();
        if let Some(place) = all.iter().position(|it| is_same(it) && fits(it) && !is_exported) {
            return place;
        }
        let same = all.iter().find(|it| is_same(it) && is_exported);
        let name = same.map_or_else(|| free(self.name(&name), all), |it| it.series.name.clone());
        let series = Series { column, name, unit, values: Vec::new() };
        all.push(Found { series, ..Found::default() });
        all.len() - 1
    }

    fn value(&self, number: &Number<'_>, row: &StringRecord, of: &Column) -> Result<f64, String> {
        let has = |mark: &Mark| self.values.iter().any(|column| column.marks[*mark as usize]);
        // Between commas, a lone point is a decimal point, unless other numbers have decimal commas.
        let is_usual = self.layout.separator == b',' && !row[of.at].contains(',');
        let shown = || match [Mark::Point, Mark::Comma].map(|mark| Some(mark).filter(has)) {
            [Some(mark), None] | [None, Some(mark)] => Some(mark),
            _ => is_usual.then_some(Mark::Point),
        };
        let marked = || number.value(self.layout.choices.decimal.or_else(shown));
        let value = number.value(None).or_else(marked);
        value.ok_or_else(|| self.layout.fault(row, &row[of.at], TWO_MARKS))
    }

    /// The name for a series that the file calls `text`.
    fn name(&self, text: &str) -> String {
        let stem = Some(title::plain(&self.layout.choices.stem)).filter(|stem| !stem.is_empty());
        let of_file = format!("import/{}", stem.as_deref().unwrap_or("file"));
        let (own, last) = match text.rsplit_once('/').filter(|_| title::is_path(text, 3)) {
            Some((own, last)) => (own, last.to_owned()),
            None => (of_file.as_str(), title::plain(text)),
        };
        format!("{}/{last}", self.layout.choices.prefix.as_deref().unwrap_or(own))
    }
}

/// `name`, with a number behind it if another series has that name, or if its last part is empty.
fn free(name: String, others: &[Found]) -> String {
    let taken = BTreeSet::from_iter(others.iter().map(|other| &other.series.name));
    let (prefix, last) = name.rsplit_once('/').unwrap_or_default();
    let last = if last.is_empty() { "series" } else { last };
    let numbered = (2_usize..).map(|number| format!("{prefix}/{last:.58}-{number}"));
    let mut names = [format!("{prefix}/{last}")].into_iter().chain(numbered);
    names.find(|name| !taken.contains(name)).unwrap_or_default()
}

/// A text without the sign that `export --csv` puts before a text that looks like a formula.
fn unguarded(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| looks_like_formula(rest)).unwrap_or(cell)
}

/// Whether a spreadsheet would run `text`.
pub fn looks_like_formula(text: &str) -> bool {
    text.trim_start().starts_with(['=', '+', '-', '@']) || text.starts_with(['\t', '\r'])
}
