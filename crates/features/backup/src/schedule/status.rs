//! Backup status: last success, outstanding defect and schedule state. Stored in `sys`, so all nodes agree.

use super::{ScheduleSettings, Stored};
use crate::{
    Backups,
    archive::{Backup, Place},
    clear::ClearPlace,
    recovery,
    take::Site,
};
use althing_context::Transaction;
use althing_operations::edit::revision;
use althing_outbound::stored;
use althing_protocol::{Result, v1};
use althing_realm::{Freshness, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

const LAST: &str = "/.althing/nodes/backup/last";
/// The key of the [`Flaw`].
pub const FLAW: &str = "/.althing/nodes/backup/flaw";
/// The key of the schedule's state.
pub const SCHEDULE: &str = "/.althing/nodes/backup/schedule";

/// Tolerated clock skew between members.
const CLOCKS_APART_US_MAX: u64 = 60_000_000;

/// The realm's backup status.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BackupStatus")]
pub struct Status {
    /// The last good backup, manual or scheduled.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last: Option<LastBackup>,
    /// The settings of the schedule, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settings: Option<ScheduleShown>,
    /// The places that hold unencrypted backups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub clear: Vec<ClearPlace>,
    /// The state of the schedule, once a member runs it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule: Option<Scheduled>,
    /// Present if the newest backup cannot be restored in full.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub flaw: Option<Flaw>,
    /// The realm's public recovery key, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recovery_key: Option<String>,
}

/// The settings of the schedule, as this node sees them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ScheduleShown {
    /// The settings.
    #[serde(flatten)]
    pub settings: ScheduleSettings,
    /// Identifies them for action:backup.schedule.v1.
    pub revision: String,
    /// When the next backup is due, in microseconds since the Unix epoch. Absent if that is now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_us: Option<u64>,
    /// Whether this node can write to the place, so that action:backup.take.v1 needs no other.
    pub is_reached_here: bool,
}

/// A backup with gaps or damage, or one that ran out of space or is in an unsafe place. The next good backup clears the flaw.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BackupFlaw")]
pub struct Flaw {
    /// The id of the backup. Empty if it ran out of space, or is in an unsafe place.
    pub id: String,
    /// The destination file, folder or bucket.
    pub to: String,
    /// Whether it should include file contents. If so, only a backup that includes them clears the flaw.
    pub capsules: bool,
    /// The error and how to fix it, separated by a semicolon.
    pub reason: String,
}

/// A backup that was written completely.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct LastBackup {
    /// The backup's id within its archive.
    pub id: String,
    /// The destination file, folder or bucket.
    pub to: String,
    /// The id of the member that took the backup.
    pub member: u64,
    /// Start time, in microseconds since the Unix epoch.
    pub time_us: u64,
    /// The index of the last log entry in the backed-up state.
    pub index: u64,
    /// The size of its contents.
    pub bytes: u64,
    /// Whether it includes file contents.
    pub capsules: bool,
    /// Whether the backup is encrypted to the recovery key.
    pub is_encrypted: bool,
    /// Whether this was a scheduled backup.
    pub is_scheduled: bool,
    /// Whether it shares a disk with that member's data, and would be lost with it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_on_data_disk: bool,
    /// The public recovery key that the backup is encrypted to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recipient: Option<String>,
}

/// The state of the schedule.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "BackupSchedule")]
pub struct Scheduled {
    /// The folder or the bucket.
    pub to: String,
    /// The time from one backup to the next.
    pub interval_seconds: u64,
    /// The id of the member that last ran the schedule.
    pub member: u64,
    /// When the schedule was created, in microseconds since the Unix epoch.
    pub since_us: u64,
    /// The start of its last backup, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_us: Option<u64>,
    /// The public recovery key that the last scheduled backup is encrypted to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub recipient: Option<String>,
    /// The last attempt's error and how to fix it, separated by a semicolon. Absent after a success.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trouble: Option<String>,
    /// The command that fixes the error, if one is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// Whether the error may clear up by itself, as when a bucket is unreachable.
    pub may_pass: bool,
}

impl Status {
    /// Reads the status from `view`, taking the recovery key from `grants`. Blocking.
    pub fn of(view: &View, grants: &[(u64, v1::Grant)]) -> Result<Self> {
        let recovery_key = recovery::among(grants).map(|key| key.to_string());
        Ok(Self { recovery_key, ..Self::noted(view)? })
    }

    /// The status without the recovery key. Blocks.
    pub(crate) fn noted(view: &View) -> Result<Self> {
        let shown = |Stored { settings, .. }| ScheduleShown {
            revision: revision(&settings),
            settings,
            next_us: None,
            is_reached_here: false,
        };
        Ok(Self {
            settings: Stored::read(view)?.0.map(shown),
            clear: ClearPlace::all(view)?,
            last: read(view, LAST)?,
            schedule: read(view, SCHEDULE)?,
            flaw: read(view, FLAW)?,
            recovery_key: None,
        })
    }
}

/// A corrupt value is treated as missing. The next backup replaces it.
fn read<T: DeserializeOwned>(view: &View, key: &str) -> Result<Option<T>> {
    Ok(kv::get(view, key)?.and_then(|stored| serde_json::from_slice(&stored.value).ok()))
}

impl Scheduled {
    /// Whether the last good backup is more than two intervals old, or dated far in the future.
    pub fn is_overdue(&self, now_us: u64) -> bool {
        let two_intervals_us = self.interval_seconds.saturating_mul(2_000_000);
        let last_us = self.last_us.unwrap_or(self.since_us);
        now_us.saturating_sub(last_us) > two_intervals_us
            || last_us.saturating_sub(now_us) > two_intervals_us.max(CLOCKS_APART_US_MAX)
    }
}

/// Records a backup in the realm. Only a backup without `gaps`, at a `site` that counts, becomes the last good one.
///
/// # Errors
/// `denied` if the nodes lack the required grant. The message includes the command to add it.
pub(crate) async fn record(
    backups: &Backups,
    place: &Place,
    site: Site,
    backup: &Backup,
    gaps: &[String],
) -> Result<()> {
    let capsules = backup.header.capsules;
    let before = backups.node.read(Freshness::Local, |view| read::<Flaw>(view, FLAW)).await?;
    // A backup without capsules cannot supersede a flaw in one that included them.
    let replaces = capsules || before.is_none_or(|flaw| !flaw.capsules);
    let flaw = |id, reason| Flaw { id, to: place.to_string(), capsules, reason };
    let incomplete = gaps.last().map(|gap| flaw(backup.id.clone(), gap.clone()));
    let misplaced = site.fault().map(|fault| flaw(String::new(), fault));
    if let Some(flaw) = incomplete.or(misplaced) {
        let change = Transaction::default().put(FLAW, stored::encode(&flaw)?);
        return if replaces { backups.node.commit(change).await } else { Ok(()) };
    }
    let last = LastBackup {
        id: backup.id.clone(),
        to: place.to_string(),
        member: backups.node.realm.me(),
        time_us: backup.header.time_us,
        index: backup.header.index,
        bytes: backup.bytes,
        capsules,
        is_encrypted: backup.recipient.is_some(),
        is_scheduled: backup.header.scheduled,
        is_on_data_disk: site == Site::SameDisk,
        recipient: backup.recipient.clone(),
    };
    let change = Transaction::default().put(LAST, stored::encode(&last)?);
    backups.node.commit(if replaces { change.delete(FLAW) } else { change }).await
}
