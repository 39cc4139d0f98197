//! The kind of a cell.

use super::{Clock, Number, Stamp, words};
use crate::unit::Unit;

#[derive(Debug, PartialEq)]
pub(super) enum Cell<'a> {
    /// Nothing, or a word for a value that is missing.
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
        // Each language has its own names for the errors of spreadsheets, like `#DIV/0!`.
        let is_error = text.starts_with('#') && text.ends_with(['!', '?']);
        match Number::parse(text) {
            Some(number) if number.unit.len() < 3 => Self::Number(number),
            _ if let Some(stamp) = Stamp::parse(text) => Self::Date(stamp),
            _ if is_error || text.chars().all(|c| "-–—.,".contains(c)) => Self::Gap,
            _ if words::is("gap", text) => Self::Gap,
            _ if Clock::parse(text).is_some() => Self::Clock,
            // A unit is one word. `2 windows open` is a remark, and `1SAG11` a serial number.
            Some(number) if is_word(number.unit) => Self::Number(number),
            _ if words::is("on", text) => Self::State(true),
            _ if words::is("off", text) => Self::State(false),
            _ => Self::Text,
        }
    }
}

fn is_word(unit: &str) -> bool {
    !unit.contains(|c: char| " .,".contains(c) || c.is_ascii_digit()) || Unit::meant(unit).is_some()
}
