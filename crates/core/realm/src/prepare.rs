//! The work before a proposal that needs more than the state: images, capsules, and the answers of other nodes.
//!
//! Native programs name their [`Prerequisite`]s. This module meets them, and knows no program or method.

use crate::{blocking_with, halt::internal, realm::Core};
use althing_machine::Prerequisite;
use althing_protocol::{Batch, Error, Hash, Kind, Result, v1};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

impl Core {
    /// Whether `batch` must pass [`prepare`](Self::prepare). Reads no state.
    pub(crate) fn is_prepared(&self, batch: &Batch) -> bool {
        batch.instructions.iter().any(|instruction| self.machine.handling(instruction).is_prepared)
    }

    /// Meets the prerequisites of `batch`. That can take long, so the caller checks the signature and
    /// admits the batch first. If a contract may open capsules, gives their list for the entry.
    ///
    /// # Errors
    /// The reason why a prerequisite cannot be met.
    pub(crate) async fn prepare(self: &Arc<Self>, batch: &Batch) -> Result<Option<v1::Prepared>> {
        let prerequisites =
            self.machine.prerequisites(&self.store.view(), batch).map_err(internal)??;
        let mut without_vote = BTreeSet::new();
        let mut capsules: Option<BTreeMap<_, _>> = None;
        for prerequisite in prerequisites {
            match prerequisite {
                Prerequisite::ImageHere(image) => self.make_ready(&image).await?,
                Prerequisite::ImageOnQuorum(image) => self.quorum_has(&image).await?,
                Prerequisite::MembersRun(switch) => self.prepare_switch(&switch).await?,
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
            Some(capsules) => Some(self.quorum_reads(capsules.into_values().collect()).await?),
            None => None,
        };
        if !without_vote.is_empty() {
            self.check_votes_without(&without_vote)?;
        }
        Ok(prepared)
    }

    /// Fetches the image if it is missing, then verifies and compiles it, without holding up the door or apply.
    async fn make_ready(self: &Arc<Self>, hash: &Hash) -> Result<()> {
        match self.fetch_blob(hash).await {
            // `images.here` below reports a missing image.
            Err(error) if error.kind != Kind::NotFound => return Err(error),
            _ => {}
        }
        let hash = *hash;
        let check = move |core: &Core| {
            // Resets the blob's age, so that housekeeping keeps it until long after the entry is applied.
            core.blobs.touch(&hash).map_err(Error::from)?;
            core.execution.images().here(&hash)
        };
        let image = blocking_with(self, check).await?;
        let view = self.store.view();
        if image.semantics_min() <= view.semantics().map_err(internal)? {
            return Ok(());
        }
        // The refusal of apply has the words of the old number, which knows no switch.
        let thing = match image.kind() {
            althing_sandbox::Kind::Placement => format!("image {hash}, a placement program"),
            _ => format!("image {hash}, which imports `capsules`"),
        };
        self.check_switched(&thing, &view).await
    }
}
