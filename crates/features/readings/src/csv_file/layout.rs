//! Finds the table in a file: its separator, its header, and its first row.

use super::{
    columns,
    moment::{self, Stamp},
    number::Number,
};
use csv::{ReaderBuilder, StringRecord, Trim};

/// A comma comes last, because it may be a decimal mark between other separators.
const SEPARATORS: [u8; 4] = [b'\t', b';', b'|', b','];
/// The first value must come within so many rows.
const ROWS_SEARCHED: usize = 200;
/// Words in the title of a column with numbers since the Unix epoch.
const TIME_WORDS: [&str; 6] = ["time", "date", "epoch", "unix", "zeit", "ts"];

/// The table of a file.
pub(super) struct Layout<'a> {
    text: &'a str,
    pub(super) separator: u8,
    pub(super) header: StringRecord,
    /// A second row of the header, with the units.
    pub(super) units: Option<StringRecord>,
    pub(super) time: Time,
    /// Rows above the first row of the table.
    above: usize,
}

/// The columns that hold the time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Time {
    Whole(usize),
    /// The date and the time of day.
    Apart(usize, usize),
    Epoch(usize),
}

impl Time {
    fn of(row: &StringRecord) -> Option<Self> {
        let Some(date) = row.iter().position(|cell| Stamp::parse(cell).is_some()) else {
            return row.iter().position(|cell| Stamp::of_epoch(cell).is_some()).map(Self::Epoch);
        };
        let clock = row.iter().position(|cell| moment::clock(cell).is_some());
        Some(match clock.filter(|_| !row[date].contains(':')) {
            Some(clock) => Self::Apart(date, clock),
            None => Self::Whole(date),
        })
    }

    pub(super) fn columns(self) -> Vec<usize> {
        match self {
            Self::Whole(at) | Self::Epoch(at) => vec![at],
            Self::Apart(date, clock) => vec![date, clock],
        }
    }

    /// The cells of these columns, as one text.
    pub(super) fn text(self, row: &StringRecord) -> String {
        let cells = self.columns().into_iter().map(|at| row.get(at).unwrap_or_default());
        cells.collect::<Vec<_>>().join(" ")
    }

    pub(super) fn stamp(self, row: &StringRecord) -> Option<Stamp> {
        match self {
            Self::Whole(at) => Stamp::parse(row.get(at)?),
            Self::Apart(_, clock) if row.get(clock)?.is_empty() => None,
            Self::Apart(..) => Stamp::parse(&self.text(row)),
            Self::Epoch(at) => Stamp::of_epoch(row.get(at)?),
        }
    }
}

impl<'a> Layout<'a> {
    pub(super) fn find(text: &'a str) -> Result<Self, String> {
        let found = SEPARATORS.into_iter().find_map(|separator| Self::with(text, separator));
        found.ok_or_else(|| {
            format!(
                "has no table in its first {ROWS_SEARCHED} rows; a table has a header that names the columns, \
                 and rows with a time like 2026-09-21 14:00 and at least one number, with commas, semicolons \
                 or tabs between them; if the header is missing, add one"
            )
        })
    }

    fn with(text: &'a str, separator: u8) -> Option<Self> {
        let rows: Vec<_> = records(text, separator).take(ROWS_SEARCHED).collect();
        (1..rows.len()).find_map(|at| {
            let time = Time::of(&rows[at])?;
            let is_timed = |row: &StringRecord| time.stamp(row).is_some();
            let mut others =
                rows[at].iter().enumerate().filter(|(at, _)| !time.columns().contains(at));
            let (number, _) = others.find(|(_, cell)| Number::parse(cell).is_some())?;
            // A title above the header may hold a date too, but the next row has none in the same place.
            if !rows.get(at + 1).is_none_or(is_timed) {
                return None;
            }
            let has_value = |row: &StringRecord| row.get(number).and_then(Number::parse).is_some();
            let first = rows.iter().position(|row| is_timed(row) && has_value(row))?;
            // Rows above it may lack a value, or have a wrong time. Neither makes them a header.
            let is_header =
                |row: &StringRecord| !is_timed(row) && !row.get(number).is_some_and(is_bare_number);
            let above = rows[..first].iter().rposition(is_header)? + 1;
            let (header, units) = match &rows[..above] {
                [.., header, units] if columns::are_units(units, header, time) => {
                    (header, Some(units))
                }
                [.., header] => (header, None),
                [] => return None,
            };
            let (header, units) = (header.clone(), units.cloned());
            Some(Self { text, separator, header, units, time, above }).filter(Self::has_titles)
        })
    }

    fn has_titles(&self) -> bool {
        let is_title = |cell: &str| !cell.is_empty() && !is_bare_number(cell);
        let title = self.time.text(&self.header).to_lowercase();
        let names_time = TIME_WORDS.iter().any(|word| title.contains(word));
        self.header.len() > 1
            && self.header.iter().any(is_title)
            && (names_time || !matches!(self.time, Time::Epoch(_)))
    }

    /// The rows of the table. A logger that starts anew repeats its header.
    pub(super) fn rows(&self) -> impl Iterator<Item = StringRecord> {
        let rows = records(self.text, self.separator).skip(self.above);
        rows.filter(|row| *row != self.header && Some(row) != self.units.as_ref())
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

fn is_bare_number(cell: &str) -> bool {
    Number::parse(cell).is_some_and(|number| number.unit.is_empty())
}

/// All rows but empty ones.
fn records(text: &str, separator: u8) -> impl Iterator<Item = StringRecord> {
    let mut reader = ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true).trim(Trim::All);
    // A flexible reader of valid text in memory has no errors.
    let rows = reader.from_reader(text.as_bytes()).into_records().flatten();
    rows.filter(|row| row.iter().any(|cell| !cell.is_empty()))
}
