//! The settings of a bucket. They lie in the corner of the nodes, which no put reaches.

use crate::{buckets, functions::Call, place::Place, refusal::Answer};
use althing_capsules::{Capsules, Change};
use althing_operations::Freshness;
use althing_protocol::{Error, Need, Result, SYS};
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
    let (key, at) = (key(bucket), key(bucket));
    let loaded = call.capsules.look(Freshness::Linearizable, move |_, view| load(view, &at));
    let (mut settings, revision) = loaded.await?;
    edit(&mut settings);
    let value = serde_json::to_vec(&settings).map_err(|error| {
        Error::invalid(format!("bucket {bucket}: {error}; send other settings"))
    })?;
    let change = Change::default().expect(&key, Some(revision)).put(&key, value);
    Ok(call.capsules.commit_as_node(change).await?)
}

/// For the end of a bucket. No grant is checked.
pub(crate) async fn forget(capsules: &Capsules, bucket: &str) -> Result<()> {
    capsules.commit_as_node(Change::default().delete(&key(bucket))).await
}
