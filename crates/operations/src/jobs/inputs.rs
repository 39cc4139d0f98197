//! The inputs of `jobs.*`.

use super::JobState;
use crate::edit::Edit;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// What a job runs, and its execution options.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct JobWork {
    /// A job type from `query:jobs.types.v1`, or the path of a task package.
    #[serde(rename = "type")]
    pub job_type: String,
    /// The arguments, matching the job type's schema.
    #[serde(default)]
    pub arguments: Map<String, Value>,
    /// Paths of the files that the job reads.
    #[serde(default)]
    pub inputs: Vec<String>,
    /// Paths at or below which the job may write results. Output files go to the first one.
    #[serde(default)]
    pub places: Vec<String>,
    /// Subfolder for output files within the first of `places`, like `2026/june`.
    pub folder: Option<String>,
    /// Required worker labels, like `gpu=yes`, `memory>=8GiB` or `member=desktop`.
    #[serde(default)]
    pub requires: Vec<String>,
    /// Number of failed attempts after which the job becomes a dead letter. Default: 3.
    pub attempts: Option<u32>,
    /// Higher numbers run first. Default: 0.
    pub priority: Option<i32>,
    /// Maximum retry delay after the first failed attempt, in microseconds. Doubles with each further attempt. Default:
    /// 10 seconds.
    pub backoff_us: Option<u64>,
    /// Deadline at which an unfinished job becomes a dead letter, in microseconds since the Unix epoch.
    pub deadline_at_us: Option<u64>,
    /// Relative deadline, in microseconds after the job's earliest start time.
    pub deadline_in_us: Option<u64>,
}

/// A request for a job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DispatchInput {
    /// What the job runs.
    #[serde(flatten)]
    pub work: JobWork,
    /// Deduplicates requests: if the caller's earlier job with this key is still retained, that job is returned.
    pub idempotency_key: Option<String>,
    /// The job waits until these jobs are done.
    #[serde(default)]
    pub after: Vec<u64>,
    /// The job waits until this time, in microseconds since the Unix epoch.
    pub start_at_us: Option<u64>,
    /// Start delay, in microseconds after the job is created.
    pub start_in_us: Option<u64>,
    /// Name of a group whose jobs are counted together.
    pub group: Option<String>,
}

/// Requests for several jobs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DispatchManyInput {
    /// 1 to 256 requests. Rejecting one does not undo the others. The call is safe to retry if every request has an
    /// idempotency key.
    pub jobs: Vec<DispatchInput>,
}

/// Identifies a job.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IdInput {
    /// The job id.
    pub id: u64,
}

/// Identifies several jobs.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IdsInput {
    /// 1 to 256 job ids.
    pub ids: Vec<u64>,
}

/// Identifies a group or a schedule.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NameInput {
    /// The name.
    pub name: String,
}

/// Changes to the queue's rules. A selector is `*` for all jobs, `type=NAME` for one job type, or a label like `gpu` or
/// `gpu=yes` for jobs that require it.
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
    /// Selectors to pause. Workers cannot claim matching jobs.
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
    /// Skip missed firings.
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

/// A new schedule, or a change of a stored one.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct ScheduleInput {
    /// The schedule's name.
    pub name: String,
    /// Its settings. A new schedule needs `cron` and `type`.
    #[serde(flatten)]
    pub edit: Edit<JobSchedule>,
}

/// When a schedule fires, and what it runs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct JobSchedule {
    /// Minute, hour, day, month and weekday, like `30 2 * * *`.
    pub cron: String,
    /// The time zone as a POSIX TZ string, like `CET-1CEST,M3.5.0,M10.5.0/3`. Default: `UTC0`.
    pub zone: Option<String>,
    /// The time zone's name, like `Europe/Berlin`. For display only.
    pub zone_name: Option<String>,
    /// Default: `one`.
    #[serde(default)]
    pub missed: Missed,
    /// Default: `skip`.
    #[serde(default)]
    pub overlap: Overlap,
    /// The job to run each time the schedule fires.
    #[serde(flatten)]
    pub work: JobWork,
}

/// Filters and pagination for listing jobs. A job must match all given filters.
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
    /// The `next` cursor from the previous page.
    pub next: Option<String>,
    /// Maximum number of jobs to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
}

/// A request for a job's log output.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct LogsInput {
    /// The job id.
    pub id: u64,
    /// Byte offset to start from. Pass `next` from the previous response.
    #[serde(default)]
    pub from: u64,
}

/// A worker's request for work.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PollInput {
    /// The worker's name, as registered in its offer.
    pub worker: String,
    /// The key that signed the offer. Default: the caller's key. Another key needs `sys/jobs.read`.
    pub key: Option<String>,
    /// Number of free slots on the worker. If 0, the poll only watches `held`.
    pub jobs_max: u32,
    /// Remaining capacity per selector: the worker's own limit minus its running jobs.
    #[serde(default)]
    pub room: BTreeMap<String, u32>,
    /// Whether the worker is running a job suspected of crashing workers.
    #[serde(default)]
    pub has_suspect: bool,
    /// The attempts that the worker is running, up to 4,096.
    #[serde(default)]
    pub held: Vec<JobHeld>,
    /// Index of the worker's last entry. The response is at least this fresh.
    #[serde(default)]
    pub seen: u64,
    /// Long-poll timeout in milliseconds, up to 20,000. Default: return immediately.
    #[serde(default)]
    pub wait_ms: u64,
    /// Id of a job to check for another worker that could run it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub job: Option<u64>,
}

/// One attempt of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct JobHeld {
    /// The job id.
    pub id: u64,
    /// The fence of the attempt's lease.
    pub fence: u64,
}
