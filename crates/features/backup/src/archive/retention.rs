//! Decides which scheduled backups stay.

use super::Backup;
use std::collections::BTreeSet;

const DAY_US: u64 = 86_400_000_000;
/// The Unix epoch was a Thursday, and weeks begin on Monday.
const DAYS_BEFORE_EPOCH: u64 = 3;

/// A backup stays if any rule keeps it. The rules count backups and not their age. So neither a long outage nor a
/// wrong clock empties the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// The newest backups. The very newest one always stays.
    pub last: u32,
    /// The last backup of each of this many days that have a backup. Days are those of UTC.
    pub daily: u32,
    /// The same for weeks.
    pub weekly: u32,
}

impl Retention {
    /// The ids of the backups that no rule keeps. `backups` has the oldest first.
    pub(super) fn expired(&self, backups: &[Backup]) -> Vec<String> {
        let mut days = BTreeSet::new();
        let mut weeks = BTreeSet::new();
        let mut expired = Vec::new();
        for (newer, backup) in backups.iter().rev().filter(|it| it.header.scheduled).enumerate() {
            let day = backup.header.time_us / DAY_US;
            let is_daily = days.len() < self.daily as usize && days.insert(day);
            let is_weekly =
                weeks.len() < self.weekly as usize && weeks.insert((day + DAYS_BEFORE_EPOCH) / 7);
            if !(newer < self.last.max(1) as usize || is_daily || is_weekly) {
                expired.push(backup.id.clone());
            }
        }
        expired.reverse();
        expired
    }
}
