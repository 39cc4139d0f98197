//! Classifies CSV cells by content.

use super::{Clock, List, Number, Stamp};
use crate::unit::Unit;

#[derive(Debug, PartialEq)]
pub(super) enum Cell<'a> {
    /// Empty, or a placeholder for a missing value.
    Gap,
    Number(Number<'a>),
    /// A word like `on` or `closed`.
    State(bool),
    Date(Stamp),
    Clock,
    Text,
}

impl<'a> Cell<'a> {
    pub(super) fn of(text: &'a str) -> Self {
        // Most cells are plain numbers. A longer suffix may be a month or `Uhr`, so it is checked later.
        let number_with_suffix = match Number::parse(text) {
            Some(number) if number.unit.len() < 3 => return Self::Number(number),
            other => other,
        };
        if let Some(stamp) = Stamp::parse(text) {
            // `10.15.30` is more often a time of day than a date that begins with the month.
            let is_clock = stamp.needs_unusual_order() && Clock::parse(text).is_some();
            if is_clock { Self::Clock } else { Self::Date(stamp) }
        } else if is_gap(text) {
            Self::Gap
        } else if Clock::parse(text).is_some() {
            Self::Clock
        } else if let Some(number) = number_with_suffix
            && may_be_unit(number.unit)
        {
            Self::Number(number)
        } else if List::On.contains(text) {
            Self::State(true)
        } else if List::Off.contains(text) {
            Self::State(false)
        } else {
            Self::Text
        }
    }
}

fn is_gap(text: &str) -> bool {
    // Spreadsheet errors like `#DIV/0!` have different names in each language.
    let is_spreadsheet_error = text.starts_with('#') && text.ends_with(['!', '?']);
    let is_only_punctuation = text.chars().all(|c| "-–—.,".contains(c));
    is_spreadsheet_error || is_only_punctuation || List::Gap.contains(text)
}

/// An unknown unit must be one word: `2 windows open` is a remark, and `1SAG11` is a serial number.
fn may_be_unit(suffix: &str) -> bool {
    let is_one_word = !suffix.contains(|c: char| " .,".contains(c) || c.is_ascii_digit());
    is_one_word || Unit::meant(suffix).is_some()
}
