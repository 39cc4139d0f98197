//! Problems with jobs.
//!
//! Status readers may lack `sys/jobs.read`, so job names and paths are shown only by the suggested commands.

use super::{Problem, counted, words};
use althing_realm_api::JobTroubles;

pub(super) fn problems(troubles: JobTroubles, now_us: u64) -> impl Iterator<Item = Problem> {
    let JobTroubles { dead, stuck, refused_schedules, failing_workers } = troubles;
    let stuck = stuck.map(|(id, since_us)| {
        let reason = format!("The job has been waiting since {}.", words::time(since_us, now_us));
        let remedy = "See which worker, label or grant is missing.";
        let problem =
            Problem::new("jobs-stuck", format!("No worker can take job {id}"), reason, remedy);
        problem.since(since_us).command(format!("althing job show {id}"))
    });
    let refused = counted(refused_schedules, "schedule is", "schedules are").map(|some| {
        let title = format!("{some} not creating jobs");
        let reason = "The realm refused the last firing.";
        let remedy = "See why, then fix the cause or remove the schedule.";
        Problem::new("jobs-schedules", title, reason, remedy).command("althing job schedule list")
    });
    let dead = counted(dead, "job has", "jobs have").map(|some| {
        let reason = "The realm keeps such a job as a dead letter, and makes no further attempt.";
        let remedy = "See why, then retry or cancel each job.";
        let problem = Problem::new("jobs-dead", format!("{some} failed"), reason, remedy);
        problem.command("althing job list --state dead")
    });
    let failing = counted(failing_workers, "worker is failing", "workers are failing").map(|some| {
        let reason =
            "Such a worker takes few jobs of that type, and leaves their next attempts to others.";
        let remedy =
            "Its label `failing` names the type. The log of such a job shows whether the worker or the job is at fault.";
        let problem =
            Problem::new("jobs-failing", format!("{some} each job of a type"), reason, remedy);
        problem.command("althing job workers")
    });
    [stuck, refused, failing, dead].into_iter().flatten()
}
