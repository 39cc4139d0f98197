//! Prioritises test groups to fit the time budget of `cargo xtask test --slow --minutes N`.

use super::steps::Step;
use crate::{
    Result,
    checkout::{at, git, target_dir},
    command::{output, works},
};
use std::{
    fs,
    path::PathBuf,
    time::{Duration, Instant, SystemTime},
};

/// Grace period after the budget expires. Groups still running after it are killed and fail.
const OVERTIME: Duration = Duration::from_mins(15);
/// Fallback baseline for a group with no recorded passing commit.
const RECENT_COMMIT: &str = "HEAD~10";

#[derive(Clone, Copy)]
pub(super) struct Optional {
    /// The time to allow: about twice what the group takes in a cold run on a fast machine.
    pub(super) minutes: u64,
    /// Git pathspecs for the code that this group covers.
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

/// Sorts required groups first, then those whose code has changed since they last passed. Ties go to the least recently
/// passed. Groups that never passed on this machine rotate with each commit.
pub(super) fn by_urgency(groups: &[&'static Step]) -> Vec<&'static Step> {
    let commits = output(git().args(["rev-list", "--count", "HEAD"])).unwrap_or_default();
    order(groups, commits.trim().parse().unwrap_or(0), standing)
}

/// Sort key for an optional group. Smaller values run first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Standing {
    is_unchanged: bool,
    passed_at: Option<SystemTime>,
}

fn order(
    groups: &[&'static Step],
    turn: usize,
    standing: impl Fn(&Step, Optional) -> Standing,
) -> Vec<&'static Step> {
    let mut ordered = groups.to_vec();
    ordered.rotate_left(turn % groups.len());
    ordered.sort_by_cached_key(|group| group.optional.map(|optional| standing(group, optional)));
    ordered
}

fn standing(group: &Step, optional: Optional) -> Standing {
    let record = record(group);
    let commit = fs::read_to_string(&record).unwrap_or_else(|_| RECENT_COMMIT.into());
    Standing {
        is_unchanged: works(
            git().args(["diff", "--quiet", commit.trim(), "--"]).args(optional.paths),
        ),
        passed_at: record.metadata().and_then(|file| file.modified()).ok(),
    }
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
    use crate::{
        checkout::root,
        test::{groups, steps::Work},
    };

    const REQUIRED: Step = Step::new("required", Work::Suite(&[]));

    const fn optional(name: &'static str) -> Step {
        Step { name, ..REQUIRED }.optional(1, &[])
    }

    #[test]
    fn groups_are_ordered_by_required_then_changed_then_least_recently_passed() {
        const GROUPS: &[&Step] = &[
            &optional("new a"),
            &optional("new b"),
            &optional("passed"),
            &optional("changed"),
            &REQUIRED,
        ];
        let standing = |group: &Step, _| Standing {
            is_unchanged: group.name != "changed",
            passed_at: (!group.name.starts_with("new")).then_some(SystemTime::UNIX_EPOCH),
        };
        let names =
            |turn| order(GROUPS, turn, standing).iter().map(|it| it.name).collect::<Vec<_>>();
        assert_eq!(names(0), ["required", "changed", "new a", "new b", "passed"]);
        assert_eq!(names(1), ["required", "changed", "new b", "new a", "passed"]);
    }

    #[test]
    fn literal_pathspecs_of_all_groups_exist() {
        let paths = groups::ALL.iter().filter_map(|group| group.optional).flat_map(|it| it.paths);
        for path in paths.filter(|path| !path.contains('*')) {
            assert!(root().join(path).exists(), "{path}");
        }
    }
}
