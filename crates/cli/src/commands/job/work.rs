//! Job definition flags shared by `submit`, `map` and `schedule set`.

use super::{
    catalogue, duration_us,
    wasi::{WasiFlags, is_fixed_input},
};
use crate::{prelude::*, values::Source};
use althing_capsules::FilePath;
use althing_operations::jobs::JobWork;
use althing_protocol::{json, limits::JOB_SPEC_BYTES_MAX};
use serde_json::Map;

/// Size limit for the arguments input, allowing for indentation and two bytes per character.
const ARGUMENTS_BYTES_MAX: usize = 8 * JOB_SPEC_BYTES_MAX;

#[derive(Debug, clap::Args)]
pub(super) struct Work {
    /// A name that `althing job types` lists, or the path of a task package in the realm
    #[arg(value_name = "TYPE", required = true)]
    job_type: Option<String>,
    /// A JSON object: text, @FILE, or @- for stdin
    arguments: Option<Source>,
    /// A label that the worker must have: gpu=yes, 'memory>=8GiB', member=desktop; may be repeated
    #[arg(long, value_name = "CONDITION")]
    require: Vec<String>,
    /// Give up after this many failed attempts [default: 3]
    #[arg(long, value_name = "NUMBER")]
    attempts: Option<u32>,
    /// Higher numbers run first [default: 0]
    #[arg(long, value_name = "NUMBER", allow_negative_numbers = true)]
    priority: Option<i32>,
    /// Maximum delay before the first retry; doubles after each failure [default: 10s]
    #[arg(long, value_name = "DURATION", value_parser = duration_us)]
    backoff: Option<u64>,
    /// Give up if the job is not done this long after its earliest start
    #[arg(long, value_name = "DURATION", value_parser = duration_us)]
    deadline: Option<u64>,
    /// Do not compare type and arguments with `althing job types`
    #[arg(long)]
    unchecked: bool,
    #[command(flatten)]
    pub wasi: WasiFlags,
    /// The command line of a WASI command. It may have {input}, {inputs}, {name}, {stem} and {out}
    #[arg(last = true, value_name = "WORDS")]
    words: Vec<String>,
}

#[derive(Debug, clap::Args)]
pub(super) struct Files {
    /// A file that the job reads; may be repeated
    #[arg(long, value_name = "PATH")]
    pub input: Vec<String>,
    /// A folder that the job may write to; may be repeated. Files go to the first one
    #[arg(long, value_name = "PATH")]
    pub to: Vec<String>,
}

impl Work {
    /// Builds the job definition from the flags, without contacting a node.
    pub(super) fn read(&self, files: &Files) -> Result<JobWork> {
        let mut arguments = self.arguments.as_ref().map(object).transpose()?.unwrap_or_default();
        if !self.words.is_empty() && arguments.insert("args".into(), json!(self.words)).is_some() {
            return Err(Error::invalid(
                "args: are given in the JSON and after `--`; keep one of them",
            ));
        }
        for (name, value) in self.wasi.arguments() {
            if arguments.insert(name.clone(), value).is_some() {
                return Err(Error::invalid(format!(
                    "{name}: is given in the JSON and as a flag; keep one of them"
                )));
            }
        }
        Ok(JobWork {
            job_type: self.job_type.clone().unwrap_or_default(),
            arguments,
            inputs: files
                .input
                .iter()
                .map(|input| FilePath::parse(input).map(String::from))
                .collect::<Result<_>>()?,
            places: files.to.iter().map(|to| place(to)).collect::<Result<_>>()?,
            requires: self.require.clone(),
            attempts: self.attempts,
            priority: self.priority,
            backoff_us: self.backoff,
            deadline_in_us: self.deadline,
            ..JobWork::default()
        })
    }

    /// Adds to `work` the type, arguments and files of `former` that no flag has named. Several flags share the latter
    /// fields, so one of them alone would replace the others.
    pub(super) fn complete(&self, work: &mut JobWork, former: &JobWork) {
        let (fixed, own): (Vec<_>, Vec<_>) =
            former.inputs.iter().cloned().partition(|input| is_fixed_input(former, input));
        if self.job_type.is_none() {
            work.job_type.clone_from(&former.job_type);
        }
        if work.inputs.is_empty() {
            work.inputs = own;
        }
        if work.places.is_empty() {
            work.places.clone_from(&former.places);
        }
        if self.arguments.is_some() {
            return;
        }
        for (name, value) in &former.arguments {
            work.arguments.entry(name).or_insert_with(|| value.clone());
        }
        if !self.wasi.has_fixed_inputs() {
            work.inputs.extend(fixed);
        }
    }

    /// Validates `work` against the catalogue, and defaults its output folder to the job type's.
    pub(super) async fn check(&self, remote: &Remote, work: &mut JobWork) -> Result<()> {
        // Permission to read the catalogue is not required for submitting jobs.
        let answer = none_if(&[Kind::Denied], catalogue::ask(remote).await)?;
        let types = answer.map(|answer| answer.output.types).unwrap_or_default();
        if !self.unchecked {
            let mut named = types.iter().filter(|one| one.name == work.job_type);
            named.try_for_each(|one| self.wasi.check(one))?;
            catalogue::check(&types, work)?;
        }
        let named: Vec<_> = types.into_iter().filter(|one| one.name == work.job_type).collect();
        let usual = named.iter().find_map(|one| one.place.clone());
        if let Some(place) = usual.filter(|_| work.places.is_empty()) {
            remote.out.note(&format!("results go to {place}; --to names another folder"));
            work.places.push(place);
        }
        if named.iter().all(|one| catalogue::usage(one).is_none() && !work.inputs.is_empty()) {
            note_no_place(remote.out, work);
        }
        Ok(())
    }
}

/// Warns if `--to` is missing. Call for types that may write files: unknown types and tasks with inputs.
pub(super) fn note_no_place(out: Output, work: &JobWork) {
    if work.places.is_empty() {
        out.note(&format!("if {} writes files, the job needs --to", work.job_type));
    }
}

fn object(source: &Source) -> Result<Map<String, Value>> {
    let text = source.read_text(ARGUMENTS_BYTES_MAX)?;
    let arguments = serde_json::from_str(&text).map_err(|e| {
        Error::invalid(format!(
            "arguments: are not a JSON object ({e}); write them like '{{\"size\": 256}}', and name \
             files with --input. The command line of a WASI command goes after `--`"
        ))
    })?;
    // Also parse strictly, because serde silently drops duplicate fields.
    json::parse("arguments", text.as_bytes())?;
    Ok(arguments)
}

/// Parses an output folder. Rejects an empty string, so that an unset shell variable cannot make the whole tree
/// writable.
fn place(text: &str) -> Result<String> {
    if text == "/" {
        Ok(text.into())
    } else {
        FilePath::parse(text.trim_end_matches('/')).map(String::from)
    }
}
