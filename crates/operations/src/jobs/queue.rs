//! JSON types for the queue and its workers, job types and schedules.

use super::{JobProgress, JobWait, JobWork, Missed, Overlap, job::filled};
use althing_protocol::v1::{self, JobState};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

/// The queue at a glance.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobsOverview {
    /// Number of retained jobs in each state.
    pub counts: JobCounts,
    /// Cumulative number of transitions into each state.
    pub entered: JobCounts,
    /// Number of attempts whose lease expired.
    pub lost: u64,
    /// The workers, by name.
    pub workers: Vec<ShownWorker>,
    /// Queued jobs, grouped by type and wait reason. Stuck jobs come first.
    pub waiting: Vec<JobsWaiting>,
    /// Up to 50 groups: groups with open jobs first, then the newest.
    pub groups: Vec<JobGroup>,
    /// The rules of the queue.
    pub rules: JobRules,
    /// The log's clock, in microseconds since the Unix epoch.
    pub now_us: u64,
    /// Index of the last entry that this read saw.
    pub index: u64,
}

/// Job counts by state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobCounts {
    /// Jobs that a worker may claim.
    pub queued: u64,
    /// Jobs waiting for their start time or next attempt.
    pub delayed: u64,
    /// Jobs that wait for other jobs.
    pub blocked: u64,
    /// Jobs claimed by a worker.
    pub running: u64,
    /// Completed jobs.
    pub done: u64,
    /// Dead letters.
    pub dead: u64,
    /// Cancelled jobs.
    pub cancelled: u64,
}

impl JobCounts {
    /// Returns the number of unfinished jobs.
    pub fn open(&self) -> u64 {
        self.queued + self.delayed + self.blocked + self.running
    }
}

impl From<v1::JobCounts> for JobCounts {
    fn from(counts: v1::JobCounts) -> Self {
        let [queued, delayed, blocked, running] = JobState::OPEN.map(|state| counts.of(state));
        let [done, dead, cancelled] = JobState::ENDS.map(|state| counts.of(state));
        Self { queued, delayed, blocked, running, done, dead, cancelled }
    }
}

/// Queued jobs of one type that wait for the same reason.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobsWaiting {
    /// The type of the jobs.
    #[serde(rename = "type")]
    pub job_type: String,
    /// Number of jobs.
    pub jobs: u64,
    /// Why the first of these jobs is waiting.
    pub waits: JobWait,
}

/// A worker, as described by its latest offer.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownWorker {
    /// The name of the worker.
    pub name: String,
    /// The key that signs the worker's results.
    pub key: String,
    /// The labels that the worker claims to have.
    pub labels: BTreeMap<String, String>,
    /// The host commands of the worker.
    pub types: Vec<String>,
    /// Whether the worker runs tasks.
    pub runs_tasks: bool,
    /// How many jobs it can run at once. 0 if the worker has stopped.
    pub slots: u32,
    /// Whether the worker has stopped, or has missed two of its periodic offers.
    pub is_away: bool,
    /// Time of the last offer.
    pub offered_us: u64,
    /// The jobs that the worker is running.
    pub running: Vec<RunningJob>,
}

/// A job that a worker is running.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RunningJob {
    /// The job id.
    pub id: u64,
    /// The type of the job.
    #[serde(rename = "type")]
    pub job_type: String,
    /// The first input of the job.
    pub input: Option<String>,
    /// When the worker claimed the job.
    pub claimed_us: u64,
    /// The progress last reported by the worker.
    pub progress: Option<JobProgress>,
}

/// A named group of jobs that are counted together.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobGroup {
    /// The name of the group.
    pub name: String,
    /// Job counts by state, including jobs that are no longer retained.
    pub counts: JobCounts,
    /// Time of the first request.
    pub begun_us: u64,
    /// Time of the last change.
    pub changed_us: u64,
}

impl JobGroup {
    /// Converts the stored group called `name`.
    pub fn new(name: String, group: v1::JobGroup) -> Self {
        let counts = group.counts.unwrap_or_default().into();
        Self { name, counts, begun_us: group.begun_us, changed_us: group.changed_us }
    }
}

/// The rules of the queue.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobRules {
    /// How long a finished job is kept, in microseconds.
    pub keep_us: u64,
    /// How many jobs are kept in each of the states done, dead and cancelled.
    pub keep_jobs: u64,
    /// Maximum number of open jobs per author.
    pub queue_jobs: u64,
    /// Maximum number of jobs running at once, by selector.
    pub limits: BTreeMap<String, u32>,
    /// Paused selectors. Workers cannot claim matching jobs.
    pub paused: Vec<String>,
}

impl From<v1::JobRules> for JobRules {
    fn from(v1::JobRules { keep_us, keep_jobs, queue_jobs, limits, paused }: v1::JobRules) -> Self {
        let limits = limits.into_iter().map(|limit| (limit.selector, limit.jobs_max)).collect();
        Self { keep_us, keep_jobs, queue_jobs, limits, paused }
    }
}

/// The catalogue of job types.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobTypes {
    /// The types, by name. If workers describe a command differently, each description is listed.
    pub types: Vec<JobType>,
}

/// A type of job.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobType {
    /// The name to pass as `type` in a request.
    pub name: String,
    /// `command` or `task`.
    pub kind: String,
    /// What jobs of this type do.
    pub description: String,
    /// JSON Schema of the arguments.
    pub schema: Option<Value>,
    /// The output path suggested by the task's package.
    pub place: Option<String>,
    /// Online workers that can run this type.
    pub workers: Vec<String>,
    /// Labels of the workers in `workers`, like `gpu=yes`.
    pub labels: Vec<String>,
}

/// All schedules.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobSchedules {
    /// The schedules, by name.
    pub schedules: Vec<ShownSchedule>,
}

/// A schedule.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownSchedule {
    /// The name of the schedule.
    pub name: String,
    /// The cron expression.
    pub cron: String,
    /// The time zone as a POSIX TZ string.
    pub zone: String,
    /// The name of the time zone.
    pub zone_name: Option<String>,
    /// What to do about firings that were missed while the realm was down.
    pub missed: Missed,
    /// What to do if the schedule fires while its previous job is still open.
    pub overlap: Overlap,
    /// The job to run each time the schedule fires.
    #[serde(flatten)]
    pub work: JobWork,
    /// Identifies these settings, for the `revision` of a change.
    #[serde(default)]
    pub revision: String,
    /// The key whose grants are checked each time the schedule fires.
    pub author: String,
    /// The next firing, if there is one, in microseconds since the Unix epoch.
    pub next_us: Option<u64>,
    /// Up to two firings after the next firing. Only `query:jobs.schedules.v1` computes them.
    pub later_us: Vec<u64>,
    /// The most recent job created by the schedule.
    pub last_job: Option<u64>,
    /// The state of `last_job`, if it is still retained. Returned only by the query.
    pub last_state: Option<super::JobState>,
    /// Why no worker could currently run the schedule's job. Returned only by the query.
    pub obstacle: Option<JobWait>,
    /// Why the last firing did not create a job.
    pub skipped: Option<String>,
    /// Whether the cause in `skipped` needs manual intervention.
    pub is_refused: bool,
}

same_variants!(Missed, v1::job_schedule::Missed: One, All, None);
same_variants!(Overlap, v1::job_schedule::Overlap: Skip, Queue, Allow);

impl From<v1::JobScheduled> for ShownSchedule {
    fn from(row: v1::JobScheduled) -> Self {
        let schedule = row.schedule.unwrap_or_default();
        Self {
            revision: schedule.revision(),
            missed: schedule.missed().into(),
            overlap: schedule.overlap().into(),
            name: schedule.name,
            cron: schedule.cron,
            zone: schedule.zone,
            zone_name: filled(schedule.zone_name),
            work: schedule.spec.unwrap_or_default().into(),
            author: HEXLOWER.encode(&row.author),
            next_us: row.next_us,
            later_us: Vec::new(),
            last_job: (row.last_job != 0).then_some(row.last_job),
            last_state: None,
            obstacle: None,
            skipped: filled(row.skipped),
            is_refused: row.is_refused,
        }
    }
}

/// The result of a worker's poll.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Polled {
    /// Whether a job is available to claim.
    pub has_work: bool,
    /// The jobs in `held` whose attempt is over. The worker should stop these jobs.
    pub over: Vec<u64>,
    /// Whether the worker must send an offer because none is registered.
    pub needs_offer: bool,
    /// Whether another worker can run `job`, is online, and is not failing.
    #[serde(default)]
    pub has_other_worker: bool,
    /// Index of the last entry that this read saw.
    pub index: u64,
}
