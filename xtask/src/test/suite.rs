//! Divides the Rust tests of the slow tier among its groups.
//!
//! Tests are assigned by longest matching name prefix. Each target has one catch-all part, so every test is in exactly
//! one group.

use super::{groups, privileges, steps::Work, workspace};
use crate::{Result, checkout::cargo, command::output, counts::Tested};

/// Selects tests by name prefix from a slow target (one with `test = false`).
#[derive(Debug, PartialEq)]
pub(super) struct Part {
    target: &'static str,
    prefix: &'static str,
}

pub(super) const fn part(target: &'static str, prefix: &'static str) -> Part {
    Part { target, prefix }
}

/// Selects the tests in `target` that match no other part.
pub(super) const fn rest(target: &'static str) -> Part {
    part(target, "")
}

pub(super) fn run(parts: &[Part]) -> Result<Tested> {
    let mut names = Vec::new();
    for part in parts {
        names.extend(list(part)?);
    }
    privileges::remove_excused(&mut names)?;
    if names.is_empty() {
        return Ok(Tested::default());
    }
    let targets: Vec<_> = parts.iter().flat_map(|part| ["--test", part.target]).collect();
    workspace::run(&targets, &names)
}

/// Builds the target of `part`, and returns the names of the part's tests.
fn list(part: &Part) -> Result<Vec<String>> {
    let mut list = cargo();
    list.args(["test", "--locked", "--workspace", "--test", part.target, "--", "--list"]);
    let names: Vec<_> = output(&mut list)?
        .lines()
        .filter_map(|line| line.strip_suffix(": test"))
        .filter(|test| owner(part.target, test) == Some(part))
        .map(str::to_owned)
        .collect();
    if names.is_empty() {
        return Err(format!("{part:?} has no tests; correct xtask/src/test/groups.rs"));
    }
    Ok(names)
}

fn owner(target: &str, test: &str) -> Option<&'static Part> {
    all_parts()
        .filter(|part| part.target == target && test.starts_with(part.prefix))
        .max_by_key(|part| part.prefix.len())
}

fn all_parts() -> impl Iterator<Item = &'static Part> {
    groups::ALL.iter().flat_map(|group| match group.work {
        Work::Suite(parts) => parts,
        Work::Build(_) | Work::Tests(_) => &[],
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_are_assigned_by_longest_prefix() {
        let prefix = |test| owner("faults", test).map(|part| part.prefix);
        assert_eq!(prefix("capsules::power::cut"), Some("capsules::power::"));
        assert_eq!(prefix("jobs::killed::worker"), Some("jobs::"));
        assert_eq!(prefix("a_new_module::test"), Some(""));
    }

    #[test]
    fn every_test_target_belongs_to_a_tier() -> Result<()> {
        let metadata = output(cargo().args(["metadata", "--no-deps", "--format-version", "1"]))?;
        let targets =
            metadata.split(r#"{"kind":["test"]"#).skip(1).filter_map(|it| it.split('}').next());
        let left_out = targets.filter(|target| target.contains(r#""test":false"#));
        let mut names: Vec<_> =
            left_out.filter_map(|it| it.split(r#""name":""#).nth(1)?.split('"').next()).collect();
        names.sort_unstable();
        let mut covered: Vec<_> =
            all_parts().filter(|it| it.prefix.is_empty()).map(|it| it.target).collect();
        covered.sort_unstable();
        assert_eq!(names, covered, "one group must take the rest of each slow target");
        Ok(())
    }
}
