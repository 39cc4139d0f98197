//! The inputs of `jobs.*`.

use super::JobState;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The work of a job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JobWork {
    /// A name that `query:jobs.types.v1` lists, or the path of a file with a task package.
    #[serde(rename = "type")]
    pub job_type: String,
    /// The arguments, as the schema of the type describes them.
    #[serde(default)]
    pub arguments: Map<String, Value>,
    /// Paths of the files that the job reads.
    #[serde(default)]
    pub inputs: Vec<String>,
    /// The result may write at and below these paths only. Files go to the first place.
    #[serde(default)]
    pub places: Vec<String>,
    /// Files go into this folder of the first place, like `2026/june`.
    pub folder: Option<String>,
    /// Conditions on the labels of the worker, like `gpu=yes`, `memory>=8GiB` or `member=desktop`.
    #[serde(default)]
    pub requires: Vec<String>,
    /// After this number of failed attempts, the job is a dead letter. Default: 3.
    pub attempts: Option<u32>,
    /// Higher numbers run first. Default: 0.
    pub priority: Option<i32>,
    /// The longest wait after the first failed attempt, in microseconds. Each further attempt
    /// doubles the wait. Default: 10 seconds.
    pub backoff_us: Option<u64>,
    /// From this time on, an open job is a dead letter. In microseconds since the Unix epoch.
    pub deadline_at_us: Option<u64>,
    /// The same, in microseconds from the time at which the job may start.
    pub deadline_in_us: Option<u64>,
}

/// A request for a job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DispatchInput {
    /// The work.
    #[serde(flatten)]
    pub work: JobWork,
    /// If the realm still has a job of the caller with this key, that job is returned.
    pub idempotency_key: Option<String>,
    /// The job waits until these jobs are done.
    #[serde(default)]
    pub after: Vec<u64>,
    /// The job waits until this time, in microseconds since the Unix epoch.
    pub start_at_us: Option<u64>,
    /// The same, in microseconds from the entry that creates the job.
    pub start_in_us: Option<u64>,
    /// The realm counts the jobs of a group together.
    pub group: Option<String>,
}

/// Requests for several jobs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DispatchManyInput {
    /// 1 to 256 requests. A refusal of one request does not undo the others. If each request has an
    /// idempotency key, the call is safe to repeat.
    pub jobs: Vec<DispatchInput>,
}

/// Identifies a job.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IdInput {
    /// The number of the job.
    pub id: u64,
}

/// Identifies several jobs.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IdsInput {
    /// The numbers of 1 to 256 jobs.
    pub ids: Vec<u64>,
}

/// Identifies a group or a schedule.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NameInput {
    /// The name.
    pub name: String,
}

/// A change of the queue's rules. A selector is `*` for all jobs, `type=NAME` for the jobs of a type,
/// and `gpu` or `gpu=yes` for the jobs that require this label.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ConfigureInput {
    /// How long a finished job is kept, in microseconds.
    pub keep_us: Option<u64>,
    /// How many jobs are kept in each of the states done, dead and cancelled.
    pub keep_jobs: Option<u64>,
    /// Maximum number of open jobs per author.
    pub queue_jobs: Option<u64>,
    /// Maximum number of jobs running at once, by selector.
    pub limit: BTreeMap<String, u32>,
    /// Selectors whose limit is removed.
    pub unlimit: Vec<String>,
    /// Selectors whose jobs no worker may claim.
    pub pause: Vec<String>,
    /// Selectors to resume.
    pub resume: Vec<String>,
}

/// What to do about firings that were missed while the realm was down.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Missed {
    /// One job for all missed firings.
    #[default]
    One,
    /// One job for each missed firing.
    All,
    /// No job.
    None,
}

/// What to do if the schedule fires while its previous job is still open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Overlap {
    /// No job is created.
    #[default]
    Skip,
    /// The new job waits while another job of the schedule runs.
    Queue,
    /// Both jobs may run at once.
    Allow,
}

/// A schedule.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ScheduleInput {
    /// The schedule replaces the schedule of the same name.
    pub name: String,
    /// Minute, hour, day, month and weekday, like `30 2 * * *`.
    pub cron: String,
    /// The POSIX rule of the time zone, like `CET-1CEST,M3.5.0,M10.5.0/3`. Default: `UTC0`.
    pub zone: Option<String>,
    /// The name of that zone, like `Europe/Berlin`. For display only.
    pub zone_name: Option<String>,
    /// Default: `one`.
    #[serde(default)]
    pub missed: Missed,
    /// Default: `skip`.
    #[serde(default)]
    pub overlap: Overlap,
    /// The work of each firing.
    #[serde(flatten)]
    pub work: JobWork,
}

/// A page of jobs. A job must match all given fields.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Only jobs in this state.
    pub state: Option<JobState>,
    /// Only jobs of this group.
    pub group: Option<String>,
    /// Only jobs of this type.
    #[serde(rename = "type")]
    pub job_type: Option<String>,
    /// The field `next` of the previous page.
    pub next: Option<String>,
    /// Maximum number of jobs to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// The text that a job printed.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogsInput {
    /// The number of the job.
    pub id: u64,
    /// Only text from this byte on: the field `next` of the previous answer.
    #[serde(default)]
    pub from: u64,
}

/// A worker's request for work.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PollInput {
    /// The name in the worker's offer.
    pub worker: String,
    /// The key that signed the offer. Default: the caller's key. Another key needs `sys/jobs.read`.
    pub key: Option<String>,
    /// The free slots of the worker. With 0, the poll only watches `held`.
    pub jobs_max: u32,
    /// The worker's own limits minus the jobs that it is running, by selector.
    #[serde(default)]
    pub room: BTreeMap<String, u32>,
    /// Whether the worker is running a job that may have killed workers.
    #[serde(default)]
    pub has_suspect: bool,
    /// The attempts that the worker is running, up to 4,096.
    #[serde(default)]
    pub held: Vec<JobHeld>,
    /// Index of the worker's last entry. The node does not answer from an older state.
    #[serde(default)]
    pub seen: u64,
    /// The longest wait in milliseconds, up to 20,000. Default: no wait.
    #[serde(default)]
    pub wait_ms: u64,
    /// A job for which the worker asks whether another worker could take it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<u64>,
}

/// One attempt of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JobHeld {
    /// The number of the job.
    pub id: u64,
    /// The fence of the attempt's lease.
    pub fence: u64,
}
