//! Problems with backups.

use super::{Flaw, Scheduled, Status};
use crate::clear::ClearPlace;
use althing_context::{Problem, Problems, words};
use std::time::Duration;

const OF_SCHEDULE: &str = "backup-schedule";

/// The problems that `status` shows at the time `now_us`.
pub fn problems(status: &Status, now_us: u64) -> Problems {
    let all = [
        status.flaw.as_ref().map(flawed),
        of_other_key(status),
        ClearPlace::problem(&status.clear),
        of_schedule(status, now_us),
    ];
    let trouble = status.schedule.as_ref().and_then(|schedule| schedule.trouble.as_ref());
    let pending = Vec::from_iter(trouble.map(|_| OF_SCHEDULE.to_owned()));
    Problems { present: all.into_iter().flatten().collect(), pending }
}

fn flawed(Flaw { id, to, reason, .. }: &Flaw) -> Problem {
    let (title, which) = match id.is_empty() {
        true => ("A backup has failed", format!("Its destination was {to}")),
        false => ("The newest backup cannot be restored in full", format!("It is {id} at {to}")),
    };
    let reason = format!("{which}. {}", words::said(reason));
    let remedy = "Once that is fixed, take a new backup.";
    Problem::new("backup-incomplete", title, reason, remedy).command("althing backup PLACE")
}

fn of_other_key(status: &Status) -> Option<Problem> {
    let last = status.last.as_ref()?;
    (last.recipient.is_some() && last.recipient != status.recovery_key).then(|| {
        let title = "Only the old recovery words open the last backup";
        let reason = format!("The recovery key has changed since the backup to {}.", last.to);
        Problem::new("backup-key", title, reason, "Take a new backup now.")
            .command("althing backup PLACE")
    })
}

/// A transient fault is not reported until the last backup is two intervals old.
fn of_schedule(status: &Status, now_us: u64) -> Option<Problem> {
    let schedule = status.schedule.as_ref()?;
    let Scheduled { to, trouble, .. } = schedule;
    let is_overdue = schedule.is_overdue(now_us);
    if !is_overdue && (trouble.is_none() || schedule.may_pass) {
        return None;
    }
    let interval = humantime::format_duration(Duration::from_secs(schedule.interval_seconds));
    let mut reason = match schedule.last_us.map(|us| words::time(us, now_us)) {
        Some(time) => {
            format!("The last one to {to} is from {time}, and the interval is {interval}.")
        }
        None => format!("No scheduled backup has been written to {to} yet."),
    };
    let (remedy, command) = match trouble {
        Some(trouble) => {
            reason = format!("{reason} {}", words::said(trouble));
            ("Once that is fixed, the schedule resumes by itself.", schedule.command.clone())
        }
        None => (
            "Start the machine that runs the schedule, or give it to another one. If it is no longer in use, run \
             `althing config unset backup.to`.",
            None,
        ),
    };
    let title = if is_overdue { "The backup is overdue" } else { "Scheduled backups are failing" };
    Some(Problem { command, ..Problem::new(OF_SCHEDULE, title, reason, remedy) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transient_faults_are_reported_after_two_intervals_and_others_immediately() {
        let title = |trouble: Option<&str>, may_pass, now_us| {
            let trouble = trouble.map(str::to_owned);
            let schedule = Scheduled {
                interval_seconds: 10,
                last_us: Some(5),
                trouble,
                may_pass,
                ..Scheduled::default()
            };
            of_schedule(&Status { schedule: Some(schedule), ..Status::default() }, now_us)
                .map(|problem| problem.title)
        };
        assert_eq!(title(None, false, 20_000_005), None);
        assert_eq!(title(Some("away; wait"), true, 20_000_005), None);
        assert_eq!(title(None, false, 20_000_006).as_deref(), Some("The backup is overdue"));
        assert!(title(Some("full; free"), false, 6).is_some());
        assert_eq!(problems(&Status::default(), u64::MAX).present.len(), 0);
    }
}
