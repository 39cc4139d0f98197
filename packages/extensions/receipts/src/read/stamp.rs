//! Extracts the time of purchase and the receipt number.

use super::{rows::Row, words::Words};
use crate::receipt::{self, Field};

const NUMBERED: &str = include_str!("../../lists/numbered.txt");

/// Finds the time printed closest to the date. Times further away are often opening hours.
pub(super) fn time(rows: &[Row], date_line: Option<usize>) -> Option<Field<String>> {
    let date_line = date_line?;
    let near = rows.iter().filter(|row| row.line.abs_diff(date_line) <= 2);
    let times = near.filter_map(|row| Some((row, clock(&row.text)?)));
    times.min_by_key(|(row, _)| row.line.abs_diff(date_line)).map(|(row, time)| row.field(time))
}

/// Whether `text` begins like `:45`.
pub(super) fn is_minutes(text: &str) -> bool {
    matches!(text.as_bytes(), [b':', b'0'..=b'5', b'0'..=b'9', ..])
}

/// The first time in `text`, like `17:45`.
pub(super) fn clock(text: &str) -> Option<String> {
    text.match_indices(':').find_map(|(at, _)| {
        let (before, after) = text.split_at(at);
        let digits = before.bytes().rev().take(2).take_while(u8::is_ascii_digit).count();
        let hour = before[at - digits..].parse::<u8>().ok().filter(|hour| *hour < 24)?;
        let hour = match Words::of(after) {
            words if words.position("pm") == Some(0) => hour % 12 + 12,
            words if words.position("am") == Some(0) && hour == 12 => 0,
            _ => hour,
        };
        is_minutes(after).then(|| format!("{hour:02}{}", &after[..3]))
    })
}

pub(super) fn number(rows: &[Row]) -> Option<Field<String>> {
    rows.iter().filter(|row| row.amounts.is_empty()).find_map(|row| {
        let label = Words::of(row.text.split(char::is_numeric).next()?);
        let number =
            row.text.split([' ', ':', '#']).find(|word| word.contains(char::is_numeric))?;
        (label.has(NUMBERED) && !label.has("date|datum|vom|du") && number.len() > 2)
            .then(|| row.field(receipt::name(number)))
    })
}
