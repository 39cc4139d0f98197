//! The summary printed after a run: steps, time per target, slowest tests, skipped tests and failures.
//!
//! The report is a file, because each step's process appends to it. Each line has a kind, a duration in milliseconds
//! and a label.

use crate::{Result, checkout::target_dir, counts::Tested};
use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs::{self, File},
    io::Write as _,
    path::PathBuf,
    time::Duration,
};

const SLOWEST: usize = 10;
const EXCERPT_LINES: usize = 40;
const EXCERPT_LINE_CHARS: usize = 200;
/// How a line that names a failed test starts in the output of nextest, cargo, Python and Node.js.
const FAILURE_MARKS: [&str; 6] = ["FAIL [", "TIMEOUT [", "---- ", "FAIL: ", "ERROR: ", "not ok "];

fn path() -> PathBuf {
    target_dir().join("test-report.tsv")
}

pub(super) fn begin() -> Result<()> {
    fs::write(path(), "").map_err(|error| format!("{}: {error}", path().display()))
}

pub(super) fn step(name: &str, tested: Tested, time: Duration, processor_time: Duration) {
    let verdict = if tested.failed > 0 { "FAILED" } else { "fine" };
    add("step", time, &format!("{name}: {verdict} ({} of processor time)", shown(processor_time)));
}

pub(super) fn test(name: &str, time: Duration) {
    add("test", time, name);
}

pub(super) fn not_run(name: &str, reason: &str) {
    add("not run", Duration::ZERO, &format!("{name}: {reason}"));
}

/// Keeps the first failure in a step's `output` for the end of the run, which may be all that a CI service shows.
pub(super) fn failure(step: &str, output: &str) {
    add("failure", Duration::ZERO, &format!("== {step}"));
    for line in excerpt(output) {
        add("failure", Duration::ZERO, &format!("{line:.EXCERPT_LINE_CHARS$}"));
    }
}

/// Returns the lines from the first failed test on, or the last ones if no test is named.
fn excerpt(output: &str) -> impl Iterator<Item = &str> {
    let names_failure = |line: &str| FAILURE_MARKS.iter().any(|it| line.trim().starts_with(it));
    let first = output.lines().position(names_failure);
    let first = first.unwrap_or_else(|| output.lines().count().saturating_sub(EXCERPT_LINES));
    output.lines().skip(first).take(EXCERPT_LINES)
}

pub(super) fn left_out(group: &str) {
    not_run(group, &format!("LEFT OUT for lack of time; run `cargo xtask test '{group}'`"));
}

fn add(kind: &str, time: Duration, text: &str) {
    let line = format!("{kind}\t{}\t{text}\n", time.as_millis());
    let file = File::options().append(true).open(path());
    if let Err(error) = file.and_then(|mut file| file.write_all(line.as_bytes())) {
        eprintln!("{}: {error}; the report lacks: {text}", path().display());
    }
}

pub(super) fn print() {
    eprint!("{}", tables(&fs::read_to_string(path()).unwrap_or_default()));
}

fn tables(report: &str) -> String {
    let rows = |kind: &str| {
        report
            .lines()
            .filter_map(|line| {
                let (millis, text) =
                    line.strip_prefix(kind)?.strip_prefix('\t')?.split_once('\t')?;
                Some((Duration::from_millis(millis.parse().ok()?), text))
            })
            .collect::<Vec<_>>()
    };
    let tests = rows("test");
    let targets = slowest(by_target(&tests));
    let mut text = String::new();
    for (title, rows) in [
        ("Steps", rows("step")),
        ("Slowest targets, each with the sum of its tests", targets),
        ("Slowest tests", slowest(tests)),
    ] {
        if !rows.is_empty() {
            text += &format!("\n{title}\n");
        }
        text.extend(rows.iter().map(|(time, name)| format!("  {:>11}  {name}\n", shown(*time))));
    }
    let not_run = rows("not run");
    text += &format!("\nNot run: {}\n", not_run.len());
    text.extend(not_run.iter().map(|(_, test)| format!("  {test}\n")));
    let failures = rows("failure");
    if !failures.is_empty() {
        text += "\nThe first failure of each step\n";
    }
    text.extend(failures.iter().map(|(_, line)| format!("  {line}\n")));
    text
}

/// A duration and its label.
type Row<'a> = (Duration, &'a str);

/// Sums durations by target, which is the first word of each test's name.
fn by_target<'a>(tests: &[Row<'a>]) -> Vec<Row<'a>> {
    let mut sums = BTreeMap::<&str, Duration>::new();
    for (time, test) in tests {
        *sums.entry(test.split(' ').next().unwrap_or(test)).or_default() += *time;
    }
    sums.into_iter().map(|(target, time)| (time, target)).collect()
}

fn slowest(mut rows: Vec<Row<'_>>) -> Vec<Row<'_>> {
    rows.sort_by_key(|(time, _)| Reverse(*time));
    rows.truncate(SLOWEST);
    rows
}

pub(super) fn shown(time: Duration) -> String {
    let seconds = time.as_secs();
    if seconds < 60 {
        return format!("{:.1} s", time.as_secs_f64());
    }
    format!("{} min {:02} s", seconds / 60, seconds % 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn report_ends_with_the_first_failure_or_the_last_output() {
        let passed = "ok 1 - fine\n".repeat(100);
        let output = format!("{passed}    not ok 2 - broken\n  error: timeout\n{passed}");
        let lines = Vec::from_iter(excerpt(&output));
        assert_eq!(lines[..2], ["    not ok 2 - broken", "  error: timeout"]);
        assert_eq!(lines.len(), EXCERPT_LINES);
        assert_eq!(excerpt(&format!("{passed}killed\n")).last(), Some("killed"));
        assert!(tables("failure\t0\t== page\n").ends_with("each step\n  == page\n"));
    }

    #[test]
    fn report_lists_all_steps_the_ten_slowest_tests_and_skip_reasons() {
        let tests = String::from_iter((1..=11).map(|n| format!("test\t{n}000\tnumber {n}.\n")));
        let text =
            tables(&format!("step\t61000\tlints: fine\n{tests}not run\t0\tgpio: no module\n"));
        assert!(text.contains("1 min 01 s  lints: fine"), "{text}");
        assert!(text.contains("1 min 06 s  number\n"), "the sum of the target: {text}");
        assert!(text.find("number 11.") < text.find("number 2.") && !text.contains("number 1."));
        assert!(text.ends_with("Not run: 1\n  gpio: no module\n"), "{text}");
    }
}
