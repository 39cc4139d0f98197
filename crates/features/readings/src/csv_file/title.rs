//! The name and the unit in a column's title, and the names of series.

use super::words;
use crate::series::{NAME_BYTES_MAX, is_name};
use crate::unit::{self, Unit};
use althing_protocol::Hash;
use csv::StringRecord;

const OPENING: [char; 3] = ['(', '[', '（'];
const CLOSING: [char; 3] = [')', ']', '）'];
/// A unit that begins with one of these needs no blank before it.
const SIGNS: [char; 5] = ['°', 'º', '%', '℃', '℉'];

/// The name and the unit in a title like `Temperature (°C)`, `Energy Wh (1)`, `Humidity%RH` or `temp_c`.
pub(super) fn split(title: &str, header: &StringRecord) -> (String, String) {
    let Some(open) = title.rfind(OPENING).filter(|_| title.ends_with(CLOSING)) else {
        return split_words(title, header);
    };
    let (name, inner) = (title[..open].trim_end(), unbracketed(&title[open..]));
    // The table cannot have each unit, but few names have such signs.
    let is_unlisted = inner.contains(|c| "/%°=²³µ$£·^".contains(c)) && unit::fault(inner).is_none();
    if (is_unlisted && !inner.contains(':')) || is_unit(inner, name, true, header) {
        return (name.into(), spelt(inner));
    }
    let (name, unit) = split_words(name, header);
    // A logger's remark, like `S/N: 1234`, makes no good name.
    (if inner.contains(':') { name } else { format!("{name} {inner}") }, unit)
}

fn split_words(title: &str, header: &StringRecord) -> (String, String) {
    let marks = [' ', '_', ','];
    let after_marks = title.match_indices(marks).map(|(at, _)| at + 1);
    let starts = title.match_indices(SIGNS).map(|(at, _)| at).chain(after_marks);
    let found = starts.rev().find_map(|at| {
        let (name, rest) = title.split_at(at);
        if let Some(unit) = Unit::meant(&rest.replace('_', "/")).filter(|_| rest.contains('_')) {
            return Some((name.into(), unit.names[0].into()));
        }
        let (word, rest) = rest.split_once(marks).unwrap_or((rest, ""));
        let is_usual = rest.is_empty()
            && (["V", "W"].contains(&word) || (!title.contains(' ') && "cfvwCF".contains(word)));
        is_unit(unbracketed(word), name, is_usual, header)
            .then(|| (format!("{name}{rest}"), spelt(unbracketed(word))))
    });
    let alone = || Some(spelt(title)).filter(|_| is_unit(title, "", false, header));
    found.unwrap_or_else(|| (title.into(), alone().unwrap_or_default()))
}

/// Whether `word` is a unit behind `name`. A letter may also tell sensors apart: `phase_b`, `phase_c`.
fn is_unit(word: &str, name: &str, is_usual: bool, header: &StringRecord) -> bool {
    let Some(unit) = Unit::meant(word) else { return false };
    let fits = words::are_in(unit.quantity, name);
    if word.len() > 1 || word == "%" {
        return fits || !words::is("doubtful", word);
    }
    let others = header.iter().filter_map(|title| title.strip_prefix(name));
    let is_lettered = others.map(str::trim).any(|rest| unbracketed(rest).eq_ignore_ascii_case("b"))
        || words::of(name).last().is_some_and(|last| words::is("lettered", last));
    !is_lettered && (fits || is_usual)
}

pub(super) fn unbracketed(text: &str) -> &str {
    let inner = text.strip_prefix(OPENING).and_then(|rest| rest.strip_suffix(CLOSING));
    inner.unwrap_or(text).trim()
}

/// The usual spelling of a unit, by which charts convert it.
pub(super) fn spelt(unit: &str) -> String {
    Unit::meant(unit).map_or(unit, |unit| unit.names[0]).to_owned()
}

/// `text` as a part of a series' name.
pub(super) fn plain(text: &str) -> String {
    let mut name = String::new();
    for c in text.to_lowercase().chars() {
        match c {
            'a'..='z' | '0'..='9' => name.push(c),
            'ä' | 'á' | 'à' | 'â' | 'å' => name.push('a'),
            'é' | 'è' | 'ê' => name.push('e'),
            'ö' | 'ó' | 'ô' | 'ø' => name.push('o'),
            'ü' | 'ú' | 'ù' => name.push('u'),
            'ß' => name.push_str("ss"),
            _ if name.is_empty() || name.ends_with('-') => {}
            _ => name.push('-'),
        }
    }
    name.truncate(NAME_BYTES_MAX);
    name.trim_end_matches('-').into()
}

/// `label`, with its hash if it has letters beyond Latin, U+024F. A number would depend on the order of the rows.
pub(super) fn legible(label: &str) -> String {
    if !label.contains(|c: char| c.is_alphabetic() && c > '\u{24f}') {
        return label.into();
    }
    format!("{label} {:.8}", Hash::of(label.to_lowercase().as_bytes()).to_string())
}

/// Whether `text` is `count` names with slashes between them.
pub(super) fn is_path(text: &str, count: usize) -> bool {
    text.split('/').count() == count && text.split('/').all(is_name)
}

/// Reads `NODE/PLUGIN`.
pub fn prefix(text: &str) -> Result<String, String> {
    let text = text.trim_end_matches('/');
    let wanted = || "wants two names of a-z 0-9 - _, like cellar/logger".to_owned();
    is_path(text, 2).then(|| text.to_owned()).ok_or_else(wanted)
}

/// Reads `NAME=UNIT`.
pub fn unit_of(text: &str) -> Result<(String, String), String> {
    let (name, unit) = text.rsplit_once('=').ok_or("wants NAME=UNIT, like temperature=°C")?;
    Ok((name.into(), spelt(unit)))
}
