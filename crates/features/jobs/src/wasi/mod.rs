//! Runs a WASI command as a task. It reads inputs from a folder or stdin, and writes results to another folder or
//! stdout.
//!
//! ```text
//!   line      the job's arguments, as a command line
//!   streams   stdin, stdout, the log, and the limits of time and files
//! ```

mod line;
mod streams;

pub use line::wasi_arguments;

use crate::{
    attempt::{Attempt, Product, Tail},
    blocking,
    command::{file_name, no_place},
    outputs,
    workspace::{self, disk_error, make_private},
};
use althing_protocol::{Error, Result, v1};
use althing_wasi::{Command, Failure, Folder, Run};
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
/// The file that captures an attempt's stdout. Also the result's name, unless an input provides one.
const STDOUT: &str = "stdout";

pub(crate) async fn run(command: Command, attempt: &Arc<Attempt>) -> Result<Product> {
    let Attempt { spec, dir, worker, .. } = &**attempt;
    let Line { words, stdout: stdout_name } = Line::of(spec)?;
    if stdout_name.is_some() && spec.places.is_empty() {
        return Err(no_place());
    }
    let inside = dir.join("in");
    let out = dir.join(workspace::OUT);
    let stdout = dir.join(STDOUT);
    make_private(&inside)?;
    make_private(&out)?;
    let inputs = download(attempt, &inside).await?;

    let own = worker.settings.task.get(&spec.job_type).cloned().unwrap_or_default();
    let bounds = own.bounds(worker.settings.output_bytes_max);
    let run = Run {
        words,
        folders: vec![
            Folder { name: OUT, path: out.clone(), is_writable: true },
            Folder { name: IN, path: inside, is_writable: false },
        ],
        memory_bytes_max: bounds.memory_bytes_max.try_into().unwrap_or(usize::MAX),
        fuel_max: None,
    };
    let file = File::create_new(&stdout).map_err(disk_error)?;
    let streams = Streams::new(attempt, inputs, file, out.clone(), bounds.time_max);
    let spec = spec.clone();
    blocking(move || {
        let streams = Arc::new(Mutex::new(streams));
        let ran = command.run(&run, Arc::clone(&streams) as _);
        ran.map_err(|failure| explain(failure, &run, &spec.job_type))?;
        streams.lock().flush()?;
        let value = place_stdout(&stdout, stdout_name, &out, &spec)?;
        Ok(Product { value, keys: BTreeMap::new(), files: outputs::collect(&out, &spec)? })
    })
    .await
}

/// Downloads the inputs and returns their local paths.
async fn download(attempt: &Attempt, folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for path in &attempt.spec.inputs {
        // Any client may sign a job, so its paths are not trusted to stay in the folder.
        let is_plain = |below: &&str| below.split('/').all(|part| !matches!(part, "" | "." | ".."));
        let below = path.strip_prefix('/').filter(is_plain).ok_or_else(|| {
            Error::invalid(format!("input {path:?}: is not the path of a file; correct it"))
        })?;
        let file = folder.join(below);
        make_private(file.parent().unwrap_or(folder))?;
        attempt.download(path, &file).await?;
        files.push(file);
    }
    Ok(files)
}

fn explain(failure: Failure, run: &Run, job_type: &str) -> Error {
    let error = match failure {
        Failure::Ended(error) => error,
        Failure::Memory => Error::guest_failed(format!(
            "needs more than {} bytes of memory; raise memory_bytes_max in the worker's \
             [worker.task.{job_type}]",
            run.memory_bytes_max
        )),
        Failure::Fuel => Error::internal("used up fuel that has no limit"),
        Failure::Failed(how) => Error::guest_failed(format!(
            "{how}; it may read {IN} and write {OUT}, which its arguments name with {{input}} and {{out}}, \
             and has no other files and no network"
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
) -> Result<String> {
    let wrote_files = fs::read_dir(out).map_err(disk_error)?.next().is_some();
    let name = match (&name, &spec.inputs[..]) {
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
