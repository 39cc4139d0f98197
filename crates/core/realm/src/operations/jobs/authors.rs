//! The open jobs of single authors. A realm at semantics 1 has no jobs, so it gives empty answers.

use super::Queue;
use crate::Realm;
use althing_machine::{Fault, jobs::Listed};
use althing_operations::Freshness;
use althing_protocol::{PublicKey, Result, v1::JobState};
use althing_state::Order;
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
        Queue::of(self, self.view(Freshness::Linearizable).await?)?.read(counts).await
    }

    /// The ids of the open jobs of `author`.
    pub async fn open_jobs_of(&self, author: PublicKey) -> Result<Vec<u64>> {
        let queue = Queue::of(self, self.view(Freshness::Linearizable).await?)?;
        queue.read(move |queue| ids(queue, &author)).await
    }
}

fn counts(queue: &Queue) -> Result<BTreeMap<PublicKey, u64>, Fault> {
    let mut counts = BTreeMap::new();
    for (key, lane) in queue.tables().lanes()? {
        if let Some(author) = key.first_chunk() {
            *counts.entry(PublicKey(*author)).or_default() += lane.open;
        }
    }
    Ok(counts)
}

/// No index has all open jobs of an author, so this function walks the open jobs of the realm.
fn ids(queue: &Queue, author: &PublicKey) -> Result<Vec<u64>, Fault> {
    let (count, mut ids) = (counts(queue)?.get(author).copied().unwrap_or(0), Vec::new());
    for state in OPEN.map(Listed::State) {
        let mut cursor: Option<Vec<u8>> = None;
        while (ids.len() as u64) < count {
            let mut page =
                queue.tables().page(state, Order::Descending, cursor.as_deref(), PAGE_JOBS)?;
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
