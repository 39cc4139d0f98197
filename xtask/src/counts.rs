//! Parses pass and fail counts from test runner output.

use std::{ops::AddAssign, time::Duration};

/// Counts of test results.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tested {
    /// Negative for a line that corrects an earlier line's count.
    pub(crate) passed: i64,
    pub(crate) failed: i64,
}

impl AddAssign for Tested {
    fn add_assign(&mut self, more: Self) {
        self.passed += more.passed;
        self.failed += more.failed;
    }
}

/// A test runner, identified by the format of its summary lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Runner {
    /// `Summary [ 1.2s] 3 tests run: 3 passed, 1 failed`
    Nextest,
    /// `test result: ok. 3 passed; 0 failed; ...`
    Cargo,
    /// `Ran 4 tests in 0.1s` and `FAILED (failures=1, errors=1)`
    Python,
    /// `# pass 3` and `# fail 1`
    Node,
    /// `3 passed, 1 failed`
    Xtask,
}

impl Runner {
    /// The counts in `line`, if it is this runner's summary. The output of failed tests may contain other runners'
    /// summaries: nextest shows the result line of each test binary.
    pub(crate) fn counts(self, line: &str) -> Option<Tested> {
        let words: Vec<&str> =
            line.split([' ', ',', ';', '=', '(', ')']).filter(|word| !word.is_empty()).collect();
        let at = |word: &str| words.iter().position(|found| *found == word);
        let number = |at: Option<usize>| at.and_then(|at| words.get(at)?.parse().ok()).unwrap_or(0);
        let before = |word: &str| number(at(word).and_then(|at| at.checked_sub(1)));
        let after = |word: &str| number(at(word).map(|at| at + 1));
        let tested = |passed, failed| Some(Tested { passed, failed });
        match (self, words.as_slice()) {
            (Self::Nextest, ["Summary", time, ..]) if time.starts_with('[') => {
                tested(before("passed"), before("failed") + before("timed"))
            }
            (Self::Cargo, ["test", "result:", ..]) => tested(before("passed"), before("failed")),
            // The failure count is on a separate line.
            (Self::Python, ["Ran", _, "test" | "tests", "in", _]) => {
                tested(before("tests") + before("test"), 0)
            }
            (Self::Python, ["FAILED", "failures" | "errors", ..]) => {
                let failed = after("failures") + after("errors");
                tested(-failed, failed)
            }
            (Self::Python, ["OK", "skipped", ..]) => tested(-after("skipped"), 0),
            (Self::Node, ["#" | "\u{2139}", "pass", _]) => tested(after("pass"), 0),
            (Self::Node, ["#" | "\u{2139}", "fail", _]) => tested(0, after("fail")),
            (Self::Xtask, [_, "passed", _, "failed"]) => tested(before("passed"), before("failed")),
            _ => None,
        }
    }
}

/// Parses the test name and duration from a nextest line like `PASS [ 1.250s] (3/9) althing-log::all a::b`.
pub(crate) fn nextest_time(line: &str) -> Option<(&str, Duration)> {
    let (seconds, rest) = line.trim_start().strip_prefix("PASS [")?.split_once("s] ")?;
    let test = rest.split_once(") ").map_or(rest, |(_, test)| test);
    Some((test, Duration::try_from_secs_f64(seconds.trim().parse().ok()?).ok()?))
}

#[cfg(test)]
mod tests {
    use super::{Duration, Runner, Tested, nextest_time};

    #[test]
    fn parses_test_durations() {
        let time = nextest_time("        PASS [   1.250s] (  3/900) althing-log::all a::b");
        assert_eq!(time, Some(("althing-log::all a::b", Duration::from_millis(1250))));
        assert_eq!(nextest_time("        SLOW [> 60.000s] althing-log::all a::b"), None);
    }

    fn check(runner: Runner, line: &str, expected: Option<(i64, i64)>) {
        let expected = expected.map(|(passed, failed)| Tested { passed, failed });
        assert_eq!(runner.counts(line), expected, "{line}");
    }

    #[test]
    fn parses_the_summary_of_every_runner() {
        let cargo = Runner::Cargo;
        check(cargo, "test result: ok. 12 passed; 0 failed; 3 ignored", Some((12, 0)));
        check(cargo, "test result: FAILED. 1 passed; 2 failed; 0 ignored", Some((1, 2)));
        check(cargo, "test a::test_result ... ok", None);
        check(cargo, "running 3 tests", None);
        let nextest = Runner::Nextest;
        check(nextest, "     Summary [   0.041s] 9 tests run: 9 passed, 0 skipped", Some((9, 0)));
        check(nextest, "     Summary [   1.5s] 9 tests run: 7 passed, 2 failed", Some((7, 2)));
        check(nextest, "Summary [   0.041s] 1 test run: 1 passed, 0 skipped", Some((1, 0)));
        // From 1,000 seconds on, no space follows the bracket.
        check(nextest, "Summary [2002.121s] 9 tests run: 9 passed (2 slow)", Some((9, 0)));
        let python = Runner::Python;
        check(python, "Ran 31 tests in 0.848s", Some((31, 0)));
        check(python, "Ran 1 test in 0.000s", Some((1, 0)));
        check(python, "FAILED (failures=1, errors=2)", Some((-3, 3)));
        check(python, "FAILED (errors=1, skipped=2)", Some((-1, 1)));
        check(python, "OK (skipped=2)", Some((-2, 0)));
        check(python, "FAILED tests of the corpus", None);
        let node = Runner::Node;
        check(node, "# pass 18", Some((18, 0)));
        check(node, "# fail 2", Some((0, 2)));
        check(node, "\u{2139} pass 3", Some((3, 0)));
        check(node, "# Subtest: it does pass 3", None);
    }

    #[test]
    fn a_failed_test_that_prints_its_own_summary_counts_once() {
        let shown = "    test result: FAILED. 0 passed; 1 failed; 0 ignored; 0 measured";
        check(Runner::Nextest, shown, None);
        check(Runner::Nextest, "Summary [ 2s] 3/9 tests run: 2 passed, 1 failed", Some((2, 1)));
    }
}
