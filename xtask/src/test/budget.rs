//! The time budget of `cargo xtask test --slow --minutes N`: which groups come first, and whether one still fits.

use super::steps::Step;
use crate::{
    Result,
    checkout::{at, git, target_dir},
    command::{output, works},
};
use std::{
    fs,
    path::PathBuf,
    time::{Duration, Instant},
};

/// A group that still runs this long after the end of the budget is ended, and fails.
const OVERTIME: Duration = Duration::from_mins(15);
/// Stands in for the commit at which a group last passed, if that is unknown.
const RECENT_COMMIT: &str = "HEAD~10";

#[derive(Clone, Copy)]
pub(super) struct Optional {
    /// The time to allow: about twice what the group takes in a cold run on a fast machine.
    pub(super) minutes: u64,
    /// The group's own area, as pathspecs for git.
    pub(super) paths: &'static [&'static str],
}

#[derive(Clone, Copy)]
pub(super) struct Budget {
    end: Instant,
}

impl Budget {
    pub(super) fn from_now(minutes: u16) -> Self {
        Self { end: Instant::now() + Duration::from_mins(minutes.into()) }
    }

    pub(super) fn admits(self, step: &Step) -> bool {
        step.optional.is_none_or(|it| Instant::now() + Duration::from_mins(it.minutes) <= self.end)
    }

    pub(super) fn deadline(self) -> Instant {
        self.end + OVERTIME
    }
}

/// Required groups come first, then those whose area has changed since they last passed. Among equals, the one that
/// passed longest ago is first. Those that never passed on this machine take turns, commit by commit.
pub(super) fn by_urgency(groups: &[&'static Step]) -> Vec<&'static Step> {
    let commits = output(git().args(["rev-list", "--count", "HEAD"])).unwrap_or_default();
    let mut ordered = groups.to_vec();
    ordered.rotate_left(commits.trim().parse().unwrap_or(0) % groups.len());
    ordered.sort_by_cached_key(|group| {
        let passed_at = record(group).metadata().and_then(|file| file.modified()).ok();
        group.optional.map(|it| (is_unchanged(group, it.paths), passed_at))
    });
    ordered
}

fn is_unchanged(group: &Step, paths: &[&str]) -> bool {
    let commit = fs::read_to_string(record(group)).unwrap_or_else(|_| RECENT_COMMIT.into());
    works(git().args(["diff", "--quiet", commit.trim(), "--"]).args(paths))
}

pub(super) fn record_pass(group: &Step) -> Result<()> {
    let file = record(group);
    fs::write(&file, output(git().args(["rev-parse", "HEAD"]))?).map_err(at(&file))
}

/// The file with the commit at which `group` last passed. It is kept beside the group's log.
fn record(group: &Step) -> PathBuf {
    target_dir().join("test-logs").join(group.slug()).with_extension("passed")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test::{groups, steps::Work};

    #[test]
    fn required_groups_come_first_and_changed_areas_next() -> Result<()> {
        const fn group(name: &'static str) -> Step {
            Step::new(name, Work::Suite(&[]))
        }
        const REQUIRED: Step = group("trial required");
        const CHANGED: Step = group("trial changed").optional(1, &["xtask"]);
        const UNCHANGED: Step = group("trial unchanged").optional(1, &["no such folder"]);
        let empty_tree = output(git().args(["hash-object", "-t", "tree", "/dev/null"]))?;
        let logs = target_dir().join("test-logs");
        fs::create_dir_all(&logs).map_err(at(&logs))?;
        record_pass(&UNCHANGED)?;
        fs::write(record(&CHANGED), empty_tree).map_err(at(&logs))?;

        let ordered = by_urgency(&[&UNCHANGED, &CHANGED, &REQUIRED]);
        let names: Vec<_> = ordered.iter().map(|group| group.name).collect();
        assert_eq!(names, [REQUIRED.name, CHANGED.name, UNCHANGED.name]);
        Ok(())
    }

    #[test]
    fn each_path_of_an_area_exists() {
        for path in groups::ALL.iter().filter_map(|group| group.optional).flat_map(|it| it.paths) {
            assert!(works(git().args(["ls-files", "--error-unmatch", path])), "{path}");
        }
    }
}
