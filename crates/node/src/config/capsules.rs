//! `[capsules]` and `[bucket]`: the files that this node keeps.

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
        /// Whether this node offers to keep a copy.
        keep: bool = true,
        /// Free bytes that capsules leave above twice the disk's low-water mark.
        reserve_bytes: u64 = 512 << 20,
        /// Results of transforms that stay on disk.
        cache_bytes: u64 = 2 << 30,
        /// Chains of transforms that run at once for reads, and as many for puts.
        chains_max: usize = 4,
        /// The speed of repairs, moves and scrubs; 0 for no limit.
        background_bytes_per_second: u64 = 32 << 20,
        /// Seconds of silence after which other members take the place of a member.
        gone_seconds: u32 = 600,
        /// Seconds for which a placement program must give the same answer before data moves.
        steady_seconds: u32 = 86_400,
        /// Hours between two collections; 0 for never.
        gc_hours: u32 = 24,
        /// Hours between two scrubs; 0 for never.
        scrub_hours: u32 = 720,
    }
}

section! {
    /// `[bucket]`: a bucket of S3 for this node's chunks.
    Bucket {
        /// `https://HOST/BUCKET`; empty for the disk.
        url: String = String::new(),
        /// The region of the bucket.
        region: String = "us-east-1".into(),
        /// The public half of the credentials.
        access_key: String = String::new(),
        /// The secret half.
        secret_key: String = String::new(),
    }
}

impl Settings {
    /// How the node in `dir` keeps capsules.
    pub(crate) fn for_capsules(&self, dir: &Path) -> Result<Options> {
        let dir = std::path::absolute(dir).map_err(data_dir::failed("find", dir))?;
        let Bucket { url, region, access_key, secret_key } = self.bucket.clone();
        let bucket = BucketOptions { url, region, access_key, secret_key };
        let every = |hours: u32| (hours > 0).then(|| Duration::from_hours(hours.into()));
        let own = &self.capsules;
        // At twice the mark, the realm begins to cut its log short.
        let for_log = self.data.disk_low_water_bytes.saturating_mul(2);
        Ok(Options {
            dir: data_dir::capsules(&dir),
            snapshot_dirs: data_dir::snapshots(&dir)?,
            bucket: Some(bucket).filter(|bucket| !bucket.url.is_empty()),
            free_bytes_min: for_log.saturating_add(own.reserve_bytes),
            cache_bytes: own.cache_bytes,
            chains_max: own.chains_max,
            background_bytes_per_second: Some(own.background_bytes_per_second)
                .filter(|rate| *rate > 0),
            gone_after: Duration::from_secs(own.gone_seconds.into()),
            is_often_off: self.node.told_labels().contains_key(althing_capsules::OFTEN_OFF),
            steady_for: Duration::from_secs(own.steady_seconds.into()),
            collect_every: every(own.gc_hours),
            scrub_every: every(own.scrub_hours),
        })
    }
}
