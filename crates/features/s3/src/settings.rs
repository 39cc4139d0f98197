//! The settings of a bucket. They lie in the corner of the nodes, which no put reaches.

use crate::{buckets, functions::Call, lifecycle::Lifecycle, place::Place, refusal::Answer};
use althing_capsules::{Capsules, Change};
use althing_operations::Freshness;
use althing_protocol::{Error, Need, Result, SYS, limits::VALUE_BYTES_MAX};
use althing_realm::{View, kv};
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
}

fn key(bucket: &str) -> String {
    format!("{BUCKETS}{}", Place::name_of(bucket))
}

/// The settings at `key`, and their revision. Blocks.
fn load(view: &View, key: &str) -> Result<(Settings, u64)> {
    let Some(stored) = kv::get(view, key)? else { return Ok(Default::default()) };
    let settings = serde_json::from_slice(&stored.value).map_err(|error| {
        Error::conflict(format!("{key}: cannot be read ({error}); upgrade this node"))
    })?;
    Ok((settings, stored.modify))
}

/// The settings that this node knows now. No grant is checked, and a missing bucket has the defaults.
pub(crate) async fn read(capsules: &Arc<Capsules>, bucket: &str) -> Answer<Settings> {
    let key = key(bucket);
    Ok(capsules.look(Freshness::Local, move |_, view| load(view, &key)).await?.0)
}

/// Refuses a caller that may not change the settings, and a missing bucket. From now on, the bucket outlasts its
/// last object.
pub(crate) async fn prepare(call: &Call, bucket: &str) -> Answer<()> {
    call.context.allow(&Need::new(SYS, CONFIGURE).at(Place::of_bucket(bucket).path)).await?;
    buckets::require(call, bucket).await?;
    buckets::mark(call, bucket).await
}

/// Of two changes at once, one gets `OperationAborted`, as in S3.
pub(crate) async fn change(
    call: &Call,
    bucket: &str,
    edit: impl FnOnce(&mut Settings),
) -> Answer<()> {
    prepare(call, bucket).await?;
    let key = key(bucket);
    let loaded = call.capsules.look(Freshness::Linearizable, move |_, view| load(view, &key));
    let (mut settings, revision) = loaded.await?;
    edit(&mut settings);
    Ok(store(&call.capsules, bucket, &settings, revision).await?)
}

/// Replaces the settings that have `revision`. No grant is checked.
pub(crate) async fn store(
    capsules: &Capsules,
    bucket: &str,
    settings: &Settings,
    revision: u64,
) -> Result<()> {
    let (key, value) = (key(bucket), serde_json::to_vec(settings).ok());
    let value = value.filter(|value| value.len() <= VALUE_BYTES_MAX).ok_or_else(|| {
        Error::invalid(format!(
            "bucket {bucket}: its settings do not fit into {VALUE_BYTES_MAX} bytes; use fewer rules"
        ))
    })?;
    capsules.commit_as_node(Change::default().expect(&key, Some(revision)).put(&key, value)).await
}

/// Each bucket that has readable settings, with these and their revision. No grant is checked.
pub(crate) async fn all(capsules: &Arc<Capsules>) -> Result<Vec<(String, Settings, u64)>> {
    let stored = capsules.look(Freshness::Local, |_, view| kv::below(view, BUCKETS)).await?;
    let all = stored
        .into_iter()
        .filter_map(|(name, it)| Some((name, serde_json::from_slice(&it.value).ok()?, it.modify)));
    Ok(all.collect())
}

/// For the end of a bucket. No grant is checked.
pub(crate) async fn forget(capsules: &Capsules, bucket: &str) -> Result<()> {
    capsules.commit_as_node(Change::default().delete(&key(bucket))).await
}
