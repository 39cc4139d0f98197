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
        /// The time from one backup to the next.
        interval: String = "24h".into(),
        /// The time of day of the backups, like `03:00`; empty for any time.
        at: String = String::new(),
        /// The time zone of `at`; empty for the zone of this machine.
        zone: String = String::new(),
        /// The stored webhook that is called after each good backup; empty for none.
        heartbeat: String = String::new(),
        /// Whether the backups hold the bytes of capsules.
        capsules: bool = true,
        /// How many of the newest backups to keep.
        keep_last: u32 = 3,
        /// For how many days to keep each day's last backup.
        keep_daily: u32 = 7,
        /// For how many weeks to keep each week's last backup.
        keep_weekly: u32 = 8,
        /// The server of the bucket, like `https://s3.example.org`.
        endpoint: String = String::new(),
        /// The region of the bucket.
        region: String = "us-east-1".into(),
        /// The public half of the credentials.
        access_key: String = String::new(),
        /// The secret half.
        secret_key: String = String::new(),
    }
}

impl Backup {
    /// The server and the credentials for places that begin with `s3://`.
    pub fn s3(&self) -> S3 {
        let Self { endpoint, region, access_key, secret_key, .. } = self.clone();
        S3 { endpoint, region, access_key, secret_key }
    }

    /// The schedule, if the section has one.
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
        // A service has another working directory than the person who wrote the path.
        if !to.starts_with('/') && !to.contains("://") {
            return Err(Error::invalid(format!(
                "backup.to {to:?}: is not an absolute path; write it like \"/mnt/disk/althing\" or \
                 \"s3://BUCKET/FOLDER\""
            )));
        }
        let place = match Place::parse(to, &self.s3())? {
            // The first backup makes the folder.
            Place::File(path) => Place::Folder(path),
            place => place,
        };
        let retention =
            Retention { last: self.keep_last, daily: self.keep_daily, weekly: self.keep_weekly };
        Ok(Some(Options { place, interval, at, capsules: self.capsules, retention }))
    }
}
