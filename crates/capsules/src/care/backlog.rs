//! Works off the capsules that the catalog has noted: fetches their chunks, and measures their results.

use super::Pace;
use crate::{
    Capsules, Found,
    catalog::{Index, Path},
};
use althing_protocol::{Error, Kind, Result};
use althing_realm::Freshness;
use std::{collections::BTreeSet, sync::Arc};

type Backlog = fn(&mut Index) -> &mut BTreeSet<Path>;

impl Capsules {
    /// Learns the prints of new capsules. A keeper also fetches the chunks that it lacks.
    pub(super) async fn fill(self: Arc<Self>) -> Result<()> {
        self.catch_up(Freshness::Local).await?;
        self.work_off(|index| &mut index.to_fill, |found| self.fill_one(found)).await
    }

    async fn fill_one(&self, found: Found) -> Result<()> {
        let links = self.store.expand(&found.record.links).await?;
        let (mut is_whole, links) = (links.is_some(), links.unwrap_or_default());
        if !self.store.ledger.learn(&links, found.index) {
            return Err(Error::unavailable("state: is older than the last collection"));
        }
        if self.store.is_keeper()? {
            let names: BTreeSet<_> = links.iter().map(|link| link.name).collect();
            let mut pace = Pace::new(self.options.background_bytes_per_second);
            for name in self.store.shelf.lacking(Vec::from_iter(names)).await? {
                let bytes = self.store.mend(name).await?;
                is_whole &= bytes.is_some();
                pace.spend(bytes.unwrap_or(0)).await;
            }
        }
        if !is_whole {
            self.catalog.index().set_damaged(&found.path.into(), true);
        }
        Ok(())
    }

    /// The leader runs the transforms of capsules whose result has no measure yet.
    pub(super) async fn measure_backlog(self: Arc<Self>) -> Result<()> {
        if !self.realm.leads() {
            return Ok(());
        }
        self.work_off(|index| &mut index.to_measure, |found| self.measure_one(found)).await
    }

    async fn measure_one(self: &Arc<Self>, found: Found) -> Result<()> {
        if found.measured.is_some() {
            return Ok(());
        }
        match self.measure(&found).await {
            Err(error) if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) => Err(error),
            // Another try would fail too. A reader gets the reason.
            _ => Ok(()),
        }
    }

    /// Does `work` for each capsule of a backlog. A capsule that fails stays there, and holds up no other one.
    async fn work_off<F: Future<Output = Result<()>>>(
        self: &Arc<Self>,
        backlog: Backlog,
        work: impl Fn(Found) -> F,
    ) -> Result<()> {
        let paths = backlog(&mut self.catalog.index()).clone();
        if !paths.is_empty() {
            // After a start, the state may still have records whose chunks a collection has deleted.
            self.realm.view(Freshness::Linearizable).await?;
        }
        let mut outcome = Ok(());
        for path in paths {
            if let Err(error) = self.work_on(backlog, path, &work).await {
                outcome = Err(error);
            }
        }
        outcome
    }

    async fn work_on<F: Future<Output = Result<()>>>(
        self: &Arc<Self>,
        backlog: Backlog,
        path: Path,
        work: &impl Fn(Found) -> F,
    ) -> Result<()> {
        let version = |found: &Found| (found.revision, found.result);
        let found = self.current(&path).await?;
        let before = found.as_ref().map(version);
        if let Some(found) = found {
            work(found).await?;
        }
        // The path leaves only now, so a report counts it during the work. A write meanwhile brings it back.
        backlog(&mut self.catalog.index()).remove(&path);
        if self.current(&path).await?.as_ref().map(version) != before {
            backlog(&mut self.catalog.index()).insert(path);
        }
        Ok(())
    }

    /// The capsule at `path` in this node's state of now.
    pub(crate) async fn current(self: &Arc<Self>, path: &Path) -> Result<Option<Found>> {
        let path = Arc::clone(path);
        self.look(Freshness::Local, move |this, view| this.find(view, &path)).await
    }
}
