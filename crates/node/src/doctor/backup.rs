//! Checks the last successful backup.

use super::{as_sentence, date, diagnosis::Notes, span};
use althing_backup::{
    archive::{Archive, Place},
    schedule::{LastBackup, Status, problems},
};
use althing_protocol::Result;
use std::path::Path;

/// Checks the backup status. Having no schedule is not a finding, because backups may be manual. `files` is the realm's
/// file count, and `to` is this node's `backup.to`. Blocks.
pub(super) fn check(
    status: Result<Status>,
    files: u64,
    to: &str,
    is_running: bool,
    now_us: u64,
) -> Notes {
    let mut notes = Notes::default();
    let status = match status {
        Ok(status) => status,
        Err(error) => {
            let finding =
                format!("The record of the last backup cannot be read: {}", as_sentence(&error));
            notes.find("backup", finding, "Stop the node, and check again.", None);
            return notes;
        }
    };
    let none = || "The realm knows of no backup. `althing backup DIR` takes one.".to_owned();
    notes.see(status.last.as_ref().map_or_else(none, |last| last_good(last, now_us)));
    if status.last.as_ref().is_some_and(|last| last.is_on_data_disk) {
        notes.see("It is on the same disk as the data, and would be lost with it.");
    }
    if files > 0 && status.last.as_ref().is_none_or(|last| !last.capsules) {
        let lack = match status.last {
            Some(_) => "The last backup leaves out the files",
            None => "The files have no backup",
        };
        let finding = format!("{lack}. Copies in the house do not survive a fire or a theft.");
        let remedy = "Back up to a disk or a bucket, and set backup.to for a schedule.";
        notes.find("backup-none", finding, remedy, Some("althing backup PLACE"));
    }
    if status.recovery_key.is_none() {
        notes.see(
            "The realm has no recovery key, which backups need. `althing key recovery` makes one.",
        );
    }
    if let Some(last) =
        status.last.as_ref().filter(|last| !last.is_encrypted && status.clear.is_empty())
    {
        notes.find(
            "backup-clear",
            format!(
                "The last backup is not encrypted. Anybody who gets {} can read the whole realm.",
                last.to
            ),
            "Once the realm has a recovery key, back up to a new place, and delete the old place.",
            status.recovery_key.is_none().then_some("althing key recovery"),
        );
    }
    let folder = Path::new(to);
    let present = || Archive::open(&Place::Folder(folder.into()))?.list();
    let has_last = status.last.as_ref().is_some_and(|last| Path::new(&last.to) == folder);
    if folder.is_absolute() && has_last && present().unwrap_or_default().is_empty() {
        let finding = format!("This machine sees no backup at {to}.");
        let remedy = "Mount its disk. If the disk is new, back up now.";
        notes.find("backup-missing", finding, remedy, Some("althing backup"));
    }
    if let Some(schedule) = &status.schedule {
        let interval = span(schedule.interval_seconds.saturating_mul(super::SECOND_US));
        notes.see(format!("A schedule writes to {} every {interval}.", schedule.to));
        if let Some(shown) = &status.settings {
            let next = shown.next_us.map(|us| format!(" The next backup is due at {}.", date(us)));
            notes.see(format!(
                "Machine {} runs it.{}",
                shown.settings.member,
                next.unwrap_or_default()
            ));
        }
    } else {
        notes.see("No backups are scheduled. Set backup.to to schedule them.");
    }
    // A running node already reports these problems in its cluster status, along with faults not recorded in the state.
    if !is_running {
        problems(&status, now_us).present.iter().for_each(|problem| notes.add_problem(problem));
    }
    notes
}

fn last_good(last: &LastBackup, now_us: u64) -> String {
    let age = match now_us.checked_sub(last.time_us) {
        Some(age_us) => format!("{} ago", span(age_us)),
        None => "by a clock that was ahead".to_owned(),
    };
    let without = if last.capsules { "" } else { ", without capsules" };
    format!(
        "The last complete backup is from {}, {age}, at {}{without}.",
        date(last.time_us),
        last.to
    )
}
