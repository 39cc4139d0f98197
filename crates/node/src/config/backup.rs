//! `[backup]`: the schedule and the S3 server.

use althing_backup::{
    archive::{Place, Retention, S3},
    schedule::{Options, TimeOfDay},
};
use althing_protocol::{Error, Result};
use serde::{Deserialize, Serialize};
use std::time::Duration;

const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_hours(366 * 24);

section! {
    /// `[backup]`: backups on a schedule.
    Backup {
        /// A folder, or `s3://BUCKET/FOLDER`; empty for no schedule.
        to: String = String::new(),
        /// Interval between backups.
        interval: String = "24h".into(),
        /// Time of day to run backups, like `03:00`; empty for any time.
        at: String = String::new(),
        /// The time zone of `at`; empty for the zone of this machine.
        zone: String = String::new(),
        /// Stored webhook to call after each successful backup; empty for none.
        heartbeat: String = String::new(),
        /// Whether backups include capsule contents.
        capsules: bool = true,
        /// How many of the newest backups to keep.
        keep_last: u32 = 3,
        /// For how many days to keep each day's last backup.
        keep_daily: u32 = 7,
        /// For how many weeks to keep each week's last backup.
        keep_weekly: u32 = 8,
        /// S3 endpoint, like `https://s3.example.org`.
        endpoint: String = String::new(),
        /// The region of the bucket.
        region: String = "us-east-1".into(),
        /// S3 access key id.
        access_key: String = String::new(),
        /// S3 secret access key.
        secret_key: String = String::new(),
    }
}

impl Backup {
    /// Returns the endpoint and credentials for `s3://` destinations.
    pub fn s3(&self) -> S3 {
        let Self { endpoint, region, access_key, secret_key, .. } = self.clone();
        S3 { endpoint, region, access_key, secret_key }
    }

    /// Returns the backup schedule, if one is configured.
    pub(crate) fn schedule(&self) -> Result<Option<Options>> {
        let Self { to, interval, .. } = self;
        let parsed = humantime::parse_duration(interval).ok();
        let interval = parsed.filter(|it| (INTERVAL_MIN..=INTERVAL_MAX).contains(it)).ok_or_else(|| {
            Error::invalid(format!(
                "backup.interval {interval:?}: expected a duration from 1s to 366d; write it like \"30min\" or \"24h\""
            ))
        })?;
        let at = (!self.at.is_empty()).then(|| TimeOfDay::parse(&self.at, &self.zone, interval));
        let at = at.transpose()?;
        if self.heartbeat.contains("://") {
            return Err(Error::invalid(
                "backup.heartbeat: is a URL, which must be kept secret; run `althing credentials store NAME`, and \
                 give NAME",
            ));
        }
        if self.keep_last == 0 {
            return Err(Error::invalid("backup.keep_last: must be at least 1"));
        }
        if to.is_empty() {
            return Ok(None);
        }
        // Reject relative paths, because the service's working directory differs from the user's.
        if !to.starts_with('/') && !to.contains("://") {
            return Err(Error::invalid(format!(
                "backup.to {to:?}: is not an absolute path; write it like \"/mnt/disk/althing\" or \
                 \"s3://BUCKET/FOLDER\""
            )));
        }
        let place = match Place::parse(to, &self.s3())? {
            // The folder may not exist until the first backup creates it.
            Place::File(path) => Place::Folder(path),
            place => place,
        };
        let retention =
            Retention { last: self.keep_last, daily: self.keep_daily, weekly: self.keep_weekly };
        Ok(Some(Options { place, interval, at, capsules: self.capsules, retention }))
    }
}
