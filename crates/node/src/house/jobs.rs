//! Things about jobs that need a person.
//!
//! A reader of the house may lack `sys/jobs.read`, so only the commands show names and paths.

use super::{Need, words};
use althing_realm::JobTroubles;

pub(super) fn needs(troubles: JobTroubles, now_us: u64) -> impl Iterator<Item = Need> {
    let JobTroubles { dead, stuck, refused_schedules } = troubles;
    let stuck = stuck.map(|(id, since_us)| Need {
        id: "jobs-stuck".into(),
        title: format!("No worker can take job {id}"),
        reason: format!("The job has waited since {}.", words::time(since_us, now_us)),
        since_us: Some(since_us),
        remedy: "See which worker, label or grant is missing.".into(),
        command: Some(format!("althing job show {id}")),
    });
    let refused = counted(refused_schedules, "schedule makes", "schedules make").map(|some| Need {
        id: "jobs-schedules".into(),
        title: format!("{some} no jobs"),
        reason: "The realm refused the last firing.".into(),
        since_us: None,
        remedy: "See why, then mend the cause or remove the schedule.".into(),
        command: Some("althing job schedule list".into()),
    });
    let dead = counted(dead, "job has", "jobs have").map(|some| Need {
        id: "jobs-dead".into(),
        title: format!("{some} failed"),
        reason: "The realm keeps such a job as a dead letter, and makes no further attempt.".into(),
        since_us: None,
        remedy: "See why, then retry or cancel each job.".into(),
        command: Some("althing job list --state dead".into()),
    });
    [stuck, refused, dead].into_iter().flatten()
}

fn counted(count: u64, one: &str, many: &str) -> Option<String> {
    let number = words::capital(&words::count(count));
    (count > 0).then(|| format!("{number} {}", if count == 1 { one } else { many }))
}
