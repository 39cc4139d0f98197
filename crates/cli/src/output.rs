//! Output to stdout: aligned text, or with `--json` one document, or one line per item of a stream.

use crate::exit::{Outcome, Stop};
pub(crate) use althing_operations::shown::{counted, number, preview, printable, time};
use althing_protocol::Error;
use comfy_table::{ContentArrangement, Table, presets};
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use serde::Serialize;
use serde_json::{to_string, to_string_pretty};
use std::{
    collections::BTreeMap,
    fmt::Display,
    io::{IsTerminal as _, Write as _, stdout},
    time::Duration,
};

/// Prints a command's output as text or JSON.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Output {
    json: bool,
}

impl Output {
    pub(crate) fn new(json: bool) -> Self {
        Self { json }
    }

    /// Whether `--json` was given.
    pub(crate) fn json(self) -> bool {
        self.json
    }

    /// Prints a command's result: `document` with `--json`, otherwise the text from `human`.
    pub(crate) fn show<T: Serialize>(
        self,
        document: &T,
        human: impl FnOnce() -> String,
    ) -> Outcome {
        let text =
            if self.json { to_string_pretty(document).map_err(unprintable)? } else { human() };
        self.line(&text)
    }

    /// Prints one item of a stream, as a JSON line or as text.
    pub(crate) fn item<T: Serialize>(self, item: &T, human: impl FnOnce() -> String) -> Outcome {
        let text = if self.json { to_string(item).map_err(unprintable)? } else { human() };
        self.line(&text)
    }

    /// Prints a line, except with `--json`.
    pub(crate) fn say(self, text: impl Display) -> Outcome {
        if self.json { Ok(()) } else { self.line(&text.to_string()) }
    }

    /// Prints a hint to stderr, to keep stdout clean. Does nothing with `--json`.
    pub(crate) fn note(self, text: &str) {
        if !self.json() {
            let _ = writeln!(std::io::stderr(), "note: {}", printable(text));
        }
    }

    /// Creates a progress bar on stderr that clears itself when done. Hidden with `--json` or if stderr is not a
    /// terminal.
    pub(crate) fn bar(self, template: &str) -> ProgressBar {
        let bar = if self.json() { ProgressBar::hidden() } else { ProgressBar::no_length() };
        bar.with_style(bar_style(template)).with_finish(ProgressFinish::AndClear)
    }

    /// Prints raw bytes, followed by a newline on a terminal.
    pub(crate) fn bytes(self, bytes: &[u8]) -> Outcome {
        print(bytes)?;
        if stdout().is_terminal() && !bytes.ends_with(b"\n") { print(b"\n") } else { Ok(()) }
    }

    fn line(self, text: &str) -> Outcome {
        if text.is_empty() {
            return Ok(());
        }
        print(format!("{}\n", text.trim_end_matches('\n')).as_bytes())
    }
}

fn unprintable(error: serde_json::Error) -> Error {
    Error::internal(format!("output: not printable as JSON: {error}"))
}

/// Writes to stdout and flushes.
pub(crate) fn print(bytes: &[u8]) -> Outcome {
    let mut out = stdout().lock();
    out.write_all(bytes).and_then(|()| out.flush()).map_err(|e| Stop::of_stdout(&e))
}

/// Formats an aligned table without borders. Returns `none` if there are no rows.
pub(crate) fn table(
    titles: &[&str],
    rows: impl IntoIterator<Item = Vec<String>>,
    none: &str,
) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_content_arrangement(ContentArrangement::Disabled);
    table.set_header(titles);
    for row in rows {
        table.add_row(row.iter().map(|cell| printable(cell).into_owned()));
    }
    if table.is_empty() {
        return none.to_owned();
    }
    for column in table.column_iter_mut() {
        column.set_padding((0, 2));
    }
    trimmed(&table.to_string())
}

/// Builds a [`table`] column by column, so that each title is defined next to its cell formatter.
pub(crate) struct Columns<T> {
    titles: Vec<&'static str>,
    rows: Vec<(T, Vec<String>)>,
}

impl<T: Copy> Columns<T> {
    pub(crate) fn of(items: impl Iterator<Item = T>) -> Self {
        Self { titles: Vec::new(), rows: items.map(|item| (item, Vec::new())).collect() }
    }

    pub(crate) fn column<C: Display>(mut self, title: &'static str, cell: impl Fn(T) -> C) -> Self {
        self.titles.push(title);
        self.rows.iter_mut().for_each(|(item, cells)| cells.push(cell(*item).to_string()));
        self
    }

    /// Renders the table, or returns `none` if there are no items.
    pub(crate) fn or(self, none: &str) -> String {
        table(&self.titles, self.rows.into_iter().map(|(_, cells)| cells), none)
    }
}

/// Formats aligned name-value pairs, one per line.
pub(crate) fn fields(pairs: &[(&str, String)]) -> String {
    let width = pairs.iter().map(|(name, _)| name.len()).max().unwrap_or(0);
    let lines = pairs
        .iter()
        .map(|(name, value)| format!("{:width$}  {}", printable(name), printable(value)));
    trimmed(&lines.collect::<Vec<_>>().join("\n"))
}

fn trimmed(text: &str) -> String {
    text.lines().map(str::trim_end).collect::<Vec<_>>().join("\n")
}

/// Like [`printable`], but keeps newlines.
pub(crate) fn printable_lines(text: &str) -> String {
    text.lines().map(printable).collect::<Vec<_>>().join("\n")
}

/// Abbreviates a hex key or hash for display.
pub(crate) fn short(hex: &str) -> &str {
    hex.get(..12).unwrap_or(hex)
}

/// Formats `value`, or returns an empty string for `None`.
pub(crate) fn or_blank(value: Option<impl Display>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// Formats a byte count in human-readable units.
pub(crate) fn size(bytes: u64) -> String {
    indicatif::BinaryBytes(bytes).to_string()
}

/// Formats seconds like `1h 30m`.
pub(crate) fn duration(seconds: u64) -> String {
    humantime::format_duration(Duration::from_secs(seconds)).to_string()
}

/// Formats labels as one line, e.g. `arch=arm64 gpu=yes`.
pub(crate) fn labels(labels: &BTreeMap<String, String>) -> String {
    labels.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ")
}

/// Builds a progress bar style from an indicatif template.
pub(crate) fn bar_style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_aligned_and_has_no_trailing_blanks() {
        let rows = [vec!["a".into(), "1".into()], vec!["long".into(), "x\u{1b}[2J".into()]];
        assert_eq!(
            table(&["NAME", "VALUE"], rows, "none"),
            "NAME  VALUE\na     1\nlong  x\\u{1b}[2J"
        );
        assert_eq!(table(&["NAME"], Vec::<Vec<String>>::new(), "no rows"), "no rows");
    }

    #[test]
    fn fields_are_aligned() {
        let pairs = [("realm", "x".to_owned()), ("id", "y".to_owned())];
        assert_eq!(fields(&pairs), "realm  x\nid     y");
    }
}
