//! Maps buckets and keys to realm paths.

use crate::functions::Call;
use althing_operations::Among;
use althing_protocol::Result;
use futures::FutureExt;

pub(crate) const RAW_SUFFIX: &str = "--raw";

/// A path, and whether the request goes through the raw bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) path: String,
    /// Whether to bypass transforms.
    pub(crate) is_raw: bool,
    /// The path as the client spelled it, unless it is ASCII.
    pub(crate) sent: Option<String>,
}

impl Place {
    pub(crate) fn new(bucket: &str, key: &str) -> Self {
        let raw = bucket.strip_suffix(RAW_SUFFIX);
        Self {
            path: format!("/{}/{key}", raw.unwrap_or(bucket)),
            is_raw: raw.is_some(),
            sent: None,
        }
    }

    /// Finds the place for a key that a client sent, in whichever Unicode form the realm stores it.
    pub(crate) async fn resolve(call: &Call, bucket: &str, key: &str) -> Result<Self> {
        Self::of_version(call, bucket, key, None).await
    }

    /// Like [`Self::resolve`]. With a version `id`, the object may have been deleted.
    pub(crate) async fn of_version(
        call: &Call,
        bucket: &str,
        key: &str,
        id: Option<&str>,
    ) -> Result<Self> {
        let sent = Self::new(bucket, key);
        if key.is_ascii() {
            return Ok(sent);
        }
        let among = if id.is_some() { Among::History } else { Among::Present };
        let path = call.capsules.resolve_among(&call.context, &sent.path, among).boxed().await?;
        Ok(Self { path, is_raw: sent.is_raw, sent: Some(sent.path) })
    }

    /// The name of a bucket's folder.
    pub(crate) fn name_of(bucket: &str) -> &str {
        bucket.strip_suffix(RAW_SUFFIX).unwrap_or(bucket)
    }

    /// The folder of a bucket. An empty capsule at this path lets an empty bucket exist.
    pub(crate) fn of_bucket(bucket: &str) -> Self {
        Self::new(bucket, "")
    }
}
