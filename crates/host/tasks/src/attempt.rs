//! The things that a worker gives to a task, and gets back.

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
/// task's thread. An attempt cannot end while one of them blocks. The task gets an error of the kinds `invalid` and
/// `not-found` as a permanent failure, and any other as a passing one.
pub trait Host {
    /// Reads the input with this index from its first byte.
    fn open(&mut self, input: usize) -> Result<Box<dyn Read + Send>>;
    /// Begins a file of the result. `path` lies within the job's places, and comes once.
    fn create(&mut self, path: &str) -> Result<Box<dyn Write + Send>>;
    /// Takes the newest progress.
    fn progress(&mut self, advance: v1::JobAdvance);
    /// Takes whole lines.
    fn log(&mut self, text: &str);
    /// Takes the bytes with which the next attempt begins.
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
