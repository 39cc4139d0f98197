//! Schedules and cancels a contract's calls and jobs. After an error, the caller must undo the writes.

use super::{agenda, author_for};
use crate::{
    Fault, Subject,
    family::{Editor, check_name, rows},
    jobs,
};
use althing_protocol::{Error, Result, json, limits, v1};
use althing_sandbox::LaterCall;
use althing_state::Range;
use serde::Deserialize;
use serde_json::Value;
use v1::{JobState, job_moment::Moment};

/// An item that is due sooner follows its cause without a pause.
const PAUSE_US_MIN: u64 = 1_000_000;
/// With the back-off, a job is tried for some hours.
const ATTEMPTS_DEFAULT: u32 = 15;
const BACKOFF_MS_DEFAULT: u64 = 1_000;
/// The items that one removal of a program drops. Each may emit the event of a cancelled job.
const DROPPED_MAX: usize = 64;
/// The field of the args that gets a job's result.
const RESULT: &str = "result";

/// A job, as `wit/contract/later.wit` describes it.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Job {
    r#type: String,
    arguments: Option<Value>,
    at_us: Option<u64>,
    attempts: Option<u32>,
    backoff_ms: Option<u64>,
    #[serde(default)]
    inputs: Vec<String>,
    #[serde(default)]
    places: Vec<String>,
}

impl Job {
    fn parse(text: &str) -> Result<Self> {
        // The library's message may change with its version, so it stays out of the outcome.
        serde_json::from_value(json::parse("job", text.as_bytes())?).map_err(|_| {
            Error::invalid(
                "job: is malformed; it has a type, and may have arguments, at_us, attempts, backoff_ms, \
                 inputs and places",
            )
        })
    }

    fn into_request(self) -> Result<v1::JobRequest> {
        // Whoever brings a package writes through the worker, which only the grants of a key can allow.
        if self.r#type.starts_with('/') {
            return Err(Error::invalid(
                "job: its type is a path; install the task, and give its name",
            ));
        }
        let arguments = self.arguments.map(|it| json::canonical_value("arguments of the job", &it));
        let spec = v1::JobSpec {
            job_type: self.r#type,
            arguments: String::from_utf8_lossy(&arguments.transpose()?.unwrap_or_default()).into(),
            inputs: self.inputs,
            places: self.places,
            attempts: self.attempts.unwrap_or(ATTEMPTS_DEFAULT),
            backoff_us: self.backoff_ms.unwrap_or(BACKOFF_MS_DEFAULT).saturating_mul(1_000),
            ..v1::JobSpec::default()
        };
        let start = self.at_us.map(|at_us| v1::JobMoment { moment: Some(Moment::AtUs(at_us)) });
        Ok(v1::JobRequest { spec: Some(spec), start, ..v1::JobRequest::default() })
    }
}

/// Schedules for one running contract.
pub(crate) struct Scheduler<'a> {
    pub(crate) editor: Editor<'a>,
    pub(crate) program: &'a str,
    /// The hops of an item that follows the running call without a pause.
    pub(crate) hops: u32,
}

impl Scheduler<'_> {
    pub(crate) fn call(&mut self, call: LaterCall, at_us: u64) -> Result<(), Fault> {
        let item = self.item(call, at_us)?;
        self.free(&item.name)?;
        // An old time must not put the item before those that have been waiting.
        self.add(&v1::Later { at_us: at_us.max(self.editor.now_us), ..item })
    }

    pub(crate) fn job(&mut self, job: &str, then: LaterCall) -> Result<(), Fault> {
        let job = Job::parse(job)?;
        if json::read("args", then.args.as_bytes())?.get(RESULT).is_some() {
            let text = format!("args: have a field {RESULT}, which the job's end sets; rename it");
            return Err(Error::invalid(text).into());
        }
        let item = self.item(then, job.at_us.unwrap_or_default())?;
        self.free(&item.name)?;
        let request = job.into_request()?;
        let (grants, now_us) = (self.editor.grants()?, self.editor.now_us);
        for need in request.spec.iter().flat_map(v1::JobSpec::needs) {
            grants.allow(Subject::Program(self.program), &need, now_us)?;
        }
        let blank = v1::Job {
            author: author_for(self.program).0.to_vec(),
            program: self.program.to_owned(),
            later: item.name.clone(),
            ..v1::Job::default()
        };
        let job = jobs::request_for_program(&mut self.editor, blank, request)?;
        self.add(&v1::Later { job, ..item })
    }

    pub(crate) fn cancel(&mut self, name: &str) -> Result<bool, Fault> {
        let Some(item) = agenda::find(&self.editor, self.program, name)? else { return Ok(false) };
        drop_item(&mut self.editor, self.program, &item).map(|()| true)
    }

    fn item(&self, call: LaterCall, at_us: u64) -> Result<v1::Later> {
        let LaterCall { name, method, args } = call;
        check_name("name of the later work", &name)?;
        v1::Instruction::new(self.program, method.as_str(), Vec::new()).check()?;
        if !json::read("args", args.as_bytes())?.is_object() {
            return Err(Error::invalid("args: are no JSON object; give the arguments by name"));
        }
        // Such a time lies in 1970, so the item would run at once.
        let now_ms = self.editor.now_us / 1_000;
        if (now_ms / 2..now_ms * 2).contains(&at_us) {
            return Err(Error::invalid(format!(
                "later work {name}: its time {at_us} looks like milliseconds; give microseconds"
            )));
        }
        let has_pause = at_us >= self.editor.now_us.saturating_add(PAUSE_US_MIN);
        let hops = if has_pause { 0 } else { self.hops };
        if hops > limits::LATER_HOPS_MAX {
            return Err(Error::exhausted(format!(
                "later work {name}: follows {} items that each scheduled the next at once; end the loop, \
                 or leave a second between them",
                limits::LATER_HOPS_MAX
            )));
        }
        Ok(v1::Later { name, method, args, hops, ..v1::Later::default() })
    }

    /// Drops the call `name`, if there is one. Replacing a job would lose its result, and might do its work twice.
    fn free(&mut self, name: &str) -> Result<(), Fault> {
        match agenda::find(&self.editor, self.program, name)? {
            None => Ok(()),
            Some(item) if item.job == 0 => agenda::remove(&mut self.editor, self.program, &item),
            Some(item) => Err(Error::conflict(format!(
                "later work {name}: waits for the result of job {}; cancel it first, or use another name",
                item.job
            ))
            .into()),
        }
    }

    fn add(&mut self, item: &v1::Later) -> Result<(), Fault> {
        let sums = agenda::add(&mut self.editor, self.program, item)?;
        if sums.items <= limits::LATER_ITEMS_MAX && sums.bytes <= limits::LATER_BYTES_MAX {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "later work {}: the contract may have {} items and {} bytes waiting; cancel some, or schedule less",
            item.name,
            limits::LATER_ITEMS_MAX,
            limits::LATER_BYTES_MAX
        ))
        .into())
    }
}

fn drop_item(editor: &mut Editor<'_>, program: &str, item: &v1::Later) -> Result<(), Fault> {
    agenda::remove(editor, program, item)?;
    if item.at_us == 0 { jobs::cancel_for_program(editor, item.job) } else { Ok(()) }
}

/// Drops some items of a program that is being removed. Returns whether there are more.
pub(crate) fn drop_some(editor: &mut Editor<'_>, program: &str) -> Result<bool, Fault> {
    let prefix = agenda::item_key(program, "");
    let items = rows::list(editor.scope, agenda::ITEM, Range::of_prefix(&prefix), DROPPED_MAX + 1)?;
    for (_, item) in items.iter().take(DROPPED_MAX) {
        drop_item(editor, program, item)?;
    }
    Ok(items.len() > DROPPED_MAX)
}

/// Makes the call due that waits for `job`, unless the program has cancelled it.
pub(crate) fn job_ended(editor: &mut Editor<'_>, job: &v1::Job) -> Result<(), Fault> {
    let item = agenda::find(editor, &job.program, &job.later)?;
    let Some(item) = item.filter(|item| item.job == job.id && item.at_us == 0) else {
        return Ok(());
    };
    agenda::remove(editor, &job.program, &item)?;
    let args = with_field(&item.args, RESULT, &result_of(job));
    agenda::add(editor, &job.program, &v1::Later { args, at_us: editor.now_us, ..item }).map(drop)
}

fn result_of(job: &v1::Job) -> String {
    let quoted = |text: &str| Value::from(text).to_string();
    let null = || "null".to_owned();
    let (value, error) = match job.state() {
        JobState::Done if job.value.is_empty() => (null(), null()),
        JobState::Done if json::read("value", job.value.as_bytes()).is_ok() => {
            (job.value.clone(), null())
        }
        JobState::Done => (quoted(&job.value), null()),
        JobState::Cancelled => (null(), quoted("the job was cancelled")),
        _ if job.error.is_empty() => (null(), quoted("the job has failed")),
        _ => (null(), quoted(&job.error)),
    };
    format!(r#"{{"value":{value},"error":{error}}}"#)
}

/// Adds a field to the text of a JSON object, and leaves its numbers as the contract wrote them.
fn with_field(object: &str, name: &str, value: &str) -> String {
    let open = object.trim_end().strip_suffix('}').unwrap_or("{").trim_end();
    let comma = if open.ends_with('{') { "" } else { "," };
    format!(r#"{open}{comma}"{name}":{value}}}"#)
}
