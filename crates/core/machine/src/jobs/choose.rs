//! Selects the jobs for a claim. Queries run the same code to explain why a job is waiting.

use super::{
    JobTables,
    filing::is_overdue,
    lanes,
    tables::{AUTHOR, READY, key_of, spec_of},
};
use crate::{
    GrantTable, Halt,
    family::{event_bytes, rows},
    keyspace,
};
use althing_protocol::{PublicKey, RequiredGrant, SYS, jobs, v1};
use prost::Message;
use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Bound,
};

/// Maximum number of unsuitable jobs that a claim skips before abandoning a lane.
pub const PASSED_JOBS_MAX: usize = 256;
/// Maximum bytes of skipped jobs across all lanes. Beyond this, a claim abandons a lane at its first unsuitable job.
const PASSED_BYTES_MAX: usize = 1 << 20;
/// Size limit for one claim's jobs and events. Large enough for the largest job, and small enough to fit in an outcome.
const CLAIMED_BYTES_MAX: usize = 48 << 10;
/// Upper bound on the bytes that a claim adds to a job, besides the worker's name.
const LEASE_BYTES: usize = 128;

/// Why a worker cannot take a job.
#[derive(Clone, Debug, PartialEq)]
pub enum Misfit {
    /// The worker has no such command, and cannot run the type as a task.
    Type,
    /// The worker's labels do not meet this requirement.
    Label(v1::JobRequirement),
    /// The worker's key lacks this grant.
    Grant(RequiredGrant),
}

/// Why no worker can claim a job right now.
#[derive(Clone, Debug, PartialEq)]
pub enum Brake {
    /// Jobs matching this selector are paused.
    Paused(String),
    /// This concurrency limit has been reached.
    Limit(v1::JobLimit),
    /// Another job of this schedule is running.
    Serial(String),
}

/// A realm's pauses and limits, with its running jobs.
#[derive(Clone, Debug)]
pub struct Brakes {
    paused: Vec<String>,
    /// Each limit with the number of its running jobs.
    limits: Vec<(v1::JobLimit, u64)>,
    running_schedules: BTreeSet<String>,
}

impl Brakes {
    /// Builds the pauses and limits from [`JobTables::rules`] and [`JobTables::lanes`].
    pub fn new(rules: v1::JobRules, lanes: &[(Vec<u8>, v1::JobLane)]) -> Self {
        let limits = rules.limits.into_iter().map(|limit| (limit, 0)).collect();
        let mut brakes = Self { paused: rules.paused, limits, running_schedules: BTreeSet::new() };
        for (_, lane) in lanes.iter().filter(|(_, lane)| lane.running > 0) {
            brakes.count(lane, lane.running);
        }
        brakes
    }

    /// The reason why the queued jobs of `lane` are held back, if any.
    pub fn brake(&self, lane: &v1::JobLane) -> Option<Brake> {
        if let Some(selector) = self.paused.iter().find(|selector| selects(selector, lane)) {
            return Some(Brake::Paused(selector.clone()));
        }
        let mut reached =
            self.limits.iter().filter(|(limit, running)| *running >= u64::from(limit.jobs_max));
        if let Some((limit, _)) = reached.find(|(limit, _)| selects(&limit.selector, lane)) {
            return Some(Brake::Limit(limit.clone()));
        }
        self.running_schedules.get(&lane.serial).cloned().map(Brake::Serial)
    }

    fn count(&mut self, lane: &v1::JobLane, jobs: u64) {
        for (_, running) in
            self.limits.iter_mut().filter(|(limit, _)| selects(&limit.selector, lane))
        {
            *running += jobs;
        }
        if !lane.serial.is_empty() {
            self.running_schedules.insert(lane.serial.clone());
        }
    }
}

fn selects(selector: &str, lane: &v1::JobLane) -> bool {
    jobs::selects(selector, &lane.job_type, &lane.requires)
}

/// A lane, and its next candidate job.
struct Front {
    key: Vec<u8>,
    lane: v1::JobLane,
    author: PublicKey,
    /// The key of the job in [`READY`].
    next: Vec<u8>,
    passed: usize,
}

/// The lanes that may still have a job for a claim.
#[derive(Default)]
struct Fronts {
    fronts: Vec<Front>,
    turns: BTreeMap<PublicKey, u64>,
}

impl Fronts {
    fn add(&mut self, tables: JobTables<'_>, key: Vec<u8>, lane: v1::JobLane) -> Result<(), Halt> {
        let author = key_of(&key)?;
        let row: v1::JobAuthor = rows::get(tables.0, AUTHOR, &author.0)?.unwrap_or_default();
        self.turns.insert(author, row.turn);
        let next = rows::first(tables.0, READY, &key, Bound::Included(&lane.floor))?;
        self.fronts.extend(next.map(|next| Front { key, lane, author, next, passed: 0 }));
        Ok(())
    }

    /// Removes and returns the best candidate: by priority, then longest-waiting author, then oldest job.
    fn take_best(&mut self) -> Option<Front> {
        let (at, _) = self.fronts.iter().enumerate().min_by_key(|(_, front)| {
            let (rank, id) = front.next[front.key.len()..].split_at(size_of::<u32>());
            (rank, self.turns.get(&front.author), id)
        })?;
        Some(self.fronts.swap_remove(at))
    }

    /// Puts a lane back with its next job.
    fn advance(&mut self, tables: JobTables<'_>, front: Front) -> Result<(), Halt> {
        let next = rows::first(tables.0, READY, &front.key, Bound::Excluded(&front.next))?;
        self.fronts.extend(next.map(|next| Front { next, ..front }));
        Ok(())
    }
}

impl JobTables<'_> {
    /// Returns why `worker` cannot run a job with `spec`, or `None` if it can.
    pub fn misfit(
        self,
        grants: &GrantTable,
        worker: &v1::JobWorker,
        spec: &v1::JobSpec,
        now_us: u64,
    ) -> Result<Option<Misfit>, Halt> {
        let Some(offer) = &worker.offer else { return Ok(Some(Misfit::Type)) };
        let is_command = offer.types.iter().any(|one| one.name == spec.job_type);
        let package = (!is_command).then(|| jobs::package_path(&spec.job_type));
        if let Some(path) = &package
            && (!offer.runs_tasks || self.0.read(&keyspace::kv(path.as_bytes()))?.is_none())
        {
            return Ok(Some(Misfit::Type));
        }
        if let Some(unmet) = spec.requires.iter().find(|one| !worker.meets(one)) {
            return Ok(Some(Misfit::Label(unmet.clone())));
        }
        let key = key_of(&worker.key)?;
        let lacking = |method: &str, path: &str| {
            Some(RequiredGrant::new(SYS, method).at(path))
                .filter(|need| !grants.allows(&key, need, now_us))
        };
        // A grant for `/out/` does not cover `/out` itself, but covers every file below it.
        let to_write =
            |place: &String| lacking("put", &format!("{place}/")).and(lacking("put", place));
        let lacks = lacking(jobs::CLAIM, "")
            .or_else(|| spec.places.iter().find_map(to_write))
            .or_else(|| package.iter().chain(&spec.inputs).find_map(|path| lacking("get", path)));
        Ok(lacks.map(Misfit::Grant))
    }

    /// The jobs that `claim` would get at `now_us`, in their order.
    pub fn choose(
        self,
        grants: &GrantTable,
        worker: &v1::JobWorker,
        claim: &v1::JobClaim,
        now_us: u64,
    ) -> Result<Vec<v1::Job>, Halt> {
        let fits =
            |spec: &_| self.misfit(grants, worker, spec, now_us).map(|misfit| misfit.is_none());
        let lanes = self.lanes()?;
        let mut brakes = Brakes::new(self.rules()?, &lanes);
        brakes.limits.extend(claim.room.iter().map(|limit| (limit.clone(), 0)));
        let mut fronts = Fronts::default();
        for (key, lane) in lanes {
            if lane.queued > 0 && fits(&common_spec(&lane))? {
                fronts.add(self, key, lane)?;
            }
        }
        let turn = lanes::claims(&self.totals()?);
        let mut chosen = Vec::new();
        let mut bytes = 0;
        let mut passed_bytes = 0;
        let mut has_suspect = claim.has_suspect;
        while chosen.len() < claim.jobs_max as usize
            && let Some(mut front) = fronts.take_best()
        {
            if brakes.brake(&front.lane).is_some() {
                continue;
            }
            let job = self.indexed(&front.next)?;
            if is_overdue(&job, now_us)
                || (has_suspect && job.is_suspect())
                || !fits(spec_of(&job)?)?
            {
                front.passed += 1;
                passed_bytes += job.encoded_len();
                if front.passed < PASSED_JOBS_MAX && passed_bytes < PASSED_BYTES_MAX {
                    fronts.advance(self, front)?;
                }
                continue;
            }
            bytes += job.encoded_len()
                + LEASE_BYTES
                + claim.worker.len()
                + event_bytes(front.lane.job_type.len());
            if bytes > CLAIMED_BYTES_MAX {
                break;
            }
            has_suspect |= job.is_suspect();
            chosen.push(job);
            brakes.count(&front.lane, 1);
            fronts.turns.insert(front.author, turn + chosen.len() as u64);
            fronts.advance(self, front)?;
        }
        Ok(chosen)
    }
}

/// The part of a spec that all jobs of a lane share.
fn common_spec(lane: &v1::JobLane) -> v1::JobSpec {
    let v1::JobLane { job_type, requires, places, .. } = lane.clone();
    v1::JobSpec { job_type, requires, places, ..Default::default() }
}
