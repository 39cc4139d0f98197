//! Queries for an author's jobs and for worker offers. Grants are not checked.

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

/// Number of jobs per read.
const PAGE_JOBS: usize = 1_000;
/// The open job states, most common last, because the search stops once all jobs are found.
const OPEN: [JobState; 4] =
    [JobState::Running, JobState::Delayed, JobState::Blocked, JobState::Queued];

impl Realm {
    /// The number of open jobs of each author. The cost does not depend on the number of jobs.
    ///
    /// # Errors
    /// `unavailable` if a linearizable read is not possible.
    pub async fn open_job_counts(&self) -> Result<BTreeMap<PublicKey, u64>> {
        read(self.view(Freshness::Linearizable).await?, counts).await
    }

    /// The schedules whose jobs run with the rights of `author`.
    pub async fn job_schedules_of(&self, author: PublicKey) -> Result<Vec<v1::JobSchedule>> {
        let view = self.view(Freshness::Linearizable).await?;
        let all = read(view, |tables| Ok(tables.schedules()?)).await?;
        Ok(all
            .into_iter()
            .filter(|row| row.author == author.0)
            .filter_map(|row| row.schedule)
            .collect())
    }

    /// The ids of the open jobs of `author`.
    pub async fn open_jobs_of(&self, author: PublicKey) -> Result<Vec<u64>> {
        let view = self.view(Freshness::Linearizable).await?;
        read(view, move |tables| ids(tables, &author)).await
    }

    /// Returns each worker's offer and whether the worker is offline.
    pub async fn job_offers(&self, view: View) -> Result<Vec<(v1::JobOffer, bool)>> {
        let now_us = self.log_now_us().max(view.applied().timestamp_us);
        let offer = move |worker: v1::JobWorker| {
            let is_away = worker.is_away(now_us);
            (worker.offer.unwrap_or_default(), is_away)
        };
        read(view, move |tables| Ok(tables.workers()?.into_iter().map(offer).collect())).await
    }

    /// Returns whether `key` submitted job `id`.
    ///
    /// # Errors
    /// `not-found` if the job is not in the local state.
    pub async fn is_job_of(&self, key: PublicKey, id: u64) -> Result<bool> {
        let view = self.view(Freshness::Local).await?;
        read(view, move |tables| Ok(tables.find(id)?.author == key.0)).await
    }
}

/// Runs `work` on a blocking thread.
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

/// Lists `author`'s open jobs by scanning all open jobs, since there is no per-author index.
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
