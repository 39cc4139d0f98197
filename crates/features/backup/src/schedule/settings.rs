//! What the house's backup schedule does. It is stored in the realm, so that an owner can change it at any machine.

use super::{Options, TimeOfDay};
use crate::archive::{Place, Retention, S3};
use althing_capsules::Capsules;
use althing_context::records::{self, Record};
use althing_outbound::stored;
use althing_protocol::{Error, Result};
use althing_realm::View;
use data_encoding::BASE64;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The key of [`Stored`].
pub(super) const SETTINGS: &str = "/.althing/nodes/backup/settings";

const INTERVAL_MIN: Duration = Duration::from_secs(1);
const INTERVAL_MAX: Duration = Duration::from_hours(366 * 24);

/// The settings of the schedule.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ScheduleSettings {
    /// A folder on the machine `member`, or `s3://BUCKET/FOLDER`.
    pub to: String,
    /// The id of the member that takes the backups. At first, the one that was asked.
    pub member: u64,
    /// The time from one backup to the next, like `24h`.
    pub interval: String,
    /// The time of day, like `03:00`. If it is empty, the interval counts from the last backup.
    pub at: String,
    /// The time zone of `at`. Empty for that of the machine.
    pub zone: String,
    /// Whether the backups hold the contents of files.
    pub capsules: bool,
    /// Whether to back up in the clear while the realm has no recovery key.
    pub unencrypted: bool,
    /// How many of the newest backups to keep.
    pub keep_last: u32,
    /// For how many days to keep each day's last backup.
    pub keep_daily: u32,
    /// For how many weeks to keep each week's last backup.
    pub keep_weekly: u32,
    /// The server of the bucket, like `https://s3.example.org`.
    pub endpoint: String,
    /// The region of the bucket.
    pub region: String,
}

impl Default for ScheduleSettings {
    fn default() -> Self {
        Self {
            to: String::new(),
            member: 0,
            interval: "24h".into(),
            at: String::new(),
            zone: String::new(),
            capsules: true,
            unencrypted: false,
            keep_last: 3,
            keep_daily: 7,
            keep_weekly: 8,
            endpoint: String::new(),
            region: "us-east-1".into(),
        }
    }
}

/// The credentials of a bucket.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BucketKeys {
    /// The access key id.
    pub access_key: String,
    /// The secret access key.
    pub secret_key: String,
}

impl ScheduleSettings {
    /// Whether the backups go to a bucket, which every member can reach.
    pub fn is_for_bucket(&self) -> bool {
        self.to.contains("://")
    }

    /// How to reach the bucket with `keys`.
    pub fn s3(&self, keys: &BucketKeys) -> S3 {
        let BucketKeys { access_key, secret_key } = keys.clone();
        S3 { endpoint: self.endpoint.clone(), region: self.region.clone(), access_key, secret_key }
    }

    /// Checks all settings. An empty `to` passes, and means no schedule.
    ///
    /// # Errors
    /// `invalid`, naming the setting.
    pub fn check(&self, keys: &BucketKeys) -> Result<()> {
        if self.keep_last == 0 {
            return Err(Error::invalid("backup.keep_last: must be at least 1"));
        }
        self.times()?;
        if self.to.is_empty() { Ok(()) } else { self.place(keys).map(drop) }
    }

    pub(super) fn times(&self) -> Result<(Duration, Option<TimeOfDay>)> {
        let Self { interval, at, zone, .. } = self;
        let parsed = humantime::parse_duration(interval).ok();
        let interval = parsed.filter(|it| (INTERVAL_MIN..=INTERVAL_MAX).contains(it)).ok_or_else(|| {
            Error::invalid(format!(
                "backup.interval {interval:?}: expected a duration from 1s to 366d; write it like \"30min\" or \"24h\""
            ))
        })?;
        Ok((interval, (!at.is_empty()).then(|| TimeOfDay::parse(at, zone, interval)).transpose()?))
    }

    pub(crate) fn place(&self, keys: &BucketKeys) -> Result<Place> {
        let to = &self.to;
        // Reject relative paths, because the service's working directory differs from the user's.
        if !to.starts_with('/') && !self.is_for_bucket() {
            return Err(Error::invalid(format!(
                "backup.to {to:?}: is not an absolute path; write it like \"/mnt/disk/althing\" or \
                 \"s3://BUCKET/FOLDER\""
            )));
        }
        Ok(match Place::parse(to, &self.s3(keys))? {
            // The folder may not exist until the first backup creates it.
            Place::File(path) => Place::Folder(path),
            place => place,
        })
    }
}

/// The schedule as the realm stores it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Stored {
    pub(crate) settings: ScheduleSettings,
    /// The [`BucketKeys`], sealed with the realm keys, in base64. Empty if there are none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    keys: String,
    /// When somebody last asked for a backup out of turn, in microseconds since the Unix epoch.
    #[serde(default)]
    pub(super) requested_us: u64,
}

impl Record for Stored {
    const NOUN: &str = "backup schedule";
    const VERSION: u32 = 1;
}

impl Stored {
    /// Returns the schedule, and the revision of its key. Blocks.
    pub(crate) fn read(view: &View) -> Result<(Option<Self>, u64)> {
        let Some(entry) = records::get::<Self>(view, SETTINGS)? else { return Ok((None, 0)) };
        let unreadable = |reason| {
            Error::invalid(format!(
                "backup schedule: cannot be read ({reason}); run `althing kv del {SETTINGS}`, and set it again"
            ))
        };
        Ok((Some(entry.record.map_err(unreadable)?), entry.revision))
    }

    /// Blocks.
    pub(crate) fn keys(&self, capsules: &Capsules, view: &View) -> Result<BucketKeys> {
        if self.keys.is_empty() {
            return Ok(BucketKeys::default());
        }
        let sealed = BASE64.decode(self.keys.as_bytes()).unwrap_or_default();
        let plain = capsules.keyring.unseal_value(view, SETTINGS, &sealed)?;
        plain.and_then(|plain| serde_json::from_slice(&plain).ok()).ok_or_else(|| {
            Error::unavailable(
                "backup schedule: this machine cannot unseal the keys of its bucket yet",
            )
        })
    }

    pub(super) async fn with_keys(
        mut self,
        capsules: &Capsules,
        keys: &BucketKeys,
    ) -> Result<Self> {
        self.keys = match *keys == BucketKeys::default() {
            true => String::new(),
            false => {
                BASE64.encode(&capsules.keyring.seal_bytes(SETTINGS, &stored::encode(keys)?).await?)
            }
        };
        Ok(self)
    }

    /// What the member `me` has to do.
    pub(super) fn options(&self, keys: &BucketKeys, me: u64) -> Result<Options> {
        let settings = &self.settings;
        let (interval, at) = settings.times()?;
        Ok(Options {
            place: settings.place(keys)?,
            interval,
            at,
            capsules: settings.capsules,
            unencrypted: settings.unencrypted,
            retention: Retention {
                last: settings.keep_last,
                daily: settings.keep_daily,
                weekly: settings.keep_weekly,
            },
            is_deputy: settings.member != me,
            requested_us: self.requested_us,
        })
    }
}
