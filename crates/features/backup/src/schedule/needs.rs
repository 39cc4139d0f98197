//! Backups that need a person.

use super::{Flaw, SCHEDULE, Scheduled, Status};
use althing_context::{Need, Needs, words};
use std::time::Duration;

const OF_SCHEDULE: &str = "backup-schedule";
/// The end of the year 9999. A later time has no text.
const TIME_US_MAX: u64 = 253_402_300_799_000_000;

/// The needs that `status` shows at the time `now_us`.
pub fn needs(status: &Status, now_us: u64) -> Needs {
    let all = [status.flaw.as_ref().map(flawed), of_other_key(status), of_schedule(status, now_us)];
    let trouble = status.schedule.as_ref().and_then(|schedule| schedule.trouble.as_ref());
    let pending = Vec::from_iter(trouble.map(|_| OF_SCHEDULE.to_owned()));
    Needs { present: all.into_iter().flatten().collect(), pending }
}

fn flawed(Flaw { id, to, reason, .. }: &Flaw) -> Need {
    let (fault, remedy) = reason.rsplit_once("; ").unwrap_or((reason, "fix the cause"));
    Need {
        id: "backup-incomplete".into(),
        title: "The newest backup cannot be restored in full".into(),
        reason: format!("It is {id} at {to}. {}", words::said(fault)),
        since_us: None,
        remedy: format!("{} Then take a new backup.", words::said(remedy)),
        command: Some("althing backup PLACE".into()),
    }
}

fn of_other_key(status: &Status) -> Option<Need> {
    let last = status.last.as_ref()?;
    (last.recipient.is_some() && last.recipient != status.recovery_key).then(|| Need {
        id: "backup-key".into(),
        title: "Only the old recovery words open the last backup".into(),
        reason: format!("The recovery key has changed since the backup to {}.", last.to),
        since_us: None,
        remedy: "Take a new backup now.".into(),
        command: Some("althing backup PLACE".into()),
    })
}

/// A fault that may pass needs nobody until the last backup is two intervals old.
fn of_schedule(status: &Status, now_us: u64) -> Option<Need> {
    let schedule = status.schedule.as_ref()?;
    let Scheduled { to, trouble, .. } = schedule;
    let is_overdue = schedule.is_overdue(now_us);
    if !is_overdue && (trouble.is_none() || schedule.may_pass) {
        return None;
    }
    let interval = humantime::format_duration(Duration::from_secs(schedule.interval_seconds));
    let mut reason = match schedule.last_us.map(|us| words::time(us.min(TIME_US_MAX), now_us)) {
        Some(time) => {
            format!("The last one to {to} is from {time}, and the interval is {interval}.")
        }
        None => format!("The schedule has written no backup to {to} yet."),
    };
    let (remedy, command) = match trouble {
        Some(trouble) => {
            let (fault, remedy) = trouble.rsplit_once("; ").unwrap_or((trouble, "fix the cause"));
            reason = format!("{reason} {}", words::said(fault));
            match remedy.strip_prefix("run `").and_then(|it| it.strip_suffix('`')) {
                Some(command) => ("Run the command.".into(), Some(command.into())),
                None => (words::said(remedy), None),
            }
        }
        None => (
            format!(
                "Start a machine that has the section [backup]. Without leases, that machine must lead. If the \
                 schedule has ended, run `althing kv del {SCHEDULE}`."
            ),
            None,
        ),
    };
    Some(Need {
        id: OF_SCHEDULE.into(),
        title: if is_overdue { "The backup is overdue" } else { "The backup schedule has a fault" }
            .into(),
        reason,
        since_us: None,
        remedy,
        command,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_passing_fault_needs_a_person_after_two_intervals_and_another_fault_at_once() {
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
                .map(|need| need.title)
        };
        assert_eq!(title(None, false, 20_000_005), None);
        assert_eq!(title(Some("away; wait"), true, 20_000_005), None);
        assert_eq!(title(None, false, 20_000_006).as_deref(), Some("The backup is overdue"));
        assert!(title(Some("full; free"), false, 6).is_some());
        assert_eq!(needs(&Status::default(), u64::MAX).present.len(), 0);
    }
}
