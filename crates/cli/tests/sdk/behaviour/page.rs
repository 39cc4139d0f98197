//! Parses the tables in the languages guide. Panics on anything that the test cannot run.

use super::rows::ROWS;
use std::fmt;

const PAGE: &str = "docs/guides/programs/languages.md";
/// The first column heading of the legend table.
const LEGEND: &str = "cell";

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Language {
    Rust,
    Python,
    JavaScript,
}

impl Language {
    /// Returns the value for `althing new --lang`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Rust => "rust",
            Self::Python => "python",
            Self::JavaScript => "js",
        }
    }

    pub(super) fn ending(self) -> &'static str {
        match self {
            Self::Rust => "rs",
            Self::Python => "py",
            Self::JavaScript => "js",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Contract,
    Actor,
    Task,
    Extension,
    Driver,
    Transform,
    Placement,
}

const KINDS: [(Kind, &str); 7] = [
    (Kind::Contract, "contract"),
    (Kind::Actor, "actor"),
    (Kind::Task, "task"),
    (Kind::Extension, "extension"),
    (Kind::Driver, "driver"),
    (Kind::Transform, "transform"),
    (Kind::Placement, "placement"),
];

impl Kind {
    pub(super) fn name(self) -> &'static str {
        text_of(&KINDS, self)
    }
}

/// The verdict in a table cell.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Word {
    Works,
    Error,
    Warning,
    BuildError,
    NoText,
    Inexpressible,
}

const WORDS: [(Word, &str); 6] = [
    (Word::Works, "works"),
    (Word::Error, "error"),
    (Word::Warning, "warning"),
    (Word::BuildError, "build error"),
    (Word::NoText, "no text"),
    (Word::Inexpressible, "–"),
];

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(text_of(&WORDS, *self))
    }
}

/// One kind of program in one language.
pub(super) struct Column {
    pub(super) language: Language,
    pub(super) kind: Kind,
    /// Whether the template is changed to `wasi = false`.
    pub(super) switches_wasi_off: bool,
    /// One verdict per row, in `ROWS` order.
    pub(super) cells: Vec<Word>,
}

/// The output is also used as the project name.
impl fmt::Display for Column {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let variant = if self.switches_wasi_off { "-bare" } else { "" };
        write!(f, "{}-{}{variant}", self.language.name(), self.kind.name())
    }
}

/// The columns of all tables.
pub(super) fn columns() -> Vec<Column> {
    let page = althing_harness::page::read(PAGE);
    let lines: Vec<_> = page.lines().collect();
    let tables = lines.split(|line| !line.starts_with('|')).filter(|table| !table.is_empty());
    tables.flat_map(columns_of).collect()
}

fn columns_of(table: &[&str]) -> Vec<Column> {
    let heads = cells(table[0]);
    let rows: Vec<_> = table[2..].iter().map(|line| cells(line)).collect();
    let names: Vec<_> = rows.iter().map(|row| row[0]).collect();
    assert!(rows.iter().all(|row| row.len() == heads.len()), "{PAGE}: {heads:?}: a cell is astray");
    let (language, switches_wasi_off) = match heads[0] {
        "Rust" => (Language::Rust, false),
        "Rust with `wasi = false`" => (Language::Rust, true),
        "Python" => (Language::Python, false),
        "JavaScript" => (Language::JavaScript, false),
        LEGEND => {
            assert_eq!(names, WORDS.map(|(_, text)| text), "{PAGE}: the words");
            return Vec::new();
        }
        other => panic!("{PAGE}: no test plays the table {other:?}"),
    };
    assert_eq!(names, ROWS.map(|row| row.name), "{PAGE}: the rows of {}", heads[0]);
    let column = |at: usize| Column {
        language,
        kind: value_of(&KINDS, heads[at]),
        switches_wasi_off,
        cells: rows.iter().map(|row| value_of(&WORDS, row[at])).collect(),
    };
    (1..heads.len()).map(column).collect()
}

fn cells(line: &str) -> Vec<&str> {
    line.trim_matches('|').split('|').map(str::trim).collect()
}

fn text_of<T: PartialEq>(pairs: &[(T, &'static str)], value: T) -> &'static str {
    pairs.iter().find(|pair| pair.0 == value).unwrap().1
}

fn value_of<T: Copy>(pairs: &[(T, &str)], text: &str) -> T {
    let pair = pairs.iter().find(|pair| pair.1 == text);
    pair.unwrap_or_else(|| panic!("{PAGE}: the test does not know {text:?}")).0
}
