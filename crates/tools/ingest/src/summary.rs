//! What an ingest did.

use super::{diff::Change, walk::Problem};
use serde::Serialize;
use std::time::Duration;

/// Maximum number of problems listed in the summary. The rest are only counted.
const PROBLEMS_NAMED_MAX: usize = 100;

/// What an ingest did, or with `dry_run` would do.
#[derive(Debug, Default, Serialize)]
pub struct Summary {
    /// The directory.
    pub root: String,
    /// The destination in the realm.
    pub prefix: String,
    /// Whether nothing was sent.
    pub dry_run: bool,
    /// Whether batches were sent to tagger.
    pub tagged: bool,
    /// Files that were found.
    pub scanned: u64,
    /// Files that are new to the realm.
    pub added: u64,
    /// Files that differed from the realm's version.
    pub changed: u64,
    /// Files that are gone.
    pub deleted: u64,
    /// Files that were already up to date.
    pub unchanged: u64,
    /// Files skipped because they were moved to a private folder in the realm.
    pub hidden: u64,
    /// Files skipped because their camera folder had them before, and somebody has moved or deleted them.
    pub left_out: u64,
    /// Files that could not be ingested.
    pub errors: u64,
    /// The time that the pass took.
    pub seconds: f64,
    /// Details of the first errors.
    pub problems: Vec<Problem>,
}

impl Summary {
    pub(crate) fn count(&mut self, change: &Change) {
        let counter = match change {
            Change::Added(_) => &mut self.added,
            Change::Changed(_) => &mut self.changed,
            Change::Unchanged(_) => &mut self.unchanged,
            Change::Deleted(_) => {
                self.deleted += 1;
                return;
            }
            Change::Withheld => return,
            Change::Problem(problem) => return self.problem(problem.clone()),
        };
        *counter += 1;
        self.scanned += 1;
    }

    pub(crate) fn problem(&mut self, problem: Problem) {
        self.errors += 1;
        if self.problems.len() < PROBLEMS_NAMED_MAX {
            self.problems.push(problem);
        }
    }

    pub(crate) fn took(&mut self, time: Duration) {
        self.seconds = (time.as_secs_f64() * 1_000.0).round() / 1_000.0;
    }

    /// Whether the pass had no changes and no errors.
    pub fn is_idle(&self) -> bool {
        self.added + self.changed + self.deleted + self.errors == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_problems_are_counted_but_only_the_first_are_listed() {
        let mut summary = Summary::default();
        for n in 0..PROBLEMS_NAMED_MAX + 5 {
            summary.count(&Change::Problem(Problem { path: n.to_string(), reason: "no".into() }));
        }
        assert_eq!(summary.errors, PROBLEMS_NAMED_MAX as u64 + 5);
        assert_eq!(summary.problems.len(), PROBLEMS_NAMED_MAX);
        assert_eq!(summary.scanned, 0);
        assert!(!summary.is_idle());
    }
}
