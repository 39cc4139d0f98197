//! The rows of a receipt, as printed.

use super::{
    Scan,
    amounts::{self, Amount},
    currency, dates,
    words::Words,
};
use crate::receipt::{Field, Source};
use althing_sdk::extension::ops::OcrSource;

/// The maximum number of rows read: about 80 pages.
pub(super) const ROWS_MAX: usize = 4_000;
const ROW_CHARS_MAX: usize = 300;
/// Below this confidence, OCR has often misread a character.
const CONFIDENCE_MIN: f64 = 0.8;
const CLEAR_MIN: f64 = 0.9;

#[derive(Debug)]
pub(super) struct Row {
    /// The 1-based line number in `ocr.txt`.
    pub(super) line: usize,
    /// Cells are separated by two spaces.
    pub(super) text: String,
    pub(super) words: Words,
    pub(super) amounts: Vec<Amount>,
    /// The text was recognized from pixels, so any digit may be wrong.
    pub(super) is_seen: bool,
    /// OCR is unsure of a number in this row.
    pub(super) is_faint: bool,
    /// OCR is unsure of the whole row, as with a logo or handwriting.
    pub(super) is_blurred: bool,
}

impl Row {
    pub(super) fn cells(&self) -> impl Iterator<Item = &str> {
        self.text.split("  ").map(str::trim).filter(|cell| !cell.is_empty())
    }

    pub(super) fn source(&self) -> Source {
        Source { line: Some(self.line), text: self.text.clone() }
    }

    pub(super) fn field<T>(&self, value: T) -> Field<T> {
        Field { value, source: self.source() }
    }
}

/// Splits the scan into rows, skipping empty ones.
pub(super) fn of(scan: &Scan) -> Vec<Row> {
    let mut rows: Vec<_> = scan.text.lines().take(ROWS_MAX).map(|text| (text, vec![])).collect();
    for line in &scan.lines {
        if let Some((_, cells)) = rows.get_mut(line.row as usize) {
            cells.push(line);
        }
    }
    let is_seen = scan.pages.iter().any(|page| page.source == OcrSource::Pixels);
    let rows = rows.into_iter().zip(1..).map(|((text, cells), line)| {
        let joined = cells.iter().map(|cell| cell.text.as_str()).collect::<Vec<_>>().join("  ");
        let text = if cells.is_empty() { text } else { &joined };
        let text: String = text.trim().chars().take(ROW_CHARS_MAX).map(plain).collect();
        let text = if is_seen { with_zeros(&text) } else { text };
        let is_faint = cells.iter().any(|cell| {
            cell.confidence < CONFIDENCE_MIN && cell.text.matches(char::is_numeric).count() > 2
        });
        let is_blurred = is_seen && cells.iter().all(|cell| cell.confidence < CLEAR_MIN);
        let (words, amounts) = (Words::of(&text), amounts::of(&text));
        Row { line, words, amounts, text, is_seen, is_faint, is_blurred }
    });
    let mut rows: Vec<_> = rows.filter(|row| !row.text.is_empty()).collect();
    drop_times(&mut rows);
    currency::drop_converted(&mut rows);
    rows
}

/// Discards times parsed as amounts. If amounts use a decimal comma, "18.30" next to a date is a time.
fn drop_times(rows: &mut [Row]) {
    let has_comma = |row: &Row| {
        let mut numbers = row.amounts.iter().map(|amount| row.text[amount.span.clone()].as_bytes());
        numbers.any(|number| matches!(number, [.., b',', _, _]))
    };
    if !rows.iter().any(has_comma) {
        return;
    }
    for row in rows.iter_mut().filter(|row| dates::first(row).is_some()) {
        row.amounts.retain(|amount| {
            let number = row.text[amount.span.clone()].as_bytes();
            !matches!(number, [b'0'..=b'2', _, b'.', b'0'..=b'5', _])
        });
    }
}

/// Replaces the letter O with zero in otherwise numeric words, fixing OCR errors like "1O,50" and "24.O3.2025".
fn with_zeros(text: &str) -> String {
    let words = text.split_inclusive([' ', ':']).map(|word| {
        let is_number = word.chars().all(|c| c == 'O' || !c.is_alphabetic())
            && word.matches(char::is_numeric).count() > 1
            && word.contains(['.', ',', '/']);
        if is_number { word.replace('O', "0") } else { word.to_owned() }
    });
    words.collect()
}

fn plain(c: char) -> char {
    match c {
        '−' | '–' | '‐' | '‑' => '-',
        '’' => '\'',
        // Chinese and Japanese text uses full-width forms.
        '！'..='～' => char::from((u32::from(c) - 0xfee0) as u8),
        _ if c.is_whitespace() => ' ',
        _ => c,
    }
}
