//! The work before a proposal that needs more than the state: images, capsules, and the answers of other nodes.
//!
//! Native programs name their [`Prerequisite`]s. This module meets them, and knows no program or method.

use crate::{
    blocking_with, cluster, halt::internal, realm::Core, supply::quorum_reads,
    unswitched::check_switched,
};
use althing_machine::Prerequisite;
use althing_protocol::{Batch, Error, Hash, Kind, Result, v1};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// Meets the prerequisites of `batch`. That can take long, so the caller checks the signature and admits the batch
/// first. If a contract may open capsules, returns their list for the entry.
///
/// # Errors
/// The reason why a prerequisite cannot be met.
pub(crate) async fn prepare(core: &Arc<Core>, batch: &Batch) -> Result<Option<v1::Prepared>> {
    let prerequisites =
        core.machine.prerequisites(&core.store.view(), batch).map_err(internal)??;
    let mut without_vote = BTreeSet::new();
    let mut capsules: Option<BTreeMap<_, _>> = None;
    for prerequisite in prerequisites {
        match prerequisite {
            Prerequisite::ImageHere(image) => make_ready(core, &image).await?,
            Prerequisite::ImageOnQuorum(image) => cluster::quorum_has(core, &image).await?,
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
    let image = blocking_with(core, check).await?;
    let view = core.store.view();
    if image.semantics_min() <= view.semantics().map_err(internal)? {
        return Ok(());
    }
    // Apply's error text is fixed by the old semantics, which cannot mention a switch.
    let thing = match image.kind() {
        althing_sandbox::Kind::Placement => format!("image {hash}, a placement program"),
        _ => format!("image {hash}, which imports `capsules`"),
    };
    check_switched(core, &thing, &view).await
}
