//! The leader measures the results of the capsules that the catalog has noted.

use crate::{Capsules, Found, catalog::Path};
use althing_protocol::{Kind, Result};
use althing_realm::Freshness;
use std::sync::Arc;

impl Capsules {
    /// Runs the transforms of capsules whose result has no measure yet. A capsule that fails stays in the backlog,
    /// and holds up no other one.
    pub(super) async fn measure_backlog(self: Arc<Self>) -> Result<()> {
        if !self.realm.leads() {
            return Ok(());
        }
        let paths = self.catalog.index().to_measure.clone();
        if !paths.is_empty() {
            // After a start, the state may still have records whose chunks a collection has deleted.
            self.realm.view(Freshness::Linearizable).await?;
        }
        let mut outcome = Ok(());
        for path in paths {
            if let Err(error) = self.measure_at(path).await {
                outcome = Err(error);
            }
        }
        outcome
    }

    async fn measure_at(self: &Arc<Self>, path: Path) -> Result<()> {
        let version = |found: &Found| (found.revision, found.result);
        let found = self.fetch(Freshness::Local, &path).await?;
        let before = found.as_ref().map(version);
        // After other errors, another try would fail too. A reader gets the reason.
        if let Some(found) = found.filter(|found| found.measured.is_none())
            && let Err(error) = self.measure(&found).await
            && matches!(error.kind, Kind::Unavailable | Kind::Exhausted)
        {
            return Err(error);
        }
        // The path leaves only now, so a report counts it during the work. A write meanwhile brings it back.
        self.catalog.index().to_measure.remove(&path);
        if self.fetch(Freshness::Local, &path).await?.as_ref().map(version) != before {
            self.catalog.index().to_measure.insert(path);
        }
        Ok(())
    }
}
