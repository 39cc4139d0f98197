//! The settings of a bucket. They lie in the corner of the nodes, which no put reaches.

use crate::{
    buckets,
    functions::Call,
    lifecycle::Lifecycle,
    place::{Place, RAW_SUFFIX},
    refusal::Answer,
};
use althing_capsules::{Capsules, Change};
use althing_operations::Freshness;
use althing_protocol::{Error, Need, Result, SYS, limits::VALUE_BYTES_MAX};
use althing_realm::kv;
use s3s::dto::CORSRule;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The settings of each bucket lie at this path and its name.
const BUCKETS: &str = "/.althing/nodes/buckets/";
/// The method of `sys` that changes the settings of a bucket.
const CONFIGURE: &str = "configure";

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Settings {
    pub(crate) lifecycle: Option<Lifecycle>,
    pub(crate) cors: Vec<CORSRule>,
    /// The revision at which the settings were read.
    #[serde(skip)]
    revision: u64,
}

fn key(bucket: &str) -> String {
    format!("{BUCKETS}{}", Place::name_of(bucket))
}

async fn load(capsules: &Arc<Capsules>, bucket: &str, read: Freshness) -> Result<Settings> {
    let at = key(bucket);
    let stored = capsules.look(read, move |_, view| kv::get(view, &at)).await?;
    stored.map_or(Ok(Settings::default()), |it| decode(bucket, &it.value, it.modify))
}

fn decode(bucket: &str, value: &[u8], revision: u64) -> Result<Settings> {
    let settings = serde_json::from_slice(value).map_err(|error| {
        Error::conflict(format!("{}: cannot be read ({error}); upgrade this node", key(bucket)))
    })?;
    Ok(Settings { revision, ..settings })
}

/// The settings that this node knows now. No grant is checked, and a missing bucket has the defaults.
pub(crate) async fn read(capsules: &Arc<Capsules>, bucket: &str) -> Result<Settings> {
    load(capsules, bucket, Freshness::Local).await
}

/// The settings for a caller that may list the bucket.
pub(crate) async fn show(call: &Call, bucket: &str) -> Answer<Settings> {
    allow(call, "list", bucket).await?;
    Ok(read(&call.capsules, bucket).await?)
}

/// Refuses a caller that may not use `method` on the bucket, and a missing bucket.
async fn allow(call: &Call, method: &str, bucket: &str) -> Answer<()> {
    call.context.allow(&Need::new(SYS, method).at(Place::of_bucket(bucket).path)).await?;
    buckets::require(call, bucket).await
}

/// Refuses a caller that may not change the settings, and a missing bucket. From now on, the bucket outlasts its
/// last object.
pub(crate) async fn prepare(call: &Call, bucket: &str) -> Answer<()> {
    allow(call, CONFIGURE, bucket).await?;
    buckets::mark(call, bucket).await
}

/// Of two changes at once, one gets `OperationAborted`, as in S3.
pub(crate) async fn change(
    call: &Call,
    bucket: &str,
    edit: impl FnOnce(&mut Settings),
) -> Answer<()> {
    prepare(call, bucket).await?;
    let mut settings = load(&call.capsules, bucket, Freshness::Linearizable).await?;
    edit(&mut settings);
    Ok(store(&call.capsules, bucket, &settings).await?)
}

/// Replaces the settings, unless they have changed since they were read. No grant is checked.
pub(crate) async fn store(capsules: &Capsules, bucket: &str, settings: &Settings) -> Result<()> {
    let (key, value) = (key(bucket), serde_json::to_vec(settings).ok());
    let value = value.filter(|value| value.len() <= VALUE_BYTES_MAX).ok_or_else(|| {
        Error::invalid(format!(
            "bucket {bucket}: its settings do not fit into {VALUE_BYTES_MAX} bytes; use fewer rules"
        ))
    })?;
    let change = Change::default().expect(&key, Some(settings.revision)).put(&key, value);
    capsules.commit_as_node(change).await
}

/// Each bucket that has settings, with these or with the reason why they cannot be read. No grant is checked.
pub(crate) async fn all(capsules: &Arc<Capsules>) -> Result<Vec<(String, Result<Settings>)>> {
    let stored = capsules.look(Freshness::Local, |_, view| kv::below(view, BUCKETS)).await?;
    let all = stored.into_iter().map(|(name, it)| {
        // Alone, the name of such a folder means the originals of another folder.
        let bucket = if name.ends_with(RAW_SUFFIX) { name + RAW_SUFFIX } else { name };
        let settings = decode(&bucket, &it.value, it.modify);
        (bucket, settings)
    });
    Ok(all.collect())
}

/// For the end of a bucket. No grant is checked.
pub(crate) async fn forget(capsules: &Capsules, bucket: &str) -> Result<()> {
    capsules.commit_as_node(Change::default().delete(&key(bucket))).await
}
