//! Maps buckets and keys to realm paths.

pub(crate) const RAW_SUFFIX: &str = "--raw";

/// A path, and whether the request goes through the raw bucket.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Place {
    pub(crate) path: String,
    /// Whether to bypass transforms.
    pub(crate) is_raw: bool,
}

impl Place {
    pub(crate) fn new(bucket: &str, key: &str) -> Self {
        let raw = bucket.strip_suffix(RAW_SUFFIX);
        Self { path: format!("/{}/{key}", raw.unwrap_or(bucket)), is_raw: raw.is_some() }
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
