//! Fetches the parts that layouts assign to this node. A quick check finds the work, and a rate-limited job does it.

mod sweep;
mod verify;

pub use verify::Checked;

use super::{
    Pace,
    census::Job,
    known::{Known, PAGE_CAPSULES},
    passed_over,
    queue::Ticket,
    surplus::Surplus,
};
use crate::records::Records;
use althing_chunks::{Part, Store, Throttle, chunk::Link};
use althing_protocol::{Error, Hash, Kind, Result};
use althing_realm::Freshness;
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use std::{
    collections::HashSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};
use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

/// Parts that a node fetches concurrently. One at a time would leave the network and the disk alternately idle.
const OBTAINS_MAX: usize = 4;
/// How long after startup puts may wait for the deduplication fingerprints to load.
const PRINTS_WAIT: Duration = Duration::from_secs(30);

/// Progress since this node was last idle.
#[derive(Clone)]
pub(super) struct Progress {
    pub(super) began: Instant,
    pub(super) done_bytes: u64,
    /// The error of the last job that failed.
    pub(super) obstacle: Option<String>,
}

impl Default for Progress {
    fn default() -> Self {
        Self { began: Instant::now(), done_bytes: 0, obstacle: None }
    }
}

/// The result of checking one capsule's local parts.
struct Survey {
    /// Parts to fetch or verify, each with the number of capsule bytes that it covers.
    due: Vec<(Part, u64)>,
    /// Hash of a chunk list that is missing on all members, if any.
    lost: Option<Hash>,
    /// Whether the fingerprints were registered. False if GC made the view stale, which requires a retry.
    is_learned: bool,
}

/// Repairs this node's parts.
pub(crate) struct Repair {
    records: Arc<Records>,
    store: Arc<Store>,
    surplus: Arc<Surplus>,
    pace: Arc<Pace>,
    obtains: Throttle,
    /// One round of checks runs at a time.
    checking: tokio::sync::Mutex<()>,
    /// Whether the first round of checks, which loads the fingerprints, has finished.
    has_prints: AtomicBool,
    started: Instant,
    pub(super) progress: Mutex<Progress>,
}

impl Repair {
    pub(super) fn new(surplus: Arc<Surplus>) -> Arc<Self> {
        let records = surplus.records.clone();
        let store = surplus.store.clone();
        let pace = surplus.pace.clone();
        let obtains = Throttle::new(OBTAINS_MAX);
        let progress = Mutex::default();
        let ((checking, has_prints), started) = (Default::default(), Instant::now());
        Arc::new(Self {
            records,
            store,
            surplus,
            pace,
            obtains,
            checking,
            has_prints,
            started,
            progress,
        })
    }

    /// Waits for the fingerprints, without which a put would store known chunks again. Gives up if the checks fail or
    /// take too long.
    pub(crate) async fn await_prints(self: &Arc<Self>) {
        let deadline = self.started + PRINTS_WAIT;
        if !self.has_prints.load(Ordering::Relaxed) && Instant::now() < deadline {
            let _ =
                timeout_at(deadline, self.records.tasks.spawn(Arc::clone(self).check_backlog()))
                    .await;
        }
    }

    /// Registers new capsules' fingerprints, and finds this node's missing and surplus parts.
    pub(super) async fn check_backlog(self: Arc<Self>) -> Result<()> {
        let _alone = self.checking.lock().await;
        self.records.catch_up(Freshness::Local).await?;
        passed_over::come_back(&self.records, &self.store.ledger).await?;
        // One unreadable folder must not block the checks of all capsules.
        if let Err(error) = self.sweep().await {
            tracing::debug!(%error, "capsules: checking them one by one");
        }
        self.check_each().await?;
        self.has_prints.store(true, Ordering::Relaxed);
        Ok(())
    }

    async fn check_each(&self) -> Result<()> {
        let mut after = None;
        loop {
            let tickets = self.records.index().census.to_check.page(after, PAGE_CAPSULES);
            let Some(last) = tickets.last() else { return Ok(()) };
            if after.replace(last.id).is_none() {
                // Catch up first: stale state after startup may contain records whose chunks GC has deleted.
                self.records.realm.view(Freshness::Linearizable).await?;
            }
            let all = Known::read(&self.records, tickets.iter().map(|ticket| ticket.id).collect())
                .await?;
            for (ticket, known) in tickets.into_iter().zip(all) {
                let job = self.check_one(&known).await;
                let census = &mut self.records.index().census;
                let since = census.to_check.since(ticket.id);
                if let (Some(()), Some(job)) = (census.to_check.finish(ticket), job) {
                    census.to_obtain.push_since(ticket.id, since, job);
                }
            }
        }
    }

    async fn check_one(&self, known: &Known) -> Option<Job> {
        // Moves in the implicit layout have no override to record them, but their copies must still be verified.
        let is_move = !known.row.is_settled()
            || (known.row.layout().is_none()
                && self.records.index().census.fleet.is_keeper_leaving());
        let job = Job { is_move, ..Job::default() };
        // A failing capsule does not block the others. Its job retries and reports the reason.
        let Ok(survey) = self.survey(known, is_move).await else { return Some(job) };
        let has_work = !survey.due.is_empty() || survey.lost.is_some() || !survey.is_learned;
        let left_bytes = survey.due.iter().map(|(_, bytes)| bytes).sum();
        let parts = survey.due.iter().map(|(part, _)| *part).collect();
        let has_all = is_move
            && survey.lost.is_none()
            && self.store.local_chunks.lacking(parts).await.is_ok_and(|it| it.is_empty());
        has_work.then_some(Job { left_bytes, reads_back: is_move, has_all, ..job })
    }

    /// Finds this node's missing parts, or all its assigned parts if `reads_back` is set. Also registers the chunks for
    /// deduplication, and flags surplus parts.
    async fn survey(&self, known: &Known, reads_back: bool) -> Result<Survey> {
        let mut links = known.links();
        let mut lost = None;
        for list in links.clone().into_iter().filter(|link| link.is_list) {
            match self.store.leaves(list).await? {
                Some(leaves) => links.extend(leaves),
                None => lost = Some(list.name),
            }
        }
        let is_learned = self.store.ledger.learn(&links, known.index);
        let mut seen = HashSet::new();
        links.retain(|link| seen.insert(link.name));
        let me = self.records.realm.me();
        if known.row.moving_from.is_none() {
            let names = links.iter().map(|link| link.name).collect();
            let here = links.iter().zip(self.store.local_chunks.forms(names).await?);
            self.surplus.note(here.flat_map(|(link, forms)| {
                let name = link.name;
                let wanted = known.part(link, me);
                let parts = forms.into_iter().map(move |form| Part { name, form });
                parts.filter(move |part| Some(*part) != wanted)
            }));
        }
        let weigh =
            |link: &Link| Some((known.part(link, me)?, if link.is_list { 0 } else { link.size }));
        let mut due: Vec<_> = links.iter().filter_map(weigh).collect();
        if !reads_back {
            // Look the parts up again, because only this call cancels a pending deletion.
            let parts = due.iter().map(|(part, _)| *part).collect();
            let lacking: HashSet<_> =
                self.store.local_chunks.lacking(parts).await?.into_iter().collect();
            due.retain(|(part, _)| lacking.contains(part));
        }
        Ok(Survey { due, lost, is_learned })
    }

    /// Runs the jobs. A failed job stays queued and does not block the others.
    pub(super) async fn obtain_backlog(self: Arc<Self>) -> Result<()> {
        if self.records.index().census.to_fill() == 0 {
            *self.progress.lock() = Progress::default();
            return Ok(());
        }
        let next = |after| {
            let ticket = self.records.index().census.to_obtain.page(after, 1).pop();
            std::future::ready(ticket.map(|ticket| (ticket, Some(ticket.id))))
        };
        let jobs = stream::unfold(None, next).map(|ticket| self.do_job(ticket));
        let worse = |so_far: Result<()>, one: Result<()>| std::future::ready(so_far.and(one));
        let outcome = jobs.buffer_unordered(OBTAINS_MAX).fold(Ok(()), worse).await;
        if outcome.is_ok() {
            self.progress.lock().obstacle = None;
        }
        outcome
    }

    async fn do_job(&self, ticket: Ticket) -> Result<()> {
        let outcome = self.obtain_all(ticket).await;
        let census = &mut self.records.index().census;
        let Some(job) = census.to_obtain.get(ticket) else {
            // The layout changed during the job, so recheck: a newly fetched part may be surplus.
            census.check(ticket.id);
            return Ok(());
        };
        let lost = outcome.inspect_err(|error| {
            census.to_obtain.update(ticket, |job| job.is_stuck = true);
            self.progress.lock().obstacle = Some(error.message.clone());
        })?;
        // Only a job that verified every part may clear damage found by a scrub.
        if job.reads_back || lost.is_some() {
            census.set_damaged(ticket.id, lost);
        }
        census.to_obtain.remove(ticket.id);
        Ok(())
    }

    /// Fetches the capsule's pending parts. Returns the hash of an unrecoverable chunk, if any.
    async fn obtain_all(&self, ticket: Ticket) -> Result<Option<Hash>> {
        let Some(known) = Known::read(&self.records, vec![ticket.id]).await?.pop() else {
            return Ok(None);
        };
        let Some(reads_back) = self.reads_back(ticket) else { return Ok(None) };
        let Survey { due, lost, .. } = self.survey(&known, reads_back).await?;
        self.update_job(ticket, |job| job.left_bytes = due.iter().map(|(_, bytes)| bytes).sum());
        let parts = stream::iter(due).map(|(part, bytes)| self.obtain_one(ticket, part, bytes));
        let first = |lost: Option<Hash>, one| std::future::ready(Ok(lost.or(one)));
        parts.buffer_unordered(OBTAINS_MAX).try_fold(lost, first).await
    }

    /// Fetches one part. Returns its hash if the chunk is unrecoverable.
    async fn obtain_one(&self, ticket: Ticket, part: Part, bytes: u64) -> Result<Option<Hash>> {
        let _step = self.obtains.step(|| self.records.realm.log_ends(), false).await;
        let Some(reads_back) = self.reads_back(ticket) else { return Ok(None) };
        let spent = match self.provide(part, reads_back).await {
            Ok(provided) => provided.map(|provided| provided.bytes),
            Err(error) => {
                let is_unreadable =
                    error.kind == Kind::Unavailable && self.store.get(part.name).await.is_err();
                self.update_job(ticket, |job| job.is_unreadable = is_unreadable);
                return Err(error);
            }
        };
        self.update_job(ticket, |job| (job.is_stuck, job.is_unreadable) = (false, false));
        // Throttle before updating progress, or a member removal would mistake a job with no bytes left for a stuck
        // one.
        self.pace.spend(spent.unwrap_or(0)).await;
        self.update_job(ticket, |job| job.left_bytes = job.left_bytes.saturating_sub(bytes));
        self.progress.lock().done_bytes += bytes;
        Ok(spent.is_none().then_some(part.name))
    }

    /// Rebuilds `part` locally. With `reads_back`, an intact part is kept, and a new one is read back from disk. None
    /// if the chunk is lost.
    async fn provide(&self, part: Part, reads_back: bool) -> Result<Option<Provided>> {
        if reads_back && let Some(bytes) = self.store.local_chunks.read_back(part).await? {
            return Ok(Some(Provided { bytes, is_mended: false }));
        }
        self.store.local_chunks.check_is_mounted()?;
        if self.store.local_chunks.is_full() {
            return Err(Error::exhausted(
                "disk: is too full for more parts; free some space, or lower capsules.reserve_bytes",
            ));
        }
        let Some(written) = self.store.obtain(part).await? else { return Ok(None) };
        if reads_back && self.store.local_chunks.read_back(part).await?.is_none() {
            return Err(Error::unavailable(format!(
                "{part}: was damaged when read back; check this disk"
            )));
        }
        let bytes = written * part.form.stripe().map_or(1, |stripe| stripe.data.into());
        self.store.counters.repaired_bytes.add(bytes);
        Ok(Some(Provided { bytes, is_mended: true }))
    }

    /// Returns whether the job verifies existing parts, or `None` if the ticket is stale.
    fn reads_back(&self, ticket: Ticket) -> Option<bool> {
        self.records.index().census.to_obtain.get(ticket).map(|job| job.reads_back)
    }

    fn update_job(&self, ticket: Ticket, change: impl FnOnce(&mut Job)) {
        self.records.index().census.to_obtain.update(ticket, change);
    }

    /// Retries lost chunks, which may reappear when a disk or backup is restored.
    pub(super) async fn look_for_lost(self: Arc<Self>) -> Result<()> {
        let damaged = self.records.index().census.damaged.clone();
        for (id, chunk) in damaged {
            if let Ok(Some(_)) = self.store.get(chunk).await {
                self.records.index().census.doubt(id);
            }
        }
        Ok(())
    }
}

/// A part that is intact on this node.
struct Provided {
    /// Number of bytes read to verify or rebuild the part.
    bytes: u64,
    is_mended: bool,
}

/// Queues verification of this node's parts of the capsules `ids`.
pub(crate) async fn doubt(records: &Records, ids: Vec<Uuid>) -> Result<()> {
    let census = &mut records.index().census;
    ids.into_iter().for_each(|id| census.doubt(id));
    Ok(())
}
