//! The jobs of single authors, and the offers of workers. These reads check no grant.
//!
//! A realm at semantics 1 has no jobs, so its counts and lists are empty.

use crate::{Realm, blocking, halt::outcome};
use althing_machine::{
    Fault,
    jobs::{JobTables, Listed},
};
use althing_operations::Freshness;
use althing_protocol::{
    PublicKey, Result,
    v1::{self, JobState},
};
use althing_state::{Order, View};
use std::collections::BTreeMap;

/// Jobs that are read at once.
const PAGE_JOBS: usize = 1_000;
/// The state with the most jobs comes last, because a search ends once it has found all jobs.
const OPEN: [JobState; 4] =
    [JobState::Running, JobState::Delayed, JobState::Blocked, JobState::Queued];

impl Realm {
    /// The number of open jobs of each author. The cost does not depend on the number of jobs.
    ///
    /// # Errors
    /// `unavailable` if the node cannot have the newest state.
    pub async fn open_job_counts(&self) -> Result<BTreeMap<PublicKey, u64>> {
        read(self.view(Freshness::Linearizable).await?, counts).await
    }

    /// The ids of the open jobs of `author`.
    pub async fn open_jobs_of(&self, author: PublicKey) -> Result<Vec<u64>> {
        let view = self.view(Freshness::Linearizable).await?;
        read(view, move |tables| ids(tables, &author)).await
    }

    /// The offers of all workers in `view`, each with whether its worker is away.
    pub async fn job_offers(&self, view: View) -> Result<Vec<(v1::JobOffer, bool)>> {
        let now_us = self.log_now_us().max(view.applied().timestamp_us);
        let offer = move |worker: v1::JobWorker| {
            let is_away = worker.is_away(now_us);
            (worker.offer.unwrap_or_default(), is_away)
        };
        read(view, move |tables| Ok(tables.workers()?.into_iter().map(offer).collect())).await
    }

    /// Whether `key` asked for the job `id`.
    ///
    /// # Errors
    /// `not-found` if this node knows no such job.
    pub async fn is_job_of(&self, key: PublicKey, id: u64) -> Result<bool> {
        let view = self.view(Freshness::Local).await?;
        self.check_switched("jobs", &view).await?;
        read(view, move |tables| Ok(tables.find(id)?.author == key.0)).await
    }
}

/// Runs `work` off the reactor.
async fn read<T: Send + 'static>(
    view: View,
    work: impl FnOnce(&JobTables<'_>) -> Result<T, Fault> + Send + 'static,
) -> Result<T> {
    blocking(move || work(&JobTables::of(&view)).map_err(outcome)).await
}

fn counts(tables: &JobTables<'_>) -> Result<BTreeMap<PublicKey, u64>, Fault> {
    let mut counts = BTreeMap::new();
    for (key, lane) in tables.lanes()? {
        if let Some(author) = key.first_chunk() {
            *counts.entry(PublicKey(*author)).or_default() += lane.open;
        }
    }
    Ok(counts)
}

/// No index has all open jobs of an author, so this function walks the open jobs of the realm.
fn ids(tables: &JobTables<'_>, author: &PublicKey) -> Result<Vec<u64>, Fault> {
    let count = counts(tables)?.get(author).copied().unwrap_or(0);
    let mut ids = Vec::new();
    for state in OPEN.map(Listed::State) {
        let mut cursor: Option<Vec<u8>> = None;
        while (ids.len() as u64) < count {
            let mut page = tables.page(state, Order::Descending, cursor.as_deref(), PAGE_JOBS)?;
            let own = page.jobs.iter().filter(|(_, job)| job.author == author.0);
            ids.extend(own.map(|(_, job)| job.id));
            cursor = page.jobs.pop().map(|(last, _)| last);
            if !page.more {
                break;
            }
        }
    }
    Ok(ids)
}
