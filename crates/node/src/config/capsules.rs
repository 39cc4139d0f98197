//! `[capsules]` and `[bucket]`: file storage on this node.

use super::Settings;
use crate::data_dir;
use althing_capsules::{BucketOptions, Options};
use althing_protocol::Result;
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::time::Duration;

section! {
    /// `[capsules]`: files in the realm.
    Capsules {
        /// Whether this node offers to store copies of files.
        keep: bool = true,
        /// Disk space that capsules must leave free, on top of twice the low-water mark.
        reserve_bytes: u64 = 512 << 20,
        /// Size of the on-disk cache of thumbnails and transform results.
        cache_bytes: u64 = 2 << 30,
        /// Maximum number of concurrent transform chains. Applies separately to reads and puts.
        chains_max: usize = 4,
        /// Rate limit for repairs, moves and scrubs; 0 for no limit.
        background_bytes_per_second: u64 = 32 << 20,
        /// Seconds that a member can be offline before others take over its data.
        gone_seconds: u32 = 600,
        /// Seconds that a placement program's result must be stable before data is moved.
        steady_seconds: u32 = 86_400,
        /// Hours between garbage collections; 0 to disable.
        gc_hours: u32 = 24,
        /// Hours between scrubs; 0 to disable.
        scrub_hours: u32 = 720,
    }
}

section! {
    /// `[bucket]`: an S3 bucket that stores this node's chunks.
    Bucket {
        /// `https://HOST/BUCKET`; empty to use the local disk.
        url: String = String::new(),
        /// The region of the bucket.
        region: String = "us-east-1".into(),
        /// S3 access key id.
        access_key: String = String::new(),
        /// S3 secret access key.
        secret_key: String = String::new(),
    }
}

impl Settings {
    /// Builds the capsule storage options for the node in `dir`.
    pub(crate) fn for_capsules(&self, dir: &Path) -> Result<Options> {
        let dir = std::path::absolute(dir).map_err(data_dir::failed("find", dir))?;
        let Bucket { url, region, access_key, secret_key } = self.bucket.clone();
        let bucket = BucketOptions { url, region, access_key, secret_key };
        let every = |hours: u32| (hours > 0).then(|| Duration::from_hours(hours.into()));
        let own = &self.capsules;
        // The realm starts trimming its log when free space falls to twice the low-water mark.
        let for_log = self.data.disk_low_water_bytes.saturating_mul(2);
        Ok(Options {
            dir: data_dir::capsules(&dir),
            snapshot_dirs: data_dir::snapshots(&dir)?,
            gc_holds: crate::replaced::marks(&dir)?,
            bucket: Some(bucket).filter(|bucket| !bucket.url.is_empty()),
            free_bytes_min: for_log.saturating_add(own.reserve_bytes),
            cache_bytes: own.cache_bytes,
            chains_max: own.chains_max,
            background_bytes_per_second: Some(own.background_bytes_per_second)
                .filter(|rate| *rate > 0),
            gone_after: Duration::from_secs(own.gone_seconds.into()),
            is_often_off: self.node.configured_labels().contains_key(althing_protocol::OFTEN_OFF),
            steady_for: Duration::from_secs(own.steady_seconds.into()),
            collect_every: every(own.gc_hours),
            scrub_every: every(own.scrub_hours),
        })
    }
}
