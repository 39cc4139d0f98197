//! The work before a proposal that needs more than the state: images, and the answers of other nodes.
//!
//! Native programs name their [`Prerequisite`]s. This module meets them, and knows no program or method.

use crate::{halt::internal, realm::Core};
use althing_machine::Prerequisite;
use althing_protocol::{Batch, Error, Hash, Kind, Result};
use std::{collections::BTreeSet, sync::Arc};

impl Core {
    /// Whether `batch` must pass [`prepare`](Self::prepare). Reads no state.
    pub(crate) fn is_prepared(&self, batch: &Batch) -> bool {
        batch.instructions.iter().any(|instruction| self.machine.handling(instruction).is_prepared)
    }

    /// Meets the prerequisites of `batch`. That can take long, so the caller checks the signature and
    /// admits the batch first.
    ///
    /// # Errors
    /// The reason why a prerequisite cannot be met.
    pub(crate) async fn prepare(self: &Arc<Self>, batch: &Batch) -> Result<()> {
        let prerequisites =
            self.machine.prerequisites(&self.store.view(), batch).map_err(internal)??;
        let mut without_vote = BTreeSet::new();
        for prerequisite in prerequisites {
            match prerequisite {
                Prerequisite::ImageHere(image) => self.make_ready(&image).await?,
                Prerequisite::ImageOnQuorum(image) => self.quorum_has(&image).await?,
                Prerequisite::MembersRun(switch) => self.prepare_switch(&switch).await?,
                Prerequisite::QuorumWithout(member) => {
                    without_vote.insert(member);
                }
            }
        }
        if without_vote.is_empty() {
            return Ok(());
        }
        self.check_votes_without(&without_vote)
    }

    /// An image is fetched from another node if it is not here, verified and compiled, where it holds
    /// nobody up.
    async fn make_ready(self: &Arc<Self>, hash: &Hash) -> Result<()> {
        match self.fetch_blob(hash).await {
            // The check that follows says so.
            Err(error) if error.kind != Kind::NotFound => return Err(error),
            _ => {}
        }
        let (core, hash) = (Arc::clone(self), *hash);
        let check = move || {
            // Housekeeping leaves it alone until the entry is applied, and long after.
            core.blobs.touch(&hash).map_err(Error::from)?;
            core.images.check(&hash)
        };
        tokio::task::spawn_blocking(check).await.map_err(internal)?
    }
}
