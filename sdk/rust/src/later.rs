//! Work that follows the call, and is undone with it.
//!
//! Each item has a name, and ends in [`Contract::scheduled`](crate::Contract::scheduled), which no outside caller
//! reaches. What it gets there is any value that serde can write and read, usually a variant of an enum. If it fails, it
//! is repeated after a growing pause, and other items go on.

use crate::{
    Error, Kind, Result,
    context::{self, Caller},
    host,
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};

/// The start of the methods that only the contract itself may call.
pub(crate) const PREFIX: &str = "later/";

/// Schedules `call` for the realm's time `at_us`. Replaces a waiting call of that `name`.
///
/// # Errors
/// `exhausted` if too much is waiting; `conflict` if a job has that name.
pub fn call(name: &str, at_us: u64, call: &impl Serialize) -> Result<()> {
    let (method, args) = encode(call)?;
    host::later::call(name, at_us, &method, &args)
}

/// Dispatches `job` with the grants of `program:ID`, and schedules `then` for its end.
///
/// # Errors
/// As [`call`], and `denied` without the grant `sys/jobs.request` for its type.
pub fn job(name: &str, job: &Job, then: &impl Serialize) -> Result<()> {
    let (method, args) = encode(then)?;
    host::later::job(name, &json!(job).to_string(), &method, &args)
}

/// Drops an item and cancels its job. Returns whether it was there. An attempt that has begun may still have its effects.
///
/// # Errors
/// `denied` in a query.
pub fn cancel(name: &str) -> Result<bool> {
    host::later::cancel(name)
}

/// The method names the variant, for whoever reads the log.
fn encode(call: &impl Serialize) -> Result<(String, String)> {
    let call = serde_json::to_value(call).map_err(|error| misfit(&error))?;
    let variant = call.as_str().or_else(|| Some(call.as_object()?.keys().next()?.as_str()));
    let variant =
        variant.filter(|it| it.len() <= 64 && it.bytes().all(|byte| byte.is_ascii_graphic()));
    Ok((format!("{PREFIX}{}", variant.unwrap_or_default()), json!({ "call": call }).to_string()))
}

fn misfit(error: &serde_json::Error) -> Error {
    Error::of(Kind::Internal, format!("scheduled call: {error}"))
}

/// Work for an extension or a worker.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Job {
    /// The job's type.
    #[serde(rename = "type")]
    pub job_type: String,
    /// A JSON object.
    pub arguments: Option<Value>,
    /// When it may begin. Default: at once.
    pub at_us: Option<u64>,
    /// Default: 15.
    pub attempts: Option<u32>,
    /// The longest pause after the first failed attempt. Each further one doubles it. Default: 1,000.
    pub backoff_ms: Option<u64>,
    /// The files that a task may read.
    pub inputs: Vec<String>,
    /// The folders in which a task may write.
    pub places: Vec<String>,
}

impl Job {
    /// A job with `arguments`, a JSON object.
    pub fn new(job_type: &str, arguments: Value) -> Self {
        Self { job_type: job_type.into(), arguments: Some(arguments), ..Self::default() }
    }
}

/// An item whose time has come, or whose job has ended.
#[derive(Debug, Deserialize)]
pub struct Due {
    call: Value,
    result: Option<JobResult>,
}

#[derive(Debug, Deserialize)]
struct JobResult {
    value: Value,
    error: Option<String>,
}

impl Due {
    pub(crate) fn decode(method: &str, args: &[u8]) -> Result<Self> {
        if context::caller() != Caller::Program(context::program()) {
            return Err(Error::of(
                Kind::Denied,
                format!("{method}: only the contract itself schedules this"),
            ));
        }
        serde_json::from_slice(args).map_err(|error| misfit(&error))
    }

    /// What was scheduled.
    ///
    /// # Errors
    /// If it is not a `T`.
    pub fn call<T: DeserializeOwned>(&self) -> Result<T> {
        T::deserialize(&self.call).map_err(|error| misfit(&error))
    }

    /// The job's answer, or why it is dead or was cancelled.
    pub fn result(&self) -> std::result::Result<&Value, &str> {
        match &self.result {
            Some(JobResult { value, error: None }) => Ok(value),
            Some(JobResult { error: Some(error), .. }) => Err(error),
            None => Err("the call had no job"),
        }
    }
}
