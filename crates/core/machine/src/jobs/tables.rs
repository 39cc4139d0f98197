//! Job keyspaces and read access to them. Numbers in keys are big-endian.

use crate::{
    Fault, Halt,
    family::{Deadlines, Editor, rows},
    grants::Read,
};
use althing_protocol::{Error, PublicKey, v1};
use althing_state::{Order, Range, View};
use prost::Message;
use std::ops::Bound;

/// id -> `Job`.
pub(super) const JOB: &str = "jobs.job";
/// id -> `JobLog`.
pub(super) const LOG: &str = "jobs.log";
/// id -> the bytes of a checkpoint.
pub(super) const CHECKPOINT: &str = "jobs.checkpoint";
/// state (1 byte) ‖ time of the change ‖ id -> nothing.
pub(super) const BY_STATE: &str = "jobs.by_state";
/// group ‖ 0 ‖ id -> nothing.
pub(super) const BY_GROUP: &str = "jobs.by_group";
/// author ‖ idempotency key -> id.
pub(super) const BY_KEY: &str = "jobs.by_key";
/// id ‖ id of a job that waits for it -> nothing.
pub(super) const FOLLOWER: &str = "jobs.follower";
/// author ‖ digest (16 bytes) -> `JobLane`.
pub(super) const LANE: &str = "jobs.lane";
/// key of the lane ‖ rank (4 bytes) ‖ id -> nothing.
pub(super) const READY: &str = "jobs.ready";
/// author -> `JobAuthor`.
pub(super) const AUTHOR: &str = "jobs.author";
/// name -> `JobGroup`.
pub(super) const GROUP: &str = "jobs.group";
/// key ‖ name -> `JobWorker`.
pub(super) const WORKER: &str = "jobs.worker";
/// name -> `JobScheduled`.
pub(super) const SCHEDULE: &str = "jobs.schedule";
/// [`TOTALS`] -> `JobTotals`, [`RULES`] -> `JobRules`.
pub(super) const META: &str = "jobs.meta";
pub(super) const TOTALS: &[u8] = b"totals";
pub(super) const RULES: &[u8] = b"rules";
/// The deadline index. Jobs are keyed by 0 ‖ id, and schedules by name.
pub(super) const DEADLINES: Deadlines = Deadlines { space: "jobs.alarm", meta: META };

const KEEP_US_DEFAULT: u64 = 7 * 24 * 3_600_000_000;
const KEEP_JOBS_DEFAULT: u64 = 100_000;
const QUEUE_JOBS_DEFAULT: u64 = 250_000;

/// Read access to the job tables. Methods fail only on a local disk error.
#[derive(Clone, Copy)]
pub struct JobTables<'a>(pub(super) &'a dyn Read);

/// Which jobs to list.
#[derive(Clone, Copy, Debug)]
pub enum Listed<'a> {
    /// All jobs, by id.
    All,
    /// The jobs in a state, by the time at which they entered it.
    State(v1::JobState),
    /// The jobs of a group, by id.
    Group(&'a str),
}

/// One page of a job listing.
#[derive(Clone, Debug, Default)]
pub struct JobPage {
    /// Each job with the cursor that continues the list after it.
    pub jobs: Vec<(Vec<u8>, v1::Job)>,
    /// Whether more jobs follow.
    pub more: bool,
}

impl Editor<'_> {
    pub(super) fn tables(&self) -> JobTables<'_> {
        JobTables(self.scope)
    }
}

impl<'a> JobTables<'a> {
    /// A reader of the jobs in `view`.
    pub fn of(view: &'a View) -> Self {
        Self(view)
    }

    /// Returns job `id`, or `None` if it is unknown or no longer retained.
    pub fn job(self, id: u64) -> Result<Option<v1::Job>, Halt> {
        rows::get(self.0, JOB, &id.to_be_bytes())
    }

    /// Returns job `id`, or fails with `not-found`.
    pub fn find(self, id: u64) -> Result<v1::Job, Fault> {
        Ok(self.job(id)?.ok_or_else(|| {
            Error::not_found(format!(
                "job {id}: does not exist, or is no longer kept; see `althing job list`"
            ))
        })?)
    }

    /// The job whose id is at the end of the index key `key`.
    pub(super) fn indexed(self, key: &[u8]) -> Result<v1::Job, Halt> {
        let id = rows::number(key, key.len().saturating_sub(size_of::<u64>()))?;
        self.job(id)?.ok_or_else(|| rows::missing(&format!("job {id}")))
    }

    /// At most `limit` jobs after `cursor`.
    pub fn page(
        self,
        listed: Listed<'_>,
        order: Order,
        cursor: Option<&[u8]>,
        limit: usize,
    ) -> Result<JobPage, Halt> {
        let (space, prefix) = match listed {
            Listed::All => (JOB, Vec::new()),
            Listed::State(state) => (BY_STATE, vec![state as u8]),
            Listed::Group(name) => (BY_GROUP, [name.as_bytes(), &[0]].concat()),
        };
        let mut range = Range { order, ..Range::of_prefix(&prefix) };
        let side = if order == Order::Ascending { &mut range.start } else { &mut range.end };
        *side = cursor.map_or(Bound::Unbounded, Bound::Excluded);
        let page = self.0.page(space, range, limit)?;
        let jobs = page.pairs.into_iter().map(|(key, _)| self.indexed(&key).map(|job| (key, job)));
        Ok(JobPage { jobs: jobs.collect::<Result<_, _>>()?, more: page.more })
    }

    /// Returns a job's log output.
    pub fn log(self, id: u64) -> Result<v1::JobLog, Halt> {
        Ok(rows::get(self.0, LOG, &id.to_be_bytes())?.unwrap_or_default())
    }

    /// The last checkpoint of a job that is open or dead.
    pub fn checkpoint(self, id: u64) -> Result<Option<Vec<u8>>, Halt> {
        rows::get(self.0, CHECKPOINT, &id.to_be_bytes())
    }

    /// Returns the queue-wide counters.
    pub fn totals(self) -> Result<v1::JobTotals, Halt> {
        Ok(rows::get(self.0, META, TOTALS)?.unwrap_or_default())
    }

    /// Returns the current queue settings.
    pub fn rules(self) -> Result<v1::JobRules, Halt> {
        Ok(rows::get(self.0, META, RULES)?.unwrap_or(v1::JobRules {
            keep_us: KEEP_US_DEFAULT,
            keep_jobs: KEEP_JOBS_DEFAULT,
            queue_jobs: QUEUE_JOBS_DEFAULT,
            ..Default::default()
        }))
    }

    /// Returns a group's counters.
    pub fn group(self, name: &str) -> Result<Option<v1::JobGroup>, Halt> {
        rows::get(self.0, GROUP, name.as_bytes())
    }

    /// The first `limit` groups, by name.
    pub fn groups(self, limit: usize) -> Result<Vec<(String, v1::JobGroup)>, Halt> {
        let groups = rows::list(self.0, GROUP, Range::of_prefix(b""), limit)?.into_iter();
        Ok(groups.map(|(name, group)| (String::from_utf8_lossy(&name).into(), group)).collect())
    }

    /// Returns the worker that `key` registered as `name`.
    pub fn worker(self, key: &PublicKey, name: &str) -> Result<Option<v1::JobWorker>, Halt> {
        rows::get(self.0, WORKER, &[&key.0, name.as_bytes()].concat())
    }

    /// All workers, including offline ones.
    pub fn workers(self) -> Result<Vec<v1::JobWorker>, Halt> {
        Ok(self.all(WORKER)?.into_iter().map(|(_, worker)| worker).collect())
    }

    /// All schedules, by name.
    pub fn schedules(self) -> Result<Vec<v1::JobScheduled>, Halt> {
        Ok(self.all(SCHEDULE)?.into_iter().map(|(_, schedule)| schedule).collect())
    }

    /// All lanes with their keys.
    pub fn lanes(self) -> Result<Vec<(Vec<u8>, v1::JobLane)>, Halt> {
        self.all(LANE)
    }

    /// The first `limit` queued jobs of the lane with `key`.
    pub fn front(self, key: &[u8], lane: &v1::JobLane, limit: usize) -> Result<Vec<v1::Job>, Halt> {
        let range = Range { start: Bound::Included(&lane.floor), ..Range::of_prefix(key) };
        self.0.page(READY, range, limit)?.pairs.iter().map(|(key, _)| self.indexed(key)).collect()
    }

    /// Reads every row in `space`. Only use this for small, bounded keyspaces.
    pub(super) fn all<M: Message + Default>(self, space: &str) -> Result<Vec<(Vec<u8>, M)>, Halt> {
        rows::list(self.0, space, Range::of_prefix(b""), usize::MAX)
    }
}

pub(super) fn spec_of(job: &v1::Job) -> Result<&v1::JobSpec, Halt> {
    job.spec.as_ref().ok_or_else(|| rows::missing("the spec of a job"))
}

pub(super) fn key_of(stored: &[u8]) -> Result<PublicKey, Halt> {
    let key = stored.first_chunk().ok_or_else(|| rows::missing("a key in a row of jobs"))?;
    Ok(PublicKey(*key))
}
