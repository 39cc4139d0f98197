//! The inputs and results that a worker exchanges with a task.

use crate::{Grants, Stop};
use althing_protocol::{Error, Kind, Result, v1};
use std::{
    collections::BTreeMap,
    io::{Read, Write},
    sync::Arc,
    time::Duration,
};

/// One attempt at a job.
#[derive(Clone, Copy, Debug)]
pub struct Attempt<'a> {
    /// The job, as the claim gave it.
    pub job: &'a v1::Job,
    /// The last bytes that [`Host::checkpoint`] got for this job. Empty for none.
    pub checkpoint: &'a [u8],
    /// The bounds of the task.
    pub bounds: Bounds,
    /// The parts of this machine that the task may reach.
    pub grants: &'a Grants,
    /// Cancels the attempt.
    pub stop: &'a Arc<Stop>,
}

/// The bounds of one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// Linear memory.
    pub memory_bytes_max: u64,
    /// Time from the start, with all waits.
    pub time_max: Duration,
    /// All files of the result.
    pub output_bytes_max: u64,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            memory_bytes_max: 1 << 30,
            time_max: Duration::from_secs(3_600),
            output_bytes_max: 4 << 30,
        }
    }
}

/// The worker's side of an attempt.
///
/// The methods run on the thread that called [`Task::run`](crate::Task::run). Readers and writers are used on the
/// task's thread. An attempt cannot end while one of them blocks. The task sees `invalid` and `not-found` errors as
/// permanent failures, and all others as transient.
pub trait Host {
    /// Reads the input with this index from its first byte.
    fn open(&mut self, input: usize) -> Result<Box<dyn Read + Send>>;
    /// Creates a result file. `path` is within the job's places, and is never repeated.
    fn create(&mut self, path: &str) -> Result<Box<dyn Write + Send>>;
    /// Receives the latest progress.
    fn progress(&mut self, advance: v1::JobAdvance);
    /// Receives complete log lines.
    fn log(&mut self, text: &str);
    /// Saves the bytes from which the next attempt resumes.
    fn checkpoint(&mut self, bytes: Vec<u8>) -> Result<()>;
}

/// The result of a task. All its writers are flushed and dropped.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Done {
    /// The answer.
    pub value: String,
    /// Small values, by their paths.
    pub keys: BTreeMap<String, Vec<u8>>,
}

/// The reason why an attempt has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// Another attempt may succeed.
    Passing(String),
    /// No attempt can succeed.
    Permanent(String),
    /// The worker cancelled the attempt.
    Stopped,
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let failure = if is_permanent(&error) { Self::Permanent } else { Self::Passing };
        failure(error.message)
    }
}

pub(crate) fn is_permanent(error: &Error) -> bool {
    matches!(error.kind, Kind::Invalid | Kind::NotFound)
}
