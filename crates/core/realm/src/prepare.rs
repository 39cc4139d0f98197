//! Pre-proposal work that depends on more than the state: images, capsules and responses from other nodes.
//!
//! Native programs declare their [`Prerequisite`]s, and this module satisfies them without any program-specific logic.

use crate::{blocking_with, cluster, halt::internal, realm::Core, supply::quorum_reads};
use althing_machine::{Images, Prerequisite};
use althing_protocol::{Batch, Error, Hash, Kind, Result, v1};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Satisfies `batch`'s prerequisites. This can be slow, so the caller should verify and admit the batch first. Returns
/// the capsules that a contract may open, for inclusion in the entry.
///
/// # Errors
/// Fails if a prerequisite cannot be satisfied.
pub(crate) async fn prepare(core: &Arc<Core>, batch: &Batch) -> Result<Option<v1::Prepared>> {
    let prerequisites =
        core.machine.prerequisites(&core.store.view(), batch).map_err(internal)??;
    let mut without_vote = BTreeSet::new();
    let mut capsules: Option<BTreeMap<_, _>> = None;
    for prerequisite in prerequisites {
        match prerequisite {
            Prerequisite::ImageHere(image) => make_ready(core, &image).await?,
            Prerequisite::ImageOnQuorum(image) => cluster::quorum_has(core, &image).await?,
            Prerequisite::SafeMigration { migrating, plain, refusal } => {
                if count_migrating(core, &migrating).await? == migrating.len()
                    && count_migrating(core, &plain).await? == 0
                {
                    return Err(refusal);
                }
            }
            Prerequisite::MembersRun(switch) => core.prepare_switch(&switch).await?,
            Prerequisite::QuorumWithout(member) => {
                without_vote.insert(member);
            }
            Prerequisite::RealmKeyOnQuorum => _ = capsules.get_or_insert_default(),
            Prerequisite::CapsuleOnQuorum(capsule) => {
                capsules.get_or_insert_default().insert(capsule.id, capsule);
            }
        }
    }
    let prepared = match capsules {
        Some(capsules) => Some(quorum_reads(core, capsules.into_values().collect()).await?),
        None => None,
    };
    if !without_vote.is_empty() {
        cluster::check_votes_without(core, &without_vote)?;
    }
    Ok(prepared)
}

/// Counts the images that export `migrate`. One that cannot be read does not count, because a rollback is how a
/// program with a lost image is repaired.
async fn count_migrating(core: &Arc<Core>, images: &[Hash]) -> Result<usize> {
    let mut count = 0;
    for &hash in images {
        if let Err(error) = cluster::fetch_blob(core, &hash).await {
            tracing::debug!(%hash, %error, "fetching an image to look for its migration failed");
        }
        if blocking_with(core, move |core| Ok(has_migration(core, &hash))).await? {
            count += 1;
        }
    }
    Ok(count)
}

/// Avoids compiling the image, which may never run again.
fn has_migration(core: &Core, hash: &Hash) -> bool {
    let images = &core.execution.images;
    if let Some(image) = images.ready(hash) {
        return image.has_migration();
    }
    let Ok(component) = images.component(hash) else { return false };
    althing_sandbox::inspect(&component).is_ok_and(|inspection| inspection.has_migration())
}

/// Fetches the image if it is missing, then verifies and compiles it, without holding up the intake or apply.
async fn make_ready(core: &Arc<Core>, hash: &Hash) -> Result<()> {
    match cluster::fetch_blob(core, hash).await {
        // `images.here` below reports a missing image.
        Err(error) if error.kind != Kind::NotFound => return Err(error),
        _ => {}
    }
    let hash = *hash;
    let check = move |core: &Core| {
        // Resets the blob's age, so that housekeeping keeps it until long after the entry is applied.
        core.blobs.touch(&hash).map_err(Error::from)?;
        core.execution.images.here(&hash)
    };
    blocking_with(core, check).await.map(drop)
}
