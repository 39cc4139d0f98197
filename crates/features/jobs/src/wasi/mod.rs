//! Runs a WASI command as a task. It reads inputs from a folder or stdin, and writes results to another folder or
//! stdout.
//!
//! ```text
//!   arguments   the job's arguments, and their schema
//!   line        the command line, with its placeholders expanded
//!   inputs      where the command sees each input
//!   folders     `/`, `/in` and `/out` on the host, and their limits
//!   streams     stdin, stdout, the log, and the time limit
//! ```

mod arguments;
mod folders;
mod inputs;
mod line;
mod streams;

pub use arguments::wasi_arguments;

use crate::{
    attempt::{Attempt, Product, Tail},
    blocking,
    command::{file_name, no_place},
    outputs,
    workspace::{disk_error, make_private},
};
use althing_protocol::{Error, Result, v1};
use althing_wasi::{Command, Failure, Host as _, Run};
use arguments::Arguments;
use folders::Folders;
use inputs::Inputs;
use line::Line;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{BufRead as _, BufReader},
    path::{Path, PathBuf},
    sync::Arc,
};
use streams::Streams;

/// Guest folder that holds the inputs, each under its realm path.
const IN: &str = "/in";
/// The folder whose files become the result.
const OUT: &str = "/out";
/// An empty folder for temporary files.
const TMP: &str = "/tmp";
/// The file that captures an attempt's stdout. Also the result's name, unless an input provides one.
const STDOUT: &str = "stdout";
const STDOUT_WITHHELD: &str =
    "\n[stdout is left out, because it may reveal the inputs; --log-stdout shows it]\n";

pub(crate) async fn run(command: Command, attempt: &Arc<Attempt>) -> Result<Product> {
    let Attempt { spec, dir, worker, .. } = &**attempt;
    let arguments = Arguments::parse(&spec.arguments)?;
    let inputs = Inputs::of(&spec.inputs, &arguments.with)?;
    let Line { words, stdout: stdout_name } = Line::of(&spec.job_type, &arguments, &inputs.main)?;
    if stdout_name.is_some() && spec.places.is_empty() {
        return Err(no_place());
    }
    let folders = Folders::create(dir)?;
    let stdin = download(attempt, &inputs, &folders).await?;

    let own = worker.settings.task.get(&spec.job_type).cloned().unwrap_or_default();
    let bounds = own.bounds(worker.settings.output_bytes_max);
    let run = Run {
        words,
        env: arguments.env,
        success_codes: arguments.success_codes,
        folders: folders.preopens(),
        memory_bytes_max: bounds.memory_bytes_max.try_into().unwrap_or(usize::MAX),
        fuel_max: None,
    };
    let stdout = dir.join(STDOUT);
    let file = File::create_new(&stdout).map_err(disk_error)?;
    let streams = Streams::new(attempt, stdin, file, folders.clone(), bounds.time_max);
    // A filter's stdout has the contents of its inputs, and reading a log needs no grant for those.
    let is_stdout_private =
        !spec.inputs.is_empty() && !spec.places.is_empty() && !arguments.log_stdout;
    let attempt = Arc::clone(attempt);
    blocking(move || {
        let streams = Arc::new(Mutex::new(streams));
        let ran = command.run(&run, Arc::clone(&streams) as _);
        let mut streams = streams.lock();
        let product = ran
            .and_then(|()| streams.finish().map_err(Failure::Ended))
            .map_err(|failure| explain(failure, &run, &attempt, &streams))
            .and_then(|()| {
                let value =
                    place_stdout(&stdout, stdout_name, &folders.out, &attempt.spec, &inputs)?;
                let files = outputs::collect(&folders.out, &attempt.spec)?;
                Ok(Product { value, keys: BTreeMap::new(), files })
            });
        if product.is_err() && streams.has_printed() {
            if is_stdout_private {
                streams.log(STDOUT_WITHHELD.as_bytes());
            } else if let Err(error) = streams.log_stdout() {
                tracing::warn!(%error, "cannot copy a failed command's stdout to its log");
            }
        }
        if let Some(line) = folders.discarded(&inputs) {
            streams.log(line.as_bytes());
        }
        product
    })
    .await
}

/// Downloads the inputs, and returns the local paths of those that form stdin.
async fn download(attempt: &Attempt, inputs: &Inputs, folders: &Folders) -> Result<Vec<PathBuf>> {
    for (target, path) in &inputs.files {
        let file = folders.input(target);
        make_private(file.parent().unwrap_or(&attempt.dir))?;
        attempt.download(path, &file).await?;
    }
    Ok(inputs.main.iter().map(|path| folders.input(format!("{IN}{path}").as_ref())).collect())
}

fn explain(failure: Failure, run: &Run, attempt: &Attempt, streams: &Streams) -> Error {
    let job_type = &attempt.spec.job_type;
    let error = match failure {
        Failure::Ended(error) => error,
        Failure::Memory => Error::guest_failed(format!(
            "needs more than {} bytes of memory; raise memory_bytes_max in the worker's \
             [worker.task.{job_type}]",
            run.memory_bytes_max
        )),
        Failure::Fuel => Error::internal("used up fuel that has no limit"),
        Failure::Failed(how) if streams.has_printed() => Error::guest_failed(format!(
            "{how}; `althing job logs {}` shows more, and --success-codes names the exit codes \
             that mean success",
            attempt.held.id
        )),
        Failure::Failed(how) => Error::guest_failed(format!(
            "{how}; it may read {IN} and write {OUT}, which its arguments name with {{input}} and {{out}}, \
             and has scratch space in /, but no files of this machine and no network"
        )),
    };
    error.at(format!("command {job_type}"))
}

/// Moves the file `stdout` into the result, or uses it as the job's answer. Returns the answer.
///
/// Without a `name`, stdout is the result if the command wrote no file, and otherwise just messages.
fn place_stdout(
    stdout: &Path,
    name: Option<String>,
    out: &Path,
    spec: &v1::JobSpec,
    inputs: &Inputs,
) -> Result<String> {
    let wrote_files = fs::read_dir(out).map_err(disk_error)?.next().is_some();
    let name = match (&name, &inputs.main[..]) {
        (Some(name), _) => name,
        _ if wrote_files || spec.places.is_empty() => return end_of(stdout),
        (None, [input]) => file_name(input)?,
        (None, _) => STDOUT,
    };
    if fs::symlink_metadata(out.join(name)).is_ok() {
        return Err(Error::invalid(format!(
            "stdout: the command itself wrote a file {name:?}; choose another name"
        )));
    }
    fs::rename(stdout, out.join(name)).map_err(disk_error)?;
    Ok(String::new())
}

/// Reads the tail of `file`, up to the size limit for a job's answer.
fn end_of(file: &Path) -> Result<String> {
    let mut reader = BufReader::new(File::open(file).map_err(disk_error)?);
    let mut tail = Tail::default();
    loop {
        let piece = reader.fill_buf().map_err(disk_error)?;
        let len = piece.len();
        if len == 0 {
            return Ok(tail.take());
        }
        tail.push(piece);
        reader.consume(len);
    }
}
