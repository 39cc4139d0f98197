//! Detects quick tests that cannot run because a guest's compiler is missing.
//!
//! These tests fail in `althing_testing::built`, printing their name and a fix, and are then reported as not run. This
//! avoids maintaining a list that could go stale.

use crate::{Result, guests, tools::Missing};
use std::{collections::BTreeSet, env};

const MARK: &str = "NOT RUN ";

/// One `PROJECT: REMEDY` line per guest that cannot be built. Passed to steps and tests in [`Self::VARIABLE`].
pub(super) struct MissingGuests(pub(super) String);

impl MissingGuests {
    pub(super) const VARIABLE: &str = "XTASK_MISSING_GUESTS";

    pub(super) fn without(tools: &Missing) -> Result<Self> {
        let line = |project: String| {
            let remedy = tools.remedy(guests::compiler(&project))?;
            Some(format!("{project}: {remedy}\n"))
        };
        Ok(Self(guests::expand(guests::ALL)?.into_iter().filter_map(line).collect()))
    }

    pub(super) fn from_environment() -> Self {
        Self(env::var(Self::VARIABLE).unwrap_or_default())
    }

    pub(super) fn contains(&self, project: &str) -> bool {
        self.0.lines().any(|line| line.starts_with(&format!("{project}: ")))
    }
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NotRun<'a> {
    pub(super) test: &'a str,
    pub(super) remedy: &'a str,
}

/// Finds the tests in `output` that failed only because a guest was missing.
pub(super) fn among_failures(output: &str) -> BTreeSet<NotRun<'_>> {
    output
        .lines()
        .filter_map(|line| line.trim().strip_prefix(MARK)?.split_once(": "))
        .filter(|(test, _)| output.contains(&format!("test {test} ... FAILED")))
        .map(|(test, remedy)| NotRun { test, remedy })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_guest_skips_only_the_tests_that_need_it() {
        let output = "test a::js ... FAILED\ntest a::bug ... FAILED\n  NOT RUN a::js: install it\n\
                      NOT RUN a::js: install it\nNOT RUN worker-thread: install it\n";
        assert_eq!(among_failures(output), [NotRun { test: "a::js", remedy: "install it" }].into());
    }
}
