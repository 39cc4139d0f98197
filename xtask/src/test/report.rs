//! The summary printed after a run: steps, time per target, slowest tests and skipped tests.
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
    use super::tables;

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
