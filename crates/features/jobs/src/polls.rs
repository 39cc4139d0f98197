//! A worker's queries, which write nothing to the log.

use crate::{
    Worker,
    attempt::Attempt,
    link::{ask, within},
};
use althing_operations::{
    Freshness,
    api::JOBS_POLL,
    jobs::{JobHeld, PollInput, Polled},
};
use althing_protocol::{Result, v1};
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::{sync::watch, time::sleep};

/// Attempts that occupy a slot, keyed by job id.
pub(crate) type Running = BTreeMap<u64, Arc<Attempt>>;

const WORK_WAIT_MS: u64 = 15_000;
/// Long-poll timeout for watching attempts. A new attempt is only included in the next poll.
const WATCH_WAIT_MS: u64 = 1_000;
/// Delay between polls. Every finished job completes a poll, so short jobs would otherwise cost one poll each.
const WATCH_PAUSE: Duration = Duration::from_millis(200);

/// Fails if jobs are not yet enabled in the realm, or if the worker's token lacks permission to poll.
pub(crate) async fn check_access(worker: &Worker) -> Result<()> {
    poll(worker, &question(worker)).await.map(drop)
}

/// Waits until `claim` would get a job, or until the worker must resend its offer.
pub(crate) async fn work(worker: &Worker, claim: v1::JobClaim, seen: u64) -> Result<Polled> {
    let input = PollInput {
        jobs_max: claim.jobs_max,
        room: claim.room.into_iter().map(|limit| (limit.selector, limit.jobs_max)).collect(),
        has_suspect: claim.has_suspect,
        seen,
        wait_ms: WORK_WAIT_MS,
        ..question(worker)
    };
    loop {
        let polled = poll(worker, &input).await?;
        if polled.has_work || polled.needs_offer {
            return Ok(polled);
        }
    }
}

/// Notifies attempts that the realm has terminated. If this fails, the next lease renewal detects the termination.
pub(crate) async fn watch(worker: Arc<Worker>, mut running: watch::Receiver<Running>) {
    while running.wait_for(|running| !running.is_empty()).await.is_ok() {
        sleep(WATCH_PAUSE).await;
        let watched = running.borrow().clone();
        let held = watched.values().map(|one| JobHeld { id: one.held.id, fence: one.held.fence });
        let held = Vec::from_iter(held);
        let Some(seen) = held.iter().map(|held| held.fence).max() else { continue };
        let input = PollInput { held, seen, wait_ms: WATCH_WAIT_MS, ..question(&worker) };
        let over = poll(&worker, &input).await.map(|polled| polled.over).unwrap_or_default();
        over.iter().filter_map(|id| watched.get(id)).for_each(|attempt| attempt.over.cancel());
    }
}

/// Returns whether another worker could take over `held`. Returns false if the node is too old or does not respond.
pub(crate) async fn has_other_worker(worker: &Worker, held: v1::JobHeld) -> bool {
    let input = PollInput { job: Some(held.id), seen: held.fence, wait_ms: 0, ..question(worker) };
    let asked = within(worker.link.patience, poll(worker, &input)).await;
    asked.is_ok_and(|polled| polled.has_other_worker)
}

fn question(worker: &Worker) -> PollInput {
    let key = Some(worker.link.key.public().to_string());
    PollInput { worker: worker.settings.name.clone(), key, ..PollInput::default() }
}

async fn poll(worker: &Worker, input: &PollInput) -> Result<Polled> {
    let time = worker.link.patience + Duration::from_millis(input.wait_ms);
    let request = |client| within(time, ask(client, JOBS_POLL, input, Freshness::Local));
    worker.link.persist(Duration::MAX, request).await
}
