//! The meaning of a table's columns, and the names of series.

use super::{
    layout::{Layout, Time},
    number::is_missing,
};
use crate::series::{NAME_BYTES_MAX, is_name};
use csv::StringRecord;

/// Units that are known without brackets around them, with other spellings of them.
const UNITS: [(&str, &[&str]); 17] = [
    ("°C", &["C", "degC", "celsius", "ºC", "℃", "Â°C"]),
    ("°F", &["F", "degF", "fahrenheit", "ºF", "℉", "Â°F"]),
    ("%", &["%RH", "%rF", "percent", "pct"]),
    ("hPa", &[]),
    ("kPa", &[]),
    ("Pa", &[]),
    ("mbar", &[]),
    ("bar", &[]),
    ("ppm", &[]),
    ("ppb", &[]),
    ("lx", &["lux"]),
    ("V", &[]),
    ("W", &[]),
    ("kW", &[]),
    ("kWh", &[]),
    ("m/s", &[]),
    ("µg/m³", &["ug/m3"]),
];
const OPENING: [char; 3] = ['(', '[', '（'];
const CLOSING: [char; 3] = [')', ']', '）'];
/// Titles of a column that only counts the rows.
const COUNTERS: [&str; 9] =
    ["", "no", "nr", "id", "index", "row", "record", "entry-id", "reading-no"];

/// How the values of a table are arranged.
pub(super) enum Shape {
    /// A column for each series.
    Wide(Vec<Column>),
    /// A row for each value, which names its series. `export --csv` and Home Assistant write such tables.
    Long(Long),
}

/// The columns of a table with a row for each value.
pub(super) struct Long {
    pub(super) series: usize,
    pub(super) value: usize,
    /// The least and the greatest value.
    pub(super) range: Option<[usize; 2]>,
    pub(super) unit: Option<usize>,
}

/// A column that may hold values.
pub(super) struct Column {
    pub(super) at: usize,
    pub(super) title: String,
    /// The title without the unit, as a part of a series' name.
    pub(super) name: String,
    pub(super) unit: String,
}

impl Shape {
    pub(super) fn of(layout: &Layout<'_>) -> Self {
        let find =
            |names: &[&str]| layout.header.iter().position(|title| names.contains(&&*plain(title)));
        let series = find(&["series", "entity-id", "sensor"]);
        if let (Some(series), Some(value)) = (series, find(&["mean", "value", "state"])) {
            let range = find(&["min"]).zip(find(&["max"])).map(<[usize; 2]>::from);
            return Self::Long(Long { series, value, range, unit: find(&["unit"]) });
        }
        let column = |(at, title): (usize, &str)| {
            let (name, unit) = split(title);
            let below = layout.units.as_ref().and_then(|units| units.get(at)).map(unbracketed);
            let unit = spelt(below.filter(|unit| !is_missing(unit)).unwrap_or(unit));
            // A title in another script has no letters for a name.
            let is_foreign = plain(name).is_empty() && name.contains(char::is_alphabetic);
            let name = if is_foreign { format!("column-{}", at + 1) } else { plain(name) };
            Column { at, title: title.into(), name, unit }
        };
        let others =
            layout.header.iter().enumerate().filter(|(at, _)| !layout.time.columns().contains(at));
        Self::Wide(others.map(column).collect())
    }
}

impl Column {
    pub(super) fn counts_rows(&self) -> bool {
        COUNTERS.contains(&self.name.as_str())
    }
}

/// Whether `row` holds the units for the titles in the row `above` it.
pub(super) fn are_units(row: &StringRecord, above: &StringRecord, time: Time) -> bool {
    let cells = row
        .iter()
        .enumerate()
        .filter(|(at, cell)| !cell.is_empty() && !time.columns().contains(at));
    let is_titled = |at: usize| above.get(at).is_some_and(|title| !title.is_empty());
    let is_unit = |cell: &str| known(cell).is_some() || unbracketed(cell) != cell;
    let lacks_time = time.text(row).trim().is_empty() && time.columns().into_iter().all(is_titled);
    let cells: Vec<_> = cells.collect();
    cells.iter().all(|&(at, _)| is_titled(at))
        && (lacks_time || cells.iter().any(|(_, cell)| is_unit(cell)))
}

/// The name and the unit in a title like `Temperature (°C)`, `T [°C]` or `temp_c`.
fn split(title: &str) -> (&str, &str) {
    if let Some(open) = title.rfind(OPENING).filter(|_| title.ends_with(CLOSING)) {
        return (&title[..open], unbracketed(&title[open..]));
    }
    let last = title.rsplit_once([' ', '_']).filter(|(_, word)| known(word).is_some());
    // A single letter behind a blank may tell sensors apart: `probe B`, `probe C`.
    last.filter(|(_, word)| word.len() > 1 || *word == "%" || !title.contains(' '))
        .unwrap_or((title, ""))
}

fn unbracketed(text: &str) -> &str {
    let inner = text.strip_prefix(OPENING).and_then(|rest| rest.strip_suffix(CLOSING));
    inner.unwrap_or(text).trim()
}

fn known(unit: &str) -> Option<&'static str> {
    let unit = unit.replace(' ', "");
    let is = |name: &&str| name.eq_ignore_ascii_case(&unit);
    UNITS.iter().find(|(usual, others)| is(usual) || others.iter().any(is)).map(|(usual, _)| *usual)
}

/// The usual spelling of a unit, by which charts convert it.
pub(super) fn spelt(unit: &str) -> String {
    known(unit).unwrap_or(unit).to_owned()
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
