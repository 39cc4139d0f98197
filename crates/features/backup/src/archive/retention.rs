//! Retention policy for scheduled backups.

use super::Backup;
use std::collections::BTreeSet;

const DAY_US: u64 = 86_400_000_000;
/// The Unix epoch was a Thursday, and weeks begin on Monday.
const DAYS_BEFORE_EPOCH: u64 = 3;

/// Keeps a backup if any rule selects it. Rules count backups instead of using age, so a long outage or wrong clock
/// cannot empty the archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// Number of recent backups to keep. The newest is always kept.
    pub last: u32,
    /// Number of daily backups to keep: the last of each UTC day that has one.
    pub daily: u32,
    /// Number of weekly backups to keep: the last of each week that has one.
    pub weekly: u32,
}

impl Retention {
    /// Returns the ids of backups to delete. `backups` must be sorted oldest first.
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
