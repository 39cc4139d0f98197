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
    /// The job waits for its start, or for its next attempt.
    Delayed,
    /// The job waits for other jobs.
    Blocked,
    /// A worker holds the job.
    Running,
    /// The realm has accepted the result.
    Done,
    /// A dead letter: only a retry runs the job again.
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

    /// Whether a job in this state has not ended.
    pub fn is_open(self) -> bool {
        v1::JobState::from(self).is_open()
    }
}

/// A job after an action.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobStatus {
    /// The number of the job.
    pub id: u64,
    /// The state of the job.
    pub state: JobState,
    /// Whether the idempotency key named an earlier job.
    pub existed: bool,
    /// Index of the log entry.
    pub index: u64,
}

/// The outcome of an action on several jobs.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct JobsChanged {
    /// The jobs that the realm accepted, in the order of the input.
    pub jobs: Vec<JobStatus>,
    /// The other items of the input.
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
    /// The number of the job.
    pub id: u64,
    /// The state of the job.
    pub state: JobState,
    /// The work, with all defaults filled in.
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
    /// Time of that entry.
    pub requested_us: u64,
    /// Index of the entry that gave the job its state.
    pub changed: u64,
    /// Time of that entry.
    pub changed_us: u64,
    /// If the job is delayed, the end of the delay.
    pub start_us: Option<u64>,
    /// The jobs that this job still waits for.
    pub after: Vec<u64>,
    /// Claims so far.
    pub attempt: u32,
    /// Attempts whose lease ran out.
    pub lost: u32,
    /// The worker of the last claim.
    pub worker: Option<String>,
    /// Time of the last claim.
    pub claimed_us: Option<u64>,
    /// The last report of the worker.
    pub progress: Option<JobProgress>,
    /// Whether the next attempt begins at a checkpoint.
    pub has_checkpoint: bool,
    /// Why the last attempt failed, or why the job is dead.
    pub error: Option<String>,
    /// The answer of a job that is done.
    pub value: Option<String>,
    /// The first keys that the result put. Keys that are not valid text are only counted.
    pub written: Vec<String>,
    /// The number of all keys that the result put.
    pub written_count: u32,
    /// If the job is queued, delayed or blocked, the reason.
    pub waits: Option<JobWait>,
}

/// The progress of an attempt.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct JobProgress {
    /// Finished steps.
    pub done: u64,
    /// All steps; 0 if unknown.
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
    /// The reason in words, like `no worker has the label gpu=yes`.
    pub text: String,
    /// A shell command that helps.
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
    /// The row of a job, and the reason why the job waits.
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
    /// For the next page, give this text as `next`. A page can be empty without being the last page.
    pub next: Option<String>,
    /// The log's clock.
    pub now_us: u64,
    /// Index of the last entry that this read saw.
    pub index: u64,
}

/// The end of the text that the attempts of a job printed.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobLogs {
    /// The text.
    pub text: String,
    /// Bytes between `from` and `text` that the realm no longer keeps.
    pub dropped: u64,
    /// To get only later text, give this number as `from`.
    pub next: u64,
    /// The state of the job.
    pub state: JobState,
}

/// The bytes that the next attempt of a job begins with.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct JobCheckpoint {
    /// The bytes, if an attempt has saved any.
    pub checkpoint_base64: Option<String>,
}
