//! Bucket settings. They are stored under the nodes' reserved prefix, which S3 puts cannot write to.

use crate::{
    buckets,
    functions::Call,
    lifecycle::Lifecycle,
    place::{Place, RAW_SUFFIX},
    refusal::Answer,
};
use althing_capsules::{Capsules, Change};
use althing_context::records::{self, Entry, Folder, Record};
use althing_operations::Freshness;
use althing_protocol::{Error, RequiredGrant, Result, SYS, limits::VALUE_BYTES_MAX};
use althing_realm::blocking;
use s3s::dto::CORSRule;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The settings of each bucket are stored under its name.
const BUCKETS: Folder<Settings> = Folder::new("/.althing/nodes/buckets/");
/// The `sys` grant method required to change bucket settings.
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

impl Record for Settings {
    const NOUN: &str = "bucket";
    const VERSION: u32 = 1;
}

fn key(bucket: &str) -> String {
    BUCKETS.key(Place::name_of(bucket))
}

async fn load(capsules: &Arc<Capsules>, bucket: &str, read: Freshness) -> Result<Settings> {
    let view = capsules.realm().view(read).await?;
    let key = key(bucket);
    match blocking(move || records::get(&view, &key)).await? {
        Some(entry) => from_entry(bucket, entry),
        None => Ok(Settings::default()),
    }
}

fn from_entry(bucket: &str, entry: Entry<Settings>) -> Result<Settings> {
    let settings = entry.record.map_err(|reason| {
        Error::conflict(format!("{}: cannot be read ({reason}); upgrade this node", key(bucket)))
    })?;
    Ok(Settings { revision: entry.revision, ..settings })
}

/// Reads the settings from local state without checking grants. Returns the defaults for a missing bucket.
pub(crate) async fn read(capsules: &Arc<Capsules>, bucket: &str) -> Result<Settings> {
    load(capsules, bucket, Freshness::Local).await
}

/// Returns the settings, after checking that the caller may list the bucket.
pub(crate) async fn show(call: &Call, bucket: &str) -> Answer<Settings> {
    allow(call, "list", bucket).await?;
    Ok(read(&call.capsules, bucket).await?)
}

/// Checks that the caller may use `method` on the bucket, and that the bucket exists.
async fn allow(call: &Call, method: &str, bucket: &str) -> Answer<()> {
    call.context.allow(&RequiredGrant::new(SYS, method).at(Place::of_bucket(bucket).path)).await?;
    buckets::require(call, bucket).await
}

/// Checks that the bucket exists and the caller may configure it. Adds a folder marker, so that it persists when empty.
pub(crate) async fn prepare(call: &Call, bucket: &str) -> Answer<()> {
    allow(call, CONFIGURE, bucket).await?;
    buckets::mark(call, bucket).await
}

/// Edits the settings. If two changes race, one fails with `OperationAborted`, as in S3.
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
    let value = records::encode(settings)?;
    if value.len() > VALUE_BYTES_MAX {
        return Err(Error::invalid(format!(
            "bucket {bucket}: its settings do not fit into {VALUE_BYTES_MAX} bytes; use fewer rules"
        )));
    }
    let key = key(bucket);
    let change = Change::default().expect(&key, Some(settings.revision)).put(&key, value);
    capsules.commit_as_node(change).await
}

/// Lists each bucket's settings, or the error from reading them. No grant is checked.
pub(crate) async fn all(capsules: &Arc<Capsules>) -> Result<Vec<(String, Result<Settings>)>> {
    let view = capsules.realm().view(Freshness::Local).await?;
    let stored = blocking(move || BUCKETS.list(&view, usize::MAX)).await?;
    let all = stored.into_iter().map(|(name, entry)| {
        // Append the suffix again, or the name would resolve to another folder's raw bucket.
        let bucket = if name.ends_with(RAW_SUFFIX) { name + RAW_SUFFIX } else { name };
        let settings = from_entry(&bucket, entry);
        (bucket, settings)
    });
    Ok(all.collect())
}

/// Removes the settings of a deleted bucket. No grant is checked.
pub(crate) async fn forget(capsules: &Capsules, bucket: &str) -> Result<()> {
    capsules.commit_as_node(Change::default().delete(&key(bucket))).await
}
