//! The quick tests that lack a guest because this machine lacks its compiler.
//!
//! Such a test fails in `althing_testing::built`, with a line that gives its name and the remedy. The run then lists it
//! as not run. So no list of these tests can get out of date.

use crate::{Result, guests, tools::Missing};
use std::{collections::BTreeSet, env};

const MARK: &str = "NOT RUN ";

/// One line `PROJECT: REMEDY` for each guest that cannot be built. Steps and tests get it in [`Self::VARIABLE`].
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

/// The failed tests in a runner's `output` that only lacked a guest.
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
    fn a_missing_guest_excuses_only_the_test_that_asked_for_it() {
        let output = "test a::js ... FAILED\ntest a::bug ... FAILED\n  NOT RUN a::js: install it\n\
                      NOT RUN a::js: install it\nNOT RUN worker-thread: install it\n";
        assert_eq!(among_failures(output), [NotRun { test: "a::js", remedy: "install it" }].into());
    }
}
