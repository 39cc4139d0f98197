//! Reports capsule problems and the progress of automatic repairs.

use super::{Facts, House, Problem, counted};
use althing_capsules::{Capsules, Presence, Report};
use althing_operations::Freshness;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::time::timeout;

/// Cache TTL for member responses. An open dashboard polls the status every second.
const ANSWER_CACHE_TTL: Duration = Duration::from_secs(2);
/// Response timeout. A member may wait up to a second for its own checks first.
const ANSWER_WAIT: Duration = Duration::from_millis(1_500);

const PROGRESS: &str = "Nothing needs you. `althing file health` shows the progress.";

/// Automatic background work on capsules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Work {
    /// Number of capsules with missing copies or shards that a member has yet to fetch.
    pub(super) repairing: u64,
    /// Number of capsules whose last repair failed and will be retried.
    pub(super) stuck: u64,
    pub(super) moving: u64,
    /// Number of capsules with a chunk that is missing on every member.
    pub(super) damaged: u64,
}

/// Cached repair status from all members. A missing part is visible only to the member that is fetching it.
#[derive(Default)]
pub(super) struct Repairs(Option<(Instant, Work)>);

impl Repairs {
    /// Returns the current background work, and adds damage found by other members to `facts`.
    pub(super) async fn work(&mut self, capsules: &Arc<Capsules>, facts: &mut Facts) -> Work {
        let here = Work { moving: facts.capsules.moving, ..Work::default() };
        // Skip the query if a member is offline: it would delay every request, and that member is already reported.
        let is_silent = facts.members.iter().any(|member| member.silent_since_us.is_some());
        if facts.capsules.paths == 0 || facts.members.len() < 2 || is_silent {
            return here;
        }
        if self.0.is_none_or(|(at, _)| at.elapsed() >= ANSWER_CACHE_TTL) {
            // Fall back to the cached result, because a member that is too busy to respond is still repairing.
            let work = ask(capsules).await.or(self.0.map(|(_, work)| work)).unwrap_or(here);
            self.0 = Some((Instant::now(), work));
        }
        let work = self.0.map_or(here, |(_, work)| work);
        facts.capsules.damaged = facts.capsules.damaged.max(work.damaged);
        work
    }
}

async fn ask(capsules: &Arc<Capsules>) -> Option<Work> {
    let health = timeout(ANSWER_WAIT, capsules.health(Freshness::Local)).await.ok()?.ok()?;
    let answers = |state| matches!(state, Presence::Answers | Presence::Leaving);
    health.members.iter().all(|member| answers(member.state)).then_some(Work {
        repairing: health.being_repaired.count,
        // All members are online, so a degraded capsule implies a failed repair.
        stuck: health.degraded.count,
        moving: health.moving,
        damaged: health.lost.count,
    })
}

impl Work {
    /// Adds the background work to the summary. Missing copies need no user action, but must not be reported as
    /// healthy.
    pub(super) fn add_to(self, mut house: House) -> House {
        let (count, how, then) = match (self.stuck, self.repairing) {
            (0, 0) => (self.moving, "being moved", PROGRESS),
            (0, repairing) => (repairing, "being repaired", PROGRESS),
            (stuck, _) => (stuck, "short of a copy", "`althing file health` says why."),
        };
        let Some(some) = counted(count, "file is", "files are") else { return house };
        let work = format!("{some} {how}.");
        if house.needs.is_empty() {
            house.sentence = work;
            house.rest = format!("{then} {}", house.rest);
        } else {
            house.rest = format!("{} {work}", house.rest);
        }
        house
    }
}

pub(crate) fn other_disk() -> Problem {
    Problem::new(
        "capsules-disk",
        "The disk with this machine's files is missing",
        "The `capsules` folder is not the one that the node used before, so the node does not accept chunks.",
        "Mount the disk, and start the node again. If a new disk has taken its place, run `althing doctor --accept-disk` on this machine.",
    )
}

/// Extracts the problems from this node's capsule report, most urgent first.
pub(super) fn problems(report: &Report) -> impl Iterator<Item = Problem> {
    let locked = report.needs_import.then(|| {
        Problem::new(
            "keys-missing",
            "No file can be read",
            "No machine has the realm keys.",
            "Import the keys that you exported.",
        )
        .command("althing realm-keys import FILE")
    });
    let damaged = (report.damaged > 0).then(|| {
        Problem::new(
            "capsules-damaged",
            "Files are damaged",
            "No machine has an intact copy of them.",
            "If the disk with a machine's files is missing, mount it. If a former member had them, keep its disk: \
             docs/operate/repair.md explains how to recover its files. Otherwise see which they are, and get them \
             from a backup with `althing restore --path`, or put these files again.",
        )
        .command("althing file verify")
    });
    let lost = (report.lost > 0).then(|| {
        Problem::new(
            "capsules-lost",
            "Files cannot be read",
            "Too many of the machines that keep them are offline or gone.",
            "See which they are. Start these machines. If one is gone for good, keep its disk: \
             docs/operate/repair.md explains how to recover its files.",
        )
        .command("althing file health")
    });
    let degraded = (report.degraded > 0).then(|| {
        Problem::new(
            "capsules-degraded",
            "Files are missing copies",
            "A machine that should keep them is gone or full, and no other machine can take its place.",
            "Start that machine, make room, or let another one join.",
        )
        .command("althing file health")
    });
    let full = (report.full && !report.has_stand_ins && report.paths > 0).then(|| {
        Problem::new(
            "capsules-full",
            "This machine cannot store more files",
            "Its free space is down to the reserve that files may not use, 1 GiB by default, and too few \
             other machines have room to take its place.",
            "Add a machine, or give this one more room. Or remove files that you do not need, and empty the trash. \
             On a small disk, lower the reserve: it is capsules.reserve_bytes plus twice data.disk_low_water_bytes.",
        )
        .command("althing file status")
    });
    let known = report.needs_rotation.then(|| {
        Problem::new(
            "keys-rotate",
            "A former member knows the realm keys",
            "A machine that was removed still has the key that encrypts new files, so it could decrypt them if it got a copy.",
            "Make a new key. No data is rewritten.",
        )
        .command("althing realm-keys rotate")
    });
    let cut = report.trash_cut_us.map(|cut_us| {
        Problem::new(
            "trash-cut",
            "Files left the trash early",
            "There was no other room for new files, so the oldest deleted files are gone for good.",
            "Add a machine or a larger disk, or switch the trash off for folders that change often. A backup may still have \
             the files. This notice ends after a day.",
        )
        .since(cut_us)
        .command("althing file status")
    });
    [report.is_other_disk.then(other_disk), locked, lost, damaged, degraded, full, cut, known]
        .into_iter()
        .flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_machine_names_the_reserve() {
        let report = Report { full: true, paths: 1, ..Report::default() };
        let problem = problems(&report).next().unwrap();
        assert!(problem.remedy.contains("capsules.reserve_bytes"), "{problem:?}");
    }
}
