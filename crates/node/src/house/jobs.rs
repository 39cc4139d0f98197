//! Things about jobs that need a person.
//!
//! A reader of the house may lack `sys/jobs.read`, so only the commands show names and paths.

use super::{Need, counted, words};
use althing_realm::JobTroubles;

pub(super) fn needs(troubles: JobTroubles, now_us: u64) -> impl Iterator<Item = Need> {
    let JobTroubles { dead, stuck, refused_schedules, failing_workers } = troubles;
    let stuck = stuck.map(|(id, since_us)| {
        let reason = format!("The job has waited since {}.", words::time(since_us, now_us));
        let remedy = "See which worker, label or grant is missing.";
        let need = Need::new("jobs-stuck", format!("No worker can take job {id}"), reason, remedy);
        need.since(since_us).command(format!("althing job show {id}"))
    });
    let refused = counted(refused_schedules, "schedule makes", "schedules make").map(|some| {
        let (title, reason) = (format!("{some} no jobs"), "The realm refused the last firing.");
        let remedy = "See why, then mend the cause or remove the schedule.";
        Need::new("jobs-schedules", title, reason, remedy).command("althing job schedule list")
    });
    let dead = counted(dead, "job has", "jobs have").map(|some| {
        let reason = "The realm keeps such a job as a dead letter, and makes no further attempt.";
        let remedy = "See why, then retry or cancel each job.";
        let need = Need::new("jobs-dead", format!("{some} failed"), reason, remedy);
        need.command("althing job list --state dead")
    });
    let failing = counted(failing_workers, "worker fails", "workers fail").map(|some| {
        let reason =
            "Such a worker takes few jobs of that type, and leaves their next attempts to others.";
        let remedy =
            "Its label `failing` names the type. See the log of such a job, and mend the worker.";
        let need = Need::new("jobs-failing", format!("{some} each job of a type"), reason, remedy);
        need.command("althing job workers")
    });
    [stuck, refused, failing, dead].into_iter().flatten()
}
