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
    /// The job, as returned by the claim.
    pub job: &'a v1::Job,
    /// The last data passed to [`Host::checkpoint`] for this job, or empty.
    pub checkpoint: &'a [u8],
    /// Resource limits.
    pub bounds: Bounds,
    /// Local folders and network addresses that the task may access.
    pub grants: &'a Grants,
    /// Cancels the attempt.
    pub stop: &'a Arc<Stop>,
}

/// Resource limits for one attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// Maximum linear memory.
    pub memory_bytes_max: u64,
    /// Wall-clock time limit.
    pub time_max: Duration,
    /// Maximum total size of output files.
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

/// Callbacks that the worker provides to a running task.
///
/// The methods run on the thread that called [`Task::run`](crate::Task::run). Readers and writers are used on the
/// task's thread. An attempt cannot end while one of them blocks. The task sees `invalid` and `not-found` errors as
/// permanent failures, and all others as transient.
pub trait Host {
    /// Opens the input file at index `input`.
    fn open(&mut self, input: usize) -> Result<Box<dyn Read + Send>>;
    /// Creates an output file. `path` is unique and within the job's allowed output paths.
    fn create(&mut self, path: &str) -> Result<Box<dyn Write + Send>>;
    /// Receives the latest progress.
    fn progress(&mut self, advance: v1::JobAdvance);
    /// Receives complete log lines.
    fn log(&mut self, text: &str);
    /// Saves the bytes from which the next attempt resumes.
    fn checkpoint(&mut self, bytes: Vec<u8>) -> Result<()>;
}

/// A successful task's result. All output files have been flushed and closed.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Done {
    /// The task's return value.
    pub value: String,
    /// Small key-value outputs, by path.
    pub keys: BTreeMap<String, Vec<u8>>,
}

/// Why an attempt failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// A transient failure that may be retried.
    Passing(String),
    /// A failure that retrying cannot fix.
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
