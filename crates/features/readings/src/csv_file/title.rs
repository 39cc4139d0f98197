//! Splits column titles into a name and a unit.

use super::{List, words};
use crate::series::is_name;
use crate::unit::{self, Unit};
use csv::StringRecord;

const OPENING: [char; 3] = ['(', '[', '（'];
const CLOSING: [char; 3] = [')', ']', '）'];
/// Characters that can start a unit without a preceding space.
const SIGNS: [char; 5] = ['°', 'º', '%', '℃', '℉'];
const WORD_SEPARATORS: [char; 3] = [' ', '_', ','];

/// The parts of a column's title.
pub(super) struct Title {
    name: String,
    /// The unit, which may be empty.
    pub(super) unit: String,
}

impl Title {
    /// The name, without the separator that stood before the unit.
    pub(super) fn bare(&self) -> &str {
        self.name.trim_end_matches(WORD_SEPARATORS)
    }
}

/// Whether a word's position and style are typical for a unit.
#[derive(Clone, Copy, PartialEq)]
enum Placement {
    Typical,
    Atypical,
}

/// Splits a title like `Temperature (°C)`, `Energy Wh (1)`, `Humidity%RH` or `temp_c`.
pub(super) fn split(title: &str, header: &StringRecord) -> Title {
    let Some(open) = title.rfind(OPENING).filter(|_| title.ends_with(CLOSING)) else {
        return split_words(title, header);
    };
    let name = title[..open].trim_end();
    let bracketed = unbracketed(&title[open..]);
    // A logger's remark, like `S/N: 1234`, belongs in neither the name nor the unit.
    let is_remark = bracketed.contains(':');
    let is_unlisted_unit = !is_remark && has_unit_signs(bracketed);
    if is_unlisted_unit || is_unit(bracketed, name, Placement::Typical, header) {
        return Title { name: name.into(), unit: usual_spelling(bracketed) };
    }
    let mut parts = split_words(name, header);
    if !is_remark {
        parts.name = format!("{} {bracketed}", parts.name);
    }
    parts
}

/// Detects units missing from `units.txt` by symbols that rarely occur in names.
fn has_unit_signs(text: &str) -> bool {
    text.contains(|c| "/%°=²³µ$£·^".contains(c)) && unit::fault(text).is_none()
}

/// Splits a title that does not end in brackets.
fn split_words(title: &str, header: &StringRecord) -> Title {
    let at_signs = title.match_indices(SIGNS).map(|(at, _)| at);
    let after_separators = title.match_indices(WORD_SEPARATORS).map(|(at, _)| at + 1);
    for at in at_signs.chain(after_separators).rev() {
        if let Some(parts) = split_at_unit(title, at, header) {
            return parts;
        }
    }
    let is_only_unit = is_unit(title, "", Placement::Atypical, header);
    let unit = if is_only_unit { usual_spelling(title) } else { String::new() };
    Title { name: title.into(), unit }
}

/// Splits `title` if a unit begins at the byte `at`.
fn split_at_unit(title: &str, at: usize, header: &StringRecord) -> Option<Title> {
    let (name, rest) = title.split_at(at);
    // `wind_km_h` is in km/h.
    if rest.contains('_')
        && let Some(unit) = Unit::meant(&rest.replace('_', "/"))
    {
        return Some(Title { name: name.into(), unit: unit.names[0].into() });
    }
    let (word, after) = rest.split_once(WORD_SEPARATORS).unwrap_or((rest, ""));
    let is_common_letter =
        ["V", "W"].contains(&word) || (!title.contains(' ') && "cfvwCF".contains(word));
    let placement =
        if after.is_empty() && is_common_letter { Placement::Typical } else { Placement::Atypical };
    let word = unbracketed(word);
    if !is_unit(word, name, placement, header) {
        return None;
    }
    Some(Title { name: format!("{name}{after}"), unit: usual_spelling(word) })
}

/// Whether `word`, which follows `name` in a title, is a unit.
fn is_unit(word: &str, name: &str, placement: Placement, header: &StringRecord) -> bool {
    let Some(unit) = Unit::meant(word) else { return false };
    // Not every quantity has a keyword list.
    let names_quantity = List::named(unit.quantity).is_some_and(|list| list.occurs_in(name));
    if word.len() > 1 || word == "%" {
        return names_quantity || !List::Doubtful.contains(word);
    }
    !is_followed_by_label(name, header) && (names_quantity || placement == Placement::Typical)
}

/// Whether a letter after `name` distinguishes sensors, as in `phase_b` and `phase_c`.
fn is_followed_by_label(name: &str, header: &StringRecord) -> bool {
    header.iter().any(|title| ends_in_label(title, name))
        || words::split(name).last().is_some_and(|last| List::Lettered.contains(last))
}

/// Whether `title` is `name` and a separate letter that cannot be a unit.
fn ends_in_label(title: &str, name: &str) -> bool {
    let Some(ending) = title.strip_prefix(name) else { return false };
    let is_separate = name.ends_with(WORD_SEPARATORS) || !ending.starts_with(char::is_alphabetic);
    let letter = unbracketed(ending.trim());
    let is_letter = letter.len() == 1 && letter.starts_with(char::is_alphabetic);
    is_separate && is_letter && Unit::meant(letter).is_none()
}

pub(super) fn unbracketed(text: &str) -> &str {
    let inner = text.strip_prefix(OPENING).and_then(|rest| rest.strip_suffix(CLOSING));
    inner.unwrap_or(text).trim()
}

/// Returns a unit's canonical spelling, which charts need for conversion.
pub(super) fn usual_spelling(unit: &str) -> String {
    Unit::meant(unit).map_or(unit, |unit| unit.names[0]).to_owned()
}

/// Whether `text` is `count` names with slashes between them.
pub(super) fn is_path(text: &str, count: usize) -> bool {
    text.split('/').count() == count && text.split('/').all(is_name)
}

/// Parses `NODE/PLUGIN`.
pub fn prefix(text: &str) -> Result<String, String> {
    let text = text.trim_end_matches('/');
    if !is_path(text, 2) {
        return Err("expected two names made of a-z 0-9 - _, like cellar/logger".into());
    }
    Ok(text.to_owned())
}

/// Parses `NAME=UNIT`.
pub fn unit_of(text: &str) -> Result<(String, String), String> {
    let (name, unit) = text.rsplit_once('=').ok_or("expected NAME=UNIT, like temperature=°C")?;
    Ok((name.into(), usual_spelling(unit)))
}
