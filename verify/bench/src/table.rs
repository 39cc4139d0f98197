//! Result tables for performance goals, regression guards and other measurements.

use crate::{aims::Comparison, load::Sample};
use std::time::Duration;

/// A row in the results table.
#[derive(Clone, Debug, Default)]
pub(crate) struct Row {
    /// The benchmark section's letter.
    letter: char,
    what: String,
    measured: String,
    p50: Option<Duration>,
    p99: Option<Duration>,
    /// A breakdown of where the time is spent.
    goes: String,
    limit: Option<Limit>,
}

/// A row's regression limit or reference value.
#[derive(Clone, Debug)]
pub(crate) struct Limit {
    text: String,
    /// The measured value divided by the limit.
    ratio: f64,
    /// Whether the limit is met, or `None` for a reference value.
    is_met: Option<bool>,
}

impl Limit {
    /// Creates a regression guard that requires `measured >= limit`.
    pub(crate) fn at_least(text: impl Into<String>, measured: f64, limit: f64) -> Self {
        let ratio = measured / limit;
        Self { text: text.into(), ratio, is_met: Some(ratio >= 1.0) }
    }

    /// Creates a regression guard that requires `measured <= limit`.
    pub(crate) fn at_most(text: impl Into<String>, measured: f64, limit: f64) -> Self {
        let ratio = measured / limit;
        Self { text: text.into(), ratio, is_met: Some(ratio <= 1.0) }
    }

    /// Creates an informational comparison with no verdict.
    pub(crate) fn beside(text: impl Into<String>, measured: f64, other: f64) -> Self {
        Self { text: text.into(), ratio: measured / other, is_met: None }
    }
}

impl Row {
    pub(crate) fn new(letter: char, what: impl Into<String>, measured: impl Into<String>) -> Self {
        Self { letter, what: what.into(), measured: measured.into(), ..Self::default() }
    }

    /// Creates a row with a workload's throughput and latencies.
    pub(crate) fn load(letter: char, what: impl Into<String>, sample: &Sample) -> Self {
        Self::new(letter, what, rate(sample.per_second()))
            .times(sample.quantile(0.5), sample.quantile(0.99))
    }

    pub(crate) fn times(self, p50: Duration, p99: Duration) -> Self {
        Self { p50: Some(p50), p99: Some(p99), ..self }
    }

    pub(crate) fn goes(self, goes: impl Into<String>) -> Self {
        Self { goes: goes.into(), ..self }
    }

    pub(crate) fn limit(self, limit: impl Into<Option<Limit>>) -> Self {
        Self { limit: limit.into(), ..self }
    }

    /// Formats the row's cells, ending with the verdict.
    fn cells(&self) -> [String; 9] {
        let time = |t: Option<Duration>| t.map(time).unwrap_or_default();
        let limit = self.limit.as_ref();
        [
            self.letter.to_string(),
            self.what.clone(),
            self.measured.clone(),
            time(self.p50),
            time(self.p99),
            self.goes.clone(),
            limit.map(|limit| limit.text.clone()).unwrap_or_default(),
            limit.map(|limit| format!("{:.2}", limit.ratio)).unwrap_or_default(),
            verdict(limit.and_then(|limit| limit.is_met)).to_owned(),
        ]
    }
}

/// All benchmark results.
#[derive(Default)]
pub(crate) struct Table {
    aims: Vec<Comparison>,
    /// Regression guards relative to another system. Other guards are in `rows`.
    guards: Vec<Comparison>,
    /// Notes on how the baseline systems are configured, and which are missing.
    notes: Vec<String>,
    rows: Vec<Row>,
    /// Whether this is a smoke run, which is too short for verdicts.
    is_glimpse: bool,
}

const AIMS_HEAD: [&str; 7] = ["work", "peer", "ours", "ratio", "rounds", "aim", ""];
const GUARDS_HEAD: [&str; 7] = ["work", "peer", "ours", "ratio", "rounds", "guard", ""];
const HEAD: [&str; 9] =
    ["", "what", "measured", "p50", "p99", "where the time goes", "limit", "ratio", ""];

impl Table {
    /// A table for a smoke run, which has no verdicts.
    pub(crate) fn glimpse() -> Self {
        Self { is_glimpse: true, ..Self::default() }
    }

    /// Adds a row and prints it immediately, since the full table takes minutes.
    pub(crate) fn add(&mut self, mut row: Row) {
        if let Some(limit) = row.limit.as_mut().filter(|_| self.is_glimpse) {
            limit.is_met = None;
        }
        crate::say(format_args!("  {}", row.cells().join("  ").trim_end()));
        self.rows.push(row);
    }

    pub(crate) fn extend(&mut self, rows: impl IntoIterator<Item = Row>) {
        rows.into_iter().for_each(|row| self.add(row));
    }

    /// Adds a row to the aims or the guards, and prints it immediately.
    pub(crate) fn compare(&mut self, line: Comparison) {
        crate::say(format_args!("  {}", line.cells(!self.is_glimpse).join("  ").trim_end()));
        if line.is_aim() {
            self.aims.push(line);
        } else {
            self.guards.push(line);
        }
    }

    /// Adds a footnote, skipping duplicates.
    pub(crate) fn note(&mut self, note: impl Into<String>) {
        let note = note.into();
        if !self.notes.contains(&note) {
            self.notes.push(note);
        }
    }

    /// Renders all tables, the notes and the number of missed targets as Markdown.
    pub(crate) fn render(&self, scale: f64) -> String {
        let cells = |line: &Comparison| line.cells(!self.is_glimpse);
        let aims = markdown(AIMS_HEAD, &self.aims.iter().map(cells).collect::<Vec<_>>());
        let guards = markdown(GUARDS_HEAD, &self.guards.iter().map(cells).collect::<Vec<_>>());
        let notes = self.notes.iter().map(|note| format!("- {note}\n")).collect();
        let mut rows: Vec<_> = self.rows.iter().map(Row::cells).collect();
        rows.sort_by(|a, b| a[0].cmp(&b[0]));
        let end = if self.is_glimpse {
            "A glimpse: every line measures. No figure is judged.".to_owned()
        } else {
            let aims = missed(self.aims.iter().filter_map(Comparison::is_met));
            let of_rows = self.rows.iter().filter_map(|row| row.limit.as_ref()?.is_met);
            let guards = missed(self.guards.iter().filter_map(Comparison::is_met).chain(of_rows));
            format!("{aims} aims missed, and {guards} guards.")
        };
        let rows = markdown(HEAD, &rows);
        let parts = [format!("{}\n", machine(scale)), aims, guards, notes, rows, end];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
    }
}

pub(crate) fn verdict(is_met: Option<bool>) -> &'static str {
    match is_met {
        Some(true) => "met",
        Some(false) => "**missed**",
        None => "",
    }
}

/// Formats the number of missed targets, like `1 of 2`.
fn missed(verdicts: impl Iterator<Item = bool> + Clone) -> String {
    format!("{} of {}", verdicts.clone().filter(|is_met| !is_met).count(), verdicts.count())
}

/// Renders a Markdown table with aligned columns, or nothing if there are no rows.
fn markdown<const N: usize>(head: [&str; N], rows: &[[String; N]]) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let head = head.map(str::to_owned);
    let widths: [usize; N] = std::array::from_fn(|at| {
        rows.iter().chain([&head]).map(|row| row[at].chars().count()).fold(1, usize::max)
    });
    let line = |row: &[String; N]| -> String {
        let padded = row.iter().zip(&widths).map(|(cell, width)| format!(" {cell:<width$} |"));
        format!("|{}\n", padded.collect::<String>())
    };
    let rule = widths.map(|width| "-".repeat(width));
    [&head, &rule].into_iter().chain(rows).map(line).collect()
}

/// Describes the benchmark machine.
fn machine(scale: f64) -> String {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let cpu = read("/proc/cpuinfo");
    let model = cpu
        .lines()
        .find_map(|line| line.strip_prefix("model name")?.split_once(": "))
        .map_or("unknown processor", |(_, model)| model.trim());
    let kernel = read("/proc/sys/kernel/osrelease");
    let size = if scale < 1.0 { format!(", at {scale} of the full size") } else { String::new() };
    let build = if cfg!(debug_assertions) { ", **not optimised**" } else { "" };
    format!(
        "`cargo xtask bench`: {} cores, {model}, Linux {}; clients and servers share them{size}{build}.",
        cores(),
        kernel.trim()
    )
}

pub(crate) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

/// Formats a rate, like `17,234 /s`.
pub(crate) fn rate(per_second: f64) -> String {
    format!("{} /s", thousands(per_second.round() as u64))
}

pub(crate) fn thousands(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// Formats a duration with three significant digits and a unit.
pub(crate) fn time(time: Duration) -> String {
    let us = time.as_secs_f64() * 1e6;
    let (value, unit) = match us {
        us if us < 1e3 => (us, "us"),
        us if us < 1e6 => (us / 1e3, "ms"),
        us => (us / 1e6, "s"),
    };
    let digits = if value < 10.0 { 2 } else { usize::from(value < 100.0) };
    format!("{value:.digits$} {unit}")
}

/// Formats a size, like `38.2 MiB`.
pub(crate) fn mebibytes(bytes: u64) -> String {
    format!("{:.1} MiB", bytes as f64 / f64::from(1 << 20))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_formatted_readably() {
        assert_eq!([0, 999, 1_000, 1_234_567].map(thousands), ["0", "999", "1,000", "1,234,567"]);
        let shown = [900, 12_300, 456_000, 1_840_000_000].map(|ns| time(Duration::from_nanos(ns)));
        assert_eq!(shown, ["0.90 us", "12.3 us", "456 us", "1.84 s"]);
    }

    #[test]
    fn a_missed_guard_is_marked() {
        let mut table = Table::default();
        table.add(Row::new('b', "later", "1").limit(Limit::at_least("2", 1.0, 2.0)));
        table.add(Row::new('a', "first", "1").limit(Limit::at_most("2", 1.0, 2.0)));
        table.add(Row::new('a', "second", "1").limit(Limit::beside("2", 1.0, 2.0)));
        let text = table.render(1.0);
        let rows: Vec<Vec<&str>> = text
            .lines()
            .filter(|line| line.starts_with('|'))
            .map(|line| line.split('|').map(str::trim).collect())
            .collect();
        let ends = |row: usize| (rows[row][2], rows[row][8], rows[row][9]);
        assert_eq!(ends(2), ("first", "0.50", "met"));
        assert_eq!(ends(3), ("second", "0.50", ""));
        assert_eq!(ends(4), ("later", "0.50", "**missed**"));
        assert!(text.ends_with("0 of 0 aims missed, and 1 of 2 guards."), "{text}");
    }

    #[test]
    fn a_smoke_run_has_no_verdicts() {
        let mut table = Table::glimpse();
        table.add(Row::new('a', "small", "1").limit(Limit::at_least("2", 1.0, 2.0)));
        let text = table.render(0.002);
        assert!(text.contains("| 0.50 ") && !text.contains("missed"), "{text}");
    }
}
