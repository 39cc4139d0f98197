//! JSON types for a single job.

use super::JobWork;
use althing_protocol::v1;
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The state of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum JobState {
    /// A worker may claim the job.
    Queued,
    /// The job is waiting for its start time or its next attempt.
    Delayed,
    /// The job waits for other jobs.
    Blocked,
    /// A worker has claimed the job.
    Running,
    /// The realm has accepted the result.
    Done,
    /// The job is a dead letter, and runs again only if retried explicitly.
    Dead,
    /// A client has cancelled the job.
    Cancelled,
}

same_variants!(JobState, v1::JobState: Queued, Delayed, Blocked, Running, Done, Dead, Cancelled);

impl JobState {
    /// The state's name in JSON.
    pub fn word(self) -> &'static str {
        v1::JobState::from(self).word()
    }

    /// Returns whether a job in this state is unfinished.
    pub fn is_open(self) -> bool {
        v1::JobState::from(self).is_open()
    }
}

/// A job's status after an action.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobStatus {
    /// The job id.
    pub id: u64,
    /// The state of the job.
    pub state: JobState,
    /// Whether the idempotency key matched an existing job.
    pub existed: bool,
    /// Index of the log entry.
    pub index: u64,
}

/// The outcome of an action on several jobs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct JobsChanged {
    /// The jobs that the realm accepted, in the order of the input.
    pub jobs: Vec<JobStatus>,
    /// The rejected items.
    pub refused: Vec<JobRefusal>,
}

/// Why the realm refused one of several items.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobRefusal {
    /// The position of the item in the input, from 0.
    pub position: usize,
    /// The kind of the error, like `exhausted` for a full queue.
    pub kind: String,
    /// The reason and the remedy.
    pub message: String,
}

/// A job. Times are microseconds since the Unix epoch, by the log's clock.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownJob {
    /// The job id.
    pub id: u64,
    /// The state of the job.
    pub state: JobState,
    /// The job's specification, with defaults filled in.
    #[serde(flatten)]
    pub work: JobWork,
    /// The key that requested the job.
    pub author: String,
    /// The idempotency key of the request.
    pub idempotency_key: Option<String>,
    /// The group of the job.
    pub group: Option<String>,
    /// The schedule that created the job.
    pub schedule: Option<String>,
    /// Index of the entry that created the job.
    pub requested: u64,
    /// When the job was created.
    pub requested_us: u64,
    /// Index of the entry that last changed the job's state.
    pub changed: u64,
    /// When the job's state last changed.
    pub changed_us: u64,
    /// When a delayed job becomes ready to run.
    pub start_us: Option<u64>,
    /// The jobs that this job still waits for.
    pub after: Vec<u64>,
    /// Number of attempts started so far.
    pub attempt: u32,
    /// Number of attempts whose lease expired.
    pub lost: u32,
    /// The worker that last claimed the job.
    pub worker: Option<String>,
    /// Time of the last claim.
    pub claimed_us: Option<u64>,
    /// The progress last reported by the worker.
    pub progress: Option<JobProgress>,
    /// Whether the next attempt resumes from a checkpoint.
    pub has_checkpoint: bool,
    /// Why the last attempt failed, or why the job is dead.
    pub error: Option<String>,
    /// The return value of a completed job.
    pub value: Option<String>,
    /// The first keys written by the job's result. Keys that are not valid text are counted but not listed.
    pub written: Vec<String>,
    /// Total number of keys written by the job's result.
    pub written_count: u32,
    /// Why the job is queued, delayed or blocked.
    pub waits: Option<JobWait>,
}

/// The progress of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobProgress {
    /// Finished steps.
    pub done: u64,
    /// Total steps, or 0 if unknown.
    pub total: u64,
    /// The worker's description of the current step.
    pub note: String,
}

/// Why a job is waiting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobWait {
    /// `no-worker`, `type`, `label`, `grant`, `away`, `behind`, `paused`, `limit`, `serial`, `busy`,
    /// `next`, `silent`, `start`, `backoff` or `after`.
    pub reason: String,
    /// A human-readable reason, like `no worker has the label gpu=yes`.
    pub text: String,
    /// A suggested shell command to unblock the job.
    pub remedy: Option<String>,
    /// Whether the job needs manual intervention.
    pub is_stuck: bool,
}

pub(super) fn filled(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}

impl From<v1::JobAdvance> for JobProgress {
    fn from(v1::JobAdvance { done, total, note }: v1::JobAdvance) -> Self {
        Self { done, total, note }
    }
}

impl ShownJob {
    /// Converts a stored job, adding the reason it is waiting.
    pub fn new(job: v1::Job, waits: Option<JobWait>) -> Self {
        let state = JobState::from(job.state());
        Self {
            id: job.id,
            state,
            work: JobWork {
                deadline_at_us: (job.deadline_us != 0).then_some(job.deadline_us),
                deadline_in_us: None,
                ..job.spec.unwrap_or_default().into()
            },
            author: HEXLOWER.encode(&job.author),
            idempotency_key: filled(job.idempotency_key),
            group: filled(job.group),
            schedule: filled(job.schedule),
            requested: job.requested,
            requested_us: job.requested_us,
            changed: job.changed,
            changed_us: job.changed_us,
            start_us: (state == JobState::Delayed).then_some(job.start_us),
            after: job.after,
            attempt: job.attempt,
            lost: job.lost,
            worker: filled(job.worker),
            claimed_us: (job.claimed_us != 0).then_some(job.claimed_us),
            progress: job.advance.map(Into::into),
            has_checkpoint: job.has_checkpoint,
            error: filled(job.error),
            value: filled(job.value),
            written: job.written.into_iter().flat_map(String::from_utf8).collect(),
            written_count: job.written_count,
            waits,
        }
    }
}

/// A page of jobs.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobPage {
    /// The jobs, newest first.
    pub jobs: Vec<ShownJob>,
    /// Cursor to pass as `next` for the following page. An empty page is not necessarily the last.
    pub next: Option<String>,
    /// The current time according to the log.
    pub now_us: u64,
    /// Index of the last entry that this read saw.
    pub index: u64,
}

/// The tail of a job's log output, across all attempts.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobLogs {
    /// The text.
    pub text: String,
    /// Number of bytes between `from` and the start of `text` that are no longer retained.
    pub dropped: u64,
    /// Offset to pass as `from` to get only newer output.
    pub next: u64,
    /// The state of the job.
    pub state: JobState,
}

/// The saved state that a job's next attempt resumes from.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobCheckpoint {
    /// The checkpoint data, if an attempt saved any.
    pub checkpoint_base64: Option<String>,
}
