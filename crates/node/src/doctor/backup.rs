//! The last good backup.

use super::{date, diagnosis::Notes, span, told};
use crate::house;
use althing_backup::schedule::{LastBackup, Status};
use althing_realm::View;

/// A realm without a schedule has no finding: its owner may back it up in another way. Blocks.
pub(super) fn check(view: &View, is_running: bool, now_us: u64) -> Notes {
    let mut notes = Notes::default();
    let status = match Status::of(view) {
        Ok(status) => status,
        Err(error) => {
            let finding = format!("The note of the last backup cannot be read: {}", told(&error));
            notes.find("backup", finding, "Stop the node, and check again.", None);
            return notes;
        }
    };
    notes.see(status.last.as_ref().map_or_else(
        || "The realm knows of no backup. `althing backup DIR` takes one.".to_owned(),
        |last| last_good(last, now_us),
    ));
    if let Some(schedule) = &status.schedule {
        let interval = span(schedule.interval_seconds.saturating_mul(super::SECOND_US));
        notes.see(format!("A schedule writes to {} every {interval}.", schedule.to));
    } else {
        notes.see("No schedule takes backups. The setting backup.to starts one.");
    }
    // The house of a running node has this need, and knows faults that the state lacks.
    if let Some(need) = house::backup::need(&status, now_us).filter(|_| !is_running) {
        notes.need(&need);
    }
    notes
}

fn last_good(last: &LastBackup, now_us: u64) -> String {
    let age = match now_us.checked_sub(last.time_us) {
        Some(age_us) => format!("{} ago", span(age_us)),
        None => "by a clock that was ahead".to_owned(),
    };
    let without = if last.capsules { "" } else { ", without capsules" };
    format!("The last good backup is from {}, {age}, at {}{without}.", date(last.time_us), last.to)
}
