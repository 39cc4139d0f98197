//! The jobs that an extension runs.

use serde::Deserialize;
use serde_json::Value;

/// One attempt at a job whose type is among the manifest's `jobs`.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
pub struct Job {
    /// The id that `althing job list` shows.
    pub id: u64,
    /// The job's type.
    #[serde(rename = "type")]
    pub job_type: String,
    /// A JSON object.
    pub arguments: Value,
    /// Counts from 1.
    pub attempt: u32,
    /// The same in each attempt, and in no other job: the idempotency key for an outside service.
    pub key: String,
}

impl Job {
    pub(super) const TOPIC: &str = "job";
    /// The method with which a guest hands the host its result.
    pub(super) const ANSWER: &str = "job.answer";
}
