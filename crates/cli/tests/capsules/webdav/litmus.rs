//! Runs the conformance suite litmus, and compares its failures with the manual.

use super::clients::{Laptop, succeeds};
use std::{collections::BTreeSet, fs};

const GUIDE: &str = "docs/guides/files/drive.md";

/// Runs a suite to its end, and returns its output.
fn run(laptop: &Laptop, suite: &str) -> String {
    let mut litmus = laptop.program("litmus");
    litmus.env("TESTS", suite).args(["--keep-going", &laptop.url, "ann", &laptop.password]);
    let said = succeeds(&mut litmus).out;
    assert!(cases(&said, " pass").contains("finish"), "{said}");
    said
}

/// Returns the cases with this `verdict`. Each result follows a carriage return, like ` 6. propset...... FAIL (why)`.
fn cases<'a>(said: &'a str, verdict: &str) -> BTreeSet<&'a str> {
    let results = said.split('\r').filter(|result| result.contains(verdict));
    results.filter_map(|result| result.split_once(". ")?.1.split(['.', ' ']).next()).collect()
}

/// Returns the cases in the guide's table rows for `suite`.
fn documented<'a>(guide: &'a str, suite: &str) -> BTreeSet<&'a str> {
    let start = format!("| `{suite}` |");
    let cells = guide.lines().filter_map(|row| row.strip_prefix(&start)?.split('|').next());
    cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect()
}

#[test]
fn basic_copymove_and_http_pass_whole() {
    let laptop = Laptop::new();
    let said = ["basic", "copymove", "http"].map(|suite| run(&laptop, suite)).concat();
    assert!(said.matches(" 0 failed.").count() == 3 && !said.contains("SKIPPED"), "{said}");
}

#[test]
fn the_guide_lists_exactly_the_failures_of_props_and_locks() {
    let guide = fs::read_to_string(althing_testing::checkout().join(GUIDE)).unwrap();
    let laptop = Laptop::new();
    let suites = ["props", "locks"];
    let said = suites.map(|suite| run(&laptop, suite));
    let failed = said.each_ref().map(|said| cases(said, " FAIL"));
    let listed = suites.map(|suite| documented(&guide, suite));
    assert_eq!(failed, listed, "litmus and {GUIDE} disagree:\n{}", said.concat());
}
