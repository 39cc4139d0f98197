//! Finds the table in a file: its separator, its header, and its rows.

use super::{Cell, Choices, List, Stamp, quoted, title};
use crate::unit::Unit;
use csv::{ReaderBuilder, StringRecord, Trim};
use std::collections::BTreeSet;

/// Candidate separators. The comma is last, because it may be the decimal mark.
const SEPARATORS: [u8; 4] = *b"\t;|,";
/// Maximum number of rows to search for the first value.
const ROWS_SEARCHED: usize = 200;
const TRANSPOSED: &str =
    "has times instead of column names in its header; transpose the table in a spreadsheet";
const NO_TABLE: &str = "has no table in its first 200 rows; expected a header with column names, then rows with \
     a time like 2026-09-21 14:00 and at least one number, separated by commas, semicolons or tabs; if the \
     header is missing, add one";

/// The location and format of the table in a file.
pub(super) struct Layout<'a> {
    text: &'a str,
    pub(super) choices: &'a Choices,
    pub(super) separator: u8,
    pub(super) header: StringRecord,
    /// An optional second header row that holds units. May be empty.
    pub(super) units: StringRecord,
    /// The rows that precede the table body.
    pub(super) above: Vec<StringRecord>,
    /// Whether rows start with an untitled name column, as in R's output. If so, `header` and `units` are padded with
    /// an empty cell.
    has_row_names: bool,
}

/// A candidate table: a header followed by rows with times and values.
struct Candidate<'r> {
    header: &'r StringRecord,
    units: Option<&'r StringRecord>,
    /// The index of the row after the header and the units.
    body_start: usize,
    /// The rows with a time and a value, up to the next header. Never empty.
    body: Vec<&'r StringRecord>,
}

impl<'r> Candidate<'r> {
    /// The table whose header ends with the row `at`, if there is one.
    fn at(rows: &'r [StringRecord], at: usize) -> Option<Self> {
        if !is_header(&rows[at]) {
            return None;
        }
        let (header, units) = match &rows[..=at] {
            [.., header, units] if are_units(units, header) => (header, Some(units)),
            _ => (&rows[at], None),
        };
        let body_start = at + 1;
        let below = rows[body_start..].iter().take_while(|row| !is_header(row));
        let body: Vec<_> = below.filter(|row| has_time_and_value(row, header)).collect();
        if body.is_empty() {
            return None;
        }
        Some(Self { header, units, body_start, body })
    }

    /// Detects R-style row names. Checks that the time column is shifted, since an unquoted decimal comma also adds a
    /// cell.
    fn has_row_names(&self) -> bool {
        let times_below_titles = |row: &StringRecord, shift: usize| {
            let cells = self.header.iter().zip(row.iter().skip(shift));
            cells.filter(|(title, cell)| List::Time.occurs_in(title) && is_time(cell)).count()
        };
        self.body.iter().all(|row| {
            row.len() == self.header.len() + 1
                && times_below_titles(row, 1) > times_below_titles(row, 0)
        })
    }

    /// Whether this is only a summary above the real table, `lower`. In a summary, each time has its own
    /// label before it, or there is only one row; and no row is shaped like those of the real table.
    fn is_summary_of(&self, lower: &Self) -> bool {
        if self.header == lower.header {
            return false;
        }
        let labels: BTreeSet<_> =
            self.body.iter().filter_map(|row| label_before_time(row)).collect();
        let is_labelled = labels.len() == self.body.len();
        let has_other_shape = self.body.iter().all(|row| !have_same_shape(row, lower.body[0]));
        (is_labelled || self.body.len() == 1) && has_other_shape
    }
}

impl<'a> Layout<'a> {
    pub(super) fn find(text: &'a str, choices: &'a Choices) -> Result<Self, String> {
        for separator in SEPARATORS {
            if let Some(layout) = Self::with_separator(text, choices, separator) {
                return Ok(layout);
            }
        }
        let message = if is_transposed(text) { TRANSPOSED } else { NO_TABLE };
        Err(message.to_owned())
    }

    fn with_separator(text: &'a str, choices: &'a Choices, separator: u8) -> Option<Self> {
        let rows: Vec<_> = records(text, separator).take(ROWS_SEARCHED).collect();
        let mut candidates = (0..rows.len()).filter_map(|at| Candidate::at(&rows, at));
        let mut table = candidates.next()?;
        for lower in candidates {
            if table.is_summary_of(&lower) {
                table = lower;
            }
        }
        let has_row_names = table.has_row_names();
        let aligned = |row: &StringRecord| {
            let title_of_names = has_row_names.then_some("");
            title_of_names.into_iter().chain(row).collect::<StringRecord>()
        };
        Some(Self {
            text,
            choices,
            separator,
            header: aligned(table.header),
            units: table.units.map(aligned).unwrap_or_default(),
            above: rows[..table.body_start].to_vec(),
            has_row_names,
        })
    }

    /// Returns the rows below the header, skipping headers repeated after a logger restart.
    pub(super) fn all_rows(&self) -> impl Iterator<Item = StringRecord> {
        let rows = records(self.text, self.separator).skip(self.above.len());
        rows.filter(|row| !self.repeats(row, &self.header) && !self.repeats(row, &self.units))
    }

    /// Returns whether `row` repeats `heading`, ignoring any padding for row names.
    fn repeats(&self, row: &StringRecord, heading: &StringRecord) -> bool {
        row.iter().eq(heading.iter().skip(usize::from(self.has_row_names)))
    }

    /// Rejects a second table with a different caption, which probably belongs to another sensor.
    pub(super) fn check_single_table(&self) -> Result<(), String> {
        let [.., caption, _header] = &self.above[..] else { return Ok(()) };
        let mut previous = StringRecord::new();
        for row in records(self.text, self.separator).skip(self.above.len()) {
            if self.repeats(&row, &self.header) && is_other_caption(&previous, caption) {
                let reason = "begins another table; import each table as a separate file";
                return Err(self.message(&previous, &previous[0], reason));
            }
            previous = row;
        }
        Ok(())
    }

    /// The rows with values.
    pub(super) fn rows(&self) -> impl Iterator<Item = StringRecord> {
        self.all_rows().filter(|row| !is_aside(row))
    }

    /// Formats an error about `text`, with the row's line number.
    pub(super) fn message(&self, row: &StringRecord, text: &str, reason: &str) -> String {
        format!("line {}: {} {reason}", self.line(row), quoted(text))
    }

    /// The number of the line on which `row` begins.
    pub(super) fn line(&self, row: &StringRecord) -> usize {
        // The reader's position stops before empty lines, and between the CR and LF of a line ending.
        let at = row.position().map_or(0, |position| position.byte() as usize);
        let (before, rest) = self.text.split_at_checked(at).unwrap_or((self.text, ""));
        let skipped = &rest[..rest.len() - rest.trim_start_matches(['\r', '\n']).len()];
        let end = if self.text.contains('\n') { '\n' } else { '\r' };
        1 + before.matches(end).count() + skipped.matches(end).count()
    }
}

/// Whether the first row has several times, so that time runs from left to right.
fn is_transposed(text: &str) -> bool {
    let mut first_rows =
        SEPARATORS.into_iter().filter_map(|separator| records(text, separator).next());
    first_rows.any(|row| row.iter().filter_map(Stamp::parse).count() > 1)
}

fn is_text(cell: &str) -> bool {
    Cell::of(cell) == Cell::Text
}

fn is_time(cell: &str) -> bool {
    matches!(Cell::of(cell), Cell::Date(_) | Cell::Clock) || Stamp::of_epoch(cell).is_some()
}

fn has_time(row: &StringRecord) -> bool {
    row.iter().any(|cell| Stamp::parse(cell).is_some() || Stamp::of_epoch(cell).is_some())
}

fn names_time(row: &StringRecord) -> bool {
    row.iter().any(|cell| List::Time.occurs_in(cell))
}

fn is_header(row: &StringRecord) -> bool {
    let has_number = row.iter().any(|it| it.replace(',', ".").parse().is_ok_and(f64::is_finite));
    let has_text = row.iter().any(is_text);
    row.len() > 1 && has_text && !has_time(row) && (names_time(row) || !has_number)
}

/// Whether `row` holds the units for the titles in the row `above` it.
fn are_units(row: &StringRecord, above: &StringRecord) -> bool {
    if !is_header(above) || (names_time(row) && !names_time(above)) {
        return false;
    }
    let has_title = |at| above.get(at).is_some_and(|title| !title.is_empty());
    let all_have_titles = row.iter().enumerate().all(|(at, cell)| cell.is_empty() || has_title(at));
    let is_empty_below_time =
        row.iter().zip(above).any(|(cell, title)| cell.is_empty() && List::Time.occurs_in(title));
    let has_unit =
        row.iter().any(|cell| Unit::meant(cell).is_some() || title::unbracketed(cell) != cell);
    all_have_titles && (is_empty_below_time || has_unit)
}

/// Returns whether `row` looks like data. Malformed times are accepted, so that a later error can quote them.
fn has_time_and_value(row: &StringRecord, header: &StringRecord) -> bool {
    let may_be_time = |(cell, title): (&str, &str)| {
        let has_digit = cell.contains(|c: char| c.is_ascii_digit());
        (has_digit && List::Time.occurs_in(title)) || Stamp::parse(cell).is_some()
    };
    let is_value = |cell: &str| matches!(Cell::of(cell), Cell::Number(_) | Cell::State(_));
    row.len() > 1 && row.iter().zip(header).any(may_be_time) && row.iter().any(is_value)
}

fn label_before_time(row: &StringRecord) -> Option<&str> {
    let cell = row.iter().take_while(|cell| Stamp::parse(cell).is_none()).last()?;
    is_text(cell).then_some(cell)
}

/// Whether both rows have text in the same columns.
fn have_same_shape(a: &StringRecord, b: &StringRecord) -> bool {
    a.iter().map(is_text).eq(b.iter().map(is_text))
}

/// Whether `row` is a caption like the `first` one, but with different text.
fn is_other_caption(row: &StringRecord, first: &StringRecord) -> bool {
    row.len() == first.len() && row != first && is_aside(row) && !List::Total.occurs_in(&row[0])
}

/// Whether `row` is a total, a comment or a lone remark, which loggers and spreadsheets put around the values.
pub(super) fn is_aside(row: &StringRecord) -> bool {
    let first = row.iter().find(|cell| !cell.is_empty()).unwrap_or_default();
    if first.starts_with(|c: char| c.is_ascii_digit()) {
        return false;
    }
    let is_comment = first.starts_with('#');
    let is_lone_remark = row.iter().all(|cell| cell == first || cell.is_empty());
    (is_comment || is_lone_remark || List::Total.occurs_in(first)) && !has_time(row)
}

/// All non-empty rows.
fn records(text: &str, separator: u8) -> impl Iterator<Item = StringRecord> {
    let mut reader = ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true).trim(Trim::All);
    // `flatten` drops nothing, because a flexible reader cannot fail on valid in-memory text.
    let rows = reader.from_reader(text.as_bytes()).into_records().flatten();
    rows.filter(|row| row.iter().any(|cell| !cell.is_empty()))
}
