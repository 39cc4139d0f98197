//! Diagnoses why a job is still queued, using the state machine's own claim rules.

use super::{Queue, reasons};
use althing_machine::{
    Halt,
    jobs::{Brakes, Listed, Misfit, PASSED_JOBS_MAX},
};
use althing_operations::jobs::{JobWait, RunningJob};
use althing_protocol::{jobs, v1};
use althing_state::Key;
use std::collections::BTreeMap;

/// A live, idle worker claims a matching job within this time.
const CLAIM_US_MAX: u64 = 10_000_000;

/// A worker with the jobs that it holds.
pub(super) struct Worker {
    pub(super) row: v1::JobWorker,
    pub(super) name: String,
    pub(super) slots: u32,
    pub(super) is_away: bool,
    pub(super) running: Vec<RunningJob>,
}

/// The workers, lanes, pauses and limits of a queue.
pub(super) struct Survey<'a> {
    queue: &'a Queue,
    /// Workers, keyed by name and public key.
    pub(super) workers: BTreeMap<(String, Vec<u8>), Worker>,
    lanes: BTreeMap<Vec<u8>, v1::JobLane>,
    brakes: Brakes,
    /// The last time that any job changed its state.
    changed_us: u64,
}

impl<'a> Survey<'a> {
    pub(super) fn of(queue: &'a Queue) -> Result<Self, Halt> {
        let tables = queue.tables();
        let lanes = tables.lanes()?;
        Ok(Self {
            queue,
            workers: workers(queue)?,
            brakes: Brakes::new(tables.rules()?, &lanes),
            lanes: lanes.into_iter().collect(),
            changed_us: tables.totals()?.changed_us,
        })
    }

    /// The first queued job of each lane, and the number of the lane's queued jobs.
    pub(super) fn fronts(&self) -> Result<Vec<(v1::Job, u64)>, Halt> {
        let mut fronts = Vec::new();
        for (key, lane) in self.lanes.iter().filter(|(_, lane)| lane.queued > 0) {
            let first = self.queue.tables().front(key, lane, 1)?.pop();
            fronts.extend(first.map(|job| (job, lane.queued)));
        }
        Ok(fronts)
    }

    /// Explains why `job` is waiting, preferring reasons that need manual action over temporary ones.
    pub(super) fn why(&self, job: &v1::Job) -> Result<JobWait, Halt> {
        let brake = self.lanes.get(&job.lane).and_then(|lane| self.brakes.brake(lane));
        Ok(match (brake.map(reasons::brake), self.fitting(job.spec.clone())?) {
            (Some(brake), fitting) if brake.is_stuck || fitting.is_ok() => brake,
            (_, Err(nobody)) => nobody,
            (_, Ok(workers)) => self.unclaimed(job, &workers)?,
        })
    }

    /// Returns the online workers that can run `spec`. The inner error explains why there are none.
    pub(super) fn fitting(
        &self,
        spec: Option<v1::JobSpec>,
    ) -> Result<Result<Vec<&Worker>, JobWait>, Halt> {
        let Queue { grants, now_us, .. } = self.queue;
        let spec = spec.unwrap_or_default();
        let mut present = Vec::new();
        let mut away = Vec::new();
        let mut misfits = Vec::new();
        for worker in self.workers.values() {
            match self.queue.tables().misfit(grants, &worker.row, &spec, *now_us)? {
                Some(misfit) => misfits.push((worker, misfit)),
                None if worker.is_away => away.push(worker),
                None => present.push(worker),
            }
        }
        if !present.is_empty() {
            return Ok(Ok(present));
        }
        // Report the closest-matching worker, since it needs the smallest fix.
        let nearest = misfits.into_iter().max_by_key(|(worker, misfit)| {
            (matches!(misfit, Misfit::Grant(_)), *misfit != Misfit::Type, !worker.is_away)
        });
        Ok(Err(match nearest {
            _ if !away.is_empty() => reasons::away(&away),
            None => reasons::no_worker(),
            Some((worker, Misfit::Grant(need))) if grants.is_reserved(&need, *now_us) => {
                reasons::reserved(worker, &need)
            }
            Some((worker, Misfit::Grant(need))) => reasons::grant(worker, &need),
            Some((_, Misfit::Label(_))) => reasons::labels(&spec),
            Some((_, Misfit::Type)) => reasons::no_type(&spec.job_type, self.has_package(&spec)?),
        }))
    }

    fn has_package(&self, spec: &v1::JobSpec) -> Result<bool, Halt> {
        let path = jobs::package_path(&spec.job_type);
        Ok(self.queue.view.get(&Key::new(althing_protocol::SYS, path.as_bytes()))?.is_some())
    }

    /// Why none of the `fitting` workers has claimed `job`.
    fn unclaimed(&self, job: &v1::Job, fitting: &[&Worker]) -> Result<JobWait, Halt> {
        // Treat any active worker as busy, since it may have local limits that the realm cannot see.
        if fitting.iter().all(|worker| !worker.running.is_empty()) {
            return Ok(reasons::busy(fitting));
        }
        let idle: Vec<_> = fitting.iter().copied().filter(|one| one.running.is_empty()).collect();
        // If the queue changed recently, an idle worker may just be between jobs.
        let last_us = idle.iter().map(|one| one.row.offered_us).fold(self.changed_us, u64::max);
        if self.queue.now_us.saturating_sub(last_us) < CLAIM_US_MAX {
            return Ok(reasons::next(&idle));
        }
        if let Some(lane) = self.lanes.get(&job.lane)
            && lane.queued > PASSED_JOBS_MAX as u64
            && let Some(first) = self.queue.tables().front(&job.lane, lane, 1)?.pop()
            && self.fitting(first.spec)?.is_err()
        {
            return Ok(reasons::behind(first.id));
        }
        Ok(reasons::silent(&idle))
    }
}

fn workers(queue: &Queue) -> Result<BTreeMap<(String, Vec<u8>), Worker>, Halt> {
    let mut workers = BTreeMap::new();
    for row in queue.tables().workers()? {
        let Some(offer) = &row.offer else { continue };
        let name = offer.name.clone();
        let slots = offer.slots;
        let is_away = row.is_away(queue.now_us);
        let key = (name.clone(), row.key.clone());
        workers.insert(key, Worker { row, name, slots, is_away, running: Vec::new() });
    }
    queue.walk(Listed::State(v1::JobState::Running), None, |job| {
        let lease = job.lease.unwrap_or_default();
        let spec = job.spec.unwrap_or_default();
        if let Some(worker) = workers.get_mut(&(job.worker, lease.holder)) {
            worker.running.push(RunningJob {
                id: job.id,
                job_type: spec.job_type,
                input: spec.inputs.into_iter().next(),
                claimed_us: job.claimed_us,
                progress: job.advance.map(Into::into),
            });
        }
        true
    })?;
    Ok(workers)
}
