//! Tasks are guests that run a job on a worker.
//!
//! A task's fields are its arguments. Each attempt gets a fresh instance.
//!
//! ```
//! use althing_sdk::{schemars::JsonSchema, serde::Deserialize, task, task::*};
//!
//! #[derive(Deserialize, JsonSchema)]
//! #[serde(deny_unknown_fields)]
//! struct Join {
//!     /// Name of the file that gets all inputs.
//!     name: String,
//! }
//!
//! impl Task for Join {
//!     fn run(self, job: &dyn Job) -> Result<String> {
//!         let (mut file, mut bytes) = (job.create(&self.name)?, 0);
//!         for input in job.inputs() {
//!             bytes += std::io::copy(&mut job.open(input)?, &mut file)?;
//!         }
//!         Ok(format!("{bytes} bytes"))
//!     }
//! }
//!
//! task!(Join);
//!
//! // The same code runs natively, against files in memory:
//! let mut job = testing::MockJob::default().with_input("/a", "one").with_input("/b", "two");
//! assert_eq!(job.run::<Join>(r#"{"name": "both"}"#)?.outputs["both"], b"onetwo");
//! # Ok::<(), Failure>(())
//! ```
//!
//! The crate must be a `cdylib` and enable this SDK's `task` feature. Panics and output from the [`log`](crate::log)
//! macros appear in `althing job logs`.

#[cfg(target_arch = "wasm32")]
#[doc(hidden)]
pub mod guest;
#[cfg(not(target_arch = "wasm32"))]
pub mod testing;

use crate::schema;
use serde_json::Value;
use std::{
    fmt,
    io::{self, Read, Write},
    time::Duration,
};

/// `Result` with a [`Failure`].
pub type Result<T, E = Failure> = std::result::Result<T, E>;

/// A task, deserialised from the job's arguments. Arguments that do not match its schema fail the job permanently.
pub trait Task: serde::de::DeserializeOwned + schemars::JsonSchema {
    /// The default output path.
    const PLACE: Option<&'static str> = None;

    /// Runs the task and returns the job's result value.
    ///
    /// # Errors
    /// On failure, all files and keys written by the attempt are discarded.
    fn run(self, job: &dyn Job) -> Result<String>;
}

/// One attempt at a job. Only this crate implements the trait, and later versions may add methods.
pub trait Job {
    /// Returns the job id.
    fn id(&self) -> u64;
    /// Returns the attempt number, starting at 1.
    fn attempt(&self) -> u32;
    /// Returns the paths of the input capsules.
    fn inputs(&self) -> &[String];
    /// Returns the paths at or under which the job may write results.
    fn places(&self) -> &[String];

    /// Opens an input for unbuffered reading.
    fn open(&self, input: &str) -> Result<Box<dyn Read + '_>>;
    /// Creates an output file. `name` is either relative to the job's folder, or an absolute path within
    /// [`places`](Self::places). Each name can be used once. The writer is unbuffered.
    fn create(&self, name: &str) -> Result<Box<dyn Write + '_>>;
    /// Adds a key with a small value to the result. `name` is as for [`create`](Self::create).
    fn put(&self, name: &str, value: &[u8]) -> Result<()>;

    /// Reports progress. A `total` of 0 means unknown.
    fn progress(&self, done: u64, total: u64, note: &str);
    /// Returns whether the attempt was cancelled. If so, the task has one second to return.
    fn is_cancelled(&self) -> bool;
    /// Blocks for `time`.
    fn sleep(&self, time: Duration);

    /// Reads a scratch key. An attempt begins with the scratch keys of the last checkpoint.
    fn scratch(&self, key: &str) -> Option<Vec<u8>>;
    /// Sets a scratch key. None removes the key.
    fn set_scratch(&self, key: &str, value: Option<&[u8]>) -> Result<()>;
    /// Saves the scratch keys for the next attempt. Output files and keys are not saved.
    fn checkpoint(&self) -> Result<()>;

    /// Opens a file in a host folder that the worker's owner has granted as `folder`.
    fn open_file(&self, folder: &str, path: &str) -> Result<Box<dyn Read + '_>>;
    /// Opens a TCP connection to an address that the worker's owner has granted under this name.
    fn connect(&self, address: &str) -> Result<(Box<dyn Read + '_>, Box<dyn Write + '_>)>;
}

/// The error type for host calls and task attempts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// A transient failure. A retry may succeed.
    Passing(String),
    /// No attempt can succeed, so the job becomes a dead letter at once.
    Permanent(String),
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Passing(text) | Self::Permanent(text)) = self;
        f.write_str(text)
    }
}

impl std::error::Error for Failure {}

/// A failure from the worker is preserved. Invalid data is permanent, and any other error is transient.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        error.downcast().unwrap_or_else(|error| match error.kind() {
            io::ErrorKind::InvalidData => Self::Permanent(error.to_string()),
            _ => Self::Passing(error.to_string()),
        })
    }
}

fn parse<T: Task>(arguments: &str) -> Result<T> {
    let refused = |reason: &dyn fmt::Display| {
        Failure::Permanent(format!("arguments: {reason}; `althing job types NAME` shows them"))
    };
    let value: Value = serde_json::from_str(arguments).map_err(|error| refused(&error))?;
    schema::check(&schema::of::<T>(), &value).map_err(|reason| refused(&reason))?;
    serde_json::from_value(value).map_err(|error| refused(&error))
}

/// Exports a [`Task`] from this crate. Use it once per crate.
#[macro_export]
macro_rules! task {
    ($task:ty) => {
        // Native builds export nothing, so reference the type to avoid a dead code warning.
        const _: fn($task, &dyn $crate::task::Job) -> $crate::task::Result<::std::string::String> =
            <$task as $crate::task::Task>::run;

        #[cfg(target_arch = "wasm32")]
        const _: () = {
            type __Exports = $crate::task::guest::Exports<$task>;
    $crate::bindings::task::export!(__Exports with_types_in $crate::bindings::task);
        };
    };
}
