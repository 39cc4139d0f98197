//! Finds the table in a file: its separator, its header, and its rows.

use super::{Cell, Choices, Stamp, quoted, title, words};
use crate::unit::Unit;
use csv::{ReaderBuilder, StringRecord, Trim};
use std::collections::BTreeSet;

/// A comma comes last, because it may be a decimal mark between other separators.
const SEPARATORS: [u8; 4] = [b'\t', b';', b'|', b','];
/// The first value must come within so many rows.
const ROWS_SEARCHED: usize = 200;
const TRANSPOSED: &str =
    "has times in place of titles in its header; transpose the table in a spreadsheet";
const NO_TABLE: &str = "has no table in its first 200 rows; a table has a header that names the columns, and rows \
                        with a time like 2026-09-21 14:00 and at least one number, with commas, semicolons or \
                        tabs between them; if the header is missing, add one";

/// The table of a file.
pub(super) struct Layout<'a> {
    text: &'a str,
    pub(super) choices: &'a Choices,
    pub(super) separator: u8,
    pub(super) header: StringRecord,
    /// A second row of the header, with the units. May be empty.
    pub(super) units: StringRecord,
    /// The rows above the first row of the table.
    pub(super) above: Vec<StringRecord>,
}

impl<'a> Layout<'a> {
    pub(super) fn find(text: &'a str, choices: &'a Choices) -> Result<Self, String> {
        let found = SEPARATORS.into_iter().find_map(|mark| Self::with(text, choices, mark));
        found.ok_or_else(|| {
            let mut firsts = SEPARATORS.into_iter().filter_map(|mark| records(text, mark).next());
            let has_times = firsts.any(|row| row.iter().filter_map(Stamp::parse).count() > 1);
            (if has_times { TRANSPOSED } else { NO_TABLE }).to_owned()
        })
    }

    fn with(text: &'a str, choices: &'a Choices, separator: u8) -> Option<Self> {
        let rows: Vec<_> = records(text, separator).take(ROWS_SEARCHED).collect();
        let tables = (0..rows.len()).filter(|&at| is_header(&rows[at])).filter_map(|at| {
            let (header, units) = match &rows[..=at] {
                [.., header, units] if are_units(units, header) => (header, units.clone()),
                _ => (&rows[at], StringRecord::new()),
            };
            let body = rows[at + 1..].iter().take_while(|row| !is_header(row));
            let body = Vec::from_iter(body.filter(|row| is_timed(row, header)));
            let (header, above) = (header.clone(), rows[..=at].to_vec());
            let layout = Self { text, choices, separator, header, units, above };
            (!body.is_empty()).then_some((layout, body))
        });
        let table = tables.reduce(|upper, lower| {
            let is_other = lower.0.header != upper.0.header && is_summary(&upper.1, lower.1[0]);
            if is_other { lower } else { upper }
        });
        table.map(|(layout, _)| layout)
    }

    /// The rows below the header. A logger that starts anew repeats its header.
    pub(super) fn all_rows(&self) -> impl Iterator<Item = StringRecord> {
        let rows = records(self.text, self.separator).skip(self.above.len());
        rows.filter(|row| *row != self.header && *row != self.units)
    }

    /// Refuses a second table that has a title of its own. It is probably that of another sensor.
    pub(super) fn check_is_alone(&self) -> Result<(), String> {
        let [.., first, _] = &self.above[..] else { return Ok(()) };
        let mut before = StringRecord::new();
        for row in records(self.text, self.separator).skip(self.above.len()) {
            let is_title = before.len() == first.len() && before != *first && is_aside(&before);
            if row == self.header && is_title && !words::are_in("total", &before[0]) {
                let reason = "begins another table; import each table as a file of its own";
                return Err(self.fault(&before, &before[0], reason));
            }
            before = row;
        }
        Ok(())
    }

    /// The rows with values.
    pub(super) fn rows(&self) -> impl Iterator<Item = StringRecord> {
        self.all_rows().filter(|row| !is_aside(row))
    }

    /// A message about a `text` in `row`.
    pub(super) fn fault(&self, row: &StringRecord, text: &str, reason: &str) -> String {
        format!("line {}: {} {reason}", self.line(row), quoted(text))
    }

    /// The number of the line on which `row` begins.
    pub(super) fn line(&self, row: &StringRecord) -> usize {
        // The reader's own count stops before empty lines, and in the middle of a line end of two bytes.
        let at = row.position().map_or(0, |position| position.byte() as usize);
        let (before, rest) = self.text.split_at_checked(at).unwrap_or((self.text, ""));
        let skipped = &rest[..rest.len() - rest.trim_start_matches(['\r', '\n']).len()];
        let end = if self.text.contains('\n') { '\n' } else { '\r' };
        1 + before.matches(end).count() + skipped.matches(end).count()
    }
}

fn has_time(row: &StringRecord) -> bool {
    row.iter().any(|cell| Stamp::parse(cell).or_else(|| Stamp::of_epoch(cell)).is_some())
}

fn is_header(row: &StringRecord) -> bool {
    let has_number = row.iter().any(|it| it.replace(',', ".").parse().is_ok_and(f64::is_finite));
    let names_time = row.iter().any(|cell| words::are_in("time", cell));
    let has_text = row.iter().any(|cell| Cell::of(cell) == Cell::Text);
    row.len() > 1 && has_text && !has_time(row) && (names_time || !has_number)
}

/// Whether `row` holds the units for the titles in the row `above` it.
fn are_units(row: &StringRecord, above: &StringRecord) -> bool {
    let is_time = |cell: &str| words::are_in("time", cell);
    let is_unit = |cell: &str| Unit::meant(cell).is_some() || title::unbracketed(cell) != cell;
    let lacks_time = row.iter().zip(above).any(|(cell, title)| cell.is_empty() && is_time(title));
    let mut cells = row.iter().enumerate().filter(|(_, cell)| !cell.is_empty());
    is_header(above)
        && cells.all(|(at, _)| above.get(at).is_some_and(|title| !title.is_empty()))
        && (!row.iter().any(is_time) || above.iter().any(is_time))
        && (lacks_time || row.iter().any(is_unit))
}

/// Whether `row` has a value and a time. A time that we cannot read counts, so that a message can quote it.
fn is_timed(row: &StringRecord, header: &StringRecord) -> bool {
    let is_time = |(cell, title): (&str, &str)| {
        let is_titled = words::are_in("time", title) && cell.contains(|c: char| c.is_ascii_digit());
        is_titled || Stamp::parse(cell).is_some()
    };
    let is_value = |cell| matches!(cell, Cell::Number(_) | Cell::State(_));
    row.len() > 1 && row.iter().zip(header).any(is_time) && row.iter().map(Cell::of).any(is_value)
}

/// Whether `rows` only sum up the table that begins with `next`. Each time has a label of its own before it, or
/// a single row has another form.
fn is_summary(rows: &[&StringRecord], next: &StringRecord) -> bool {
    let form = |row: &StringRecord| Vec::from_iter(row.iter().map(|it| Cell::of(it) == Cell::Text));
    let labels = rows.iter().filter_map(|row| {
        let label = row.iter().take_while(|cell| Stamp::parse(cell).is_none()).last();
        label.filter(|label| Cell::of(label) == Cell::Text)
    });
    let are_labelled = labels.collect::<BTreeSet<_>>().len() == rows.len();
    let differs = |row: &&StringRecord| row.len() != next.len() || form(row) != form(next);
    (are_labelled || rows.len() == 1) && rows.iter().all(differs)
}

/// Whether `row` is a sum, a comment or a lone remark, which loggers and spreadsheets put around the values.
pub(super) fn is_aside(row: &StringRecord) -> bool {
    let first = row.iter().find(|cell| !cell.is_empty()).unwrap_or_default();
    let is_lone = || row.iter().all(|cell| cell == first || cell.is_empty());
    !first.starts_with(|c: char| c.is_ascii_digit())
        && (first.starts_with('#') || words::are_in("total", first) || is_lone())
        && !has_time(row)
}

/// All rows but empty ones.
fn records(text: &str, separator: u8) -> impl Iterator<Item = StringRecord> {
    let mut reader = ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true).trim(Trim::All);
    // A flexible reader of valid text in memory has no errors.
    let rows = reader.from_reader(text.as_bytes()).into_records().flatten();
    rows.filter(|row| row.iter().any(|cell| !cell.is_empty()))
}
