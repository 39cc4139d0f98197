//! `[backup]`: the schedule and the S3 server.

use althing_backup::{
    archive::S3,
    schedule::{BucketKeys, ScheduleSettings, Section},
};
use althing_protocol::{Error, Result};
use serde::{Deserialize, Serialize};

section! {
    /// `[backup]`: a change of these settings changes the house's schedule.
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
        /// Whether to back up in the clear while the realm has no recovery key.
        unencrypted: bool = false,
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

    pub(crate) fn check(&self) -> Result<()> {
        if self.heartbeat.contains("://") {
            return Err(Error::invalid(
                "backup.heartbeat: is a URL, which must be kept secret; run `althing credentials store NAME`, and \
                 give NAME",
            ));
        }
        let Section { settings, keys } = self.section(0);
        settings.check(&keys)
    }

    /// What the schedule takes from these settings, which are those of the machine `member`.
    pub(crate) fn section(&self, member: u64) -> Section {
        let Self {
            to,
            interval,
            at,
            zone,
            heartbeat: _,
            capsules,
            unencrypted,
            keep_last,
            keep_daily,
            keep_weekly,
            endpoint,
            region,
            access_key,
            secret_key,
        } = self.clone();
        Section {
            settings: ScheduleSettings {
                to,
                member,
                interval,
                at,
                zone,
                capsules,
                unencrypted,
                keep_last,
                keep_daily,
                keep_weekly,
                endpoint,
                region,
            },
            keys: BucketKeys { access_key, secret_key },
        }
    }
}
