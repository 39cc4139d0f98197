//! Connects a task to its attempt: package, inputs, outputs, progress and checkpoints.

use crate::{
    attempt::{Attempt, Product},
    blocking, wasi,
    workspace::{OUT, disk_error, make_private},
};
use althing_operations::{api::JOBS_CHECKPOINT, jobs::IdInput, task::spawn, text::decode_base64};
use althing_protocol::{Error, Result, jobs, v1};
use althing_tasks::{Code, Done, Engine, Failure, Host, Stop, limits::PACKAGE_BYTES_DEFAULT};
use futures::FutureExt as _;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::json;
use std::{
    collections::{BTreeMap, VecDeque},
    fs::File,
    io::{Read, Write},
    path::PathBuf,
    sync::Arc,
};
use tokio::{
    runtime::Handle,
    sync::{self, OnceCell},
};

/// Maximum number of compiled packages cached in memory.
const LOADED_MAX: usize = 8;

#[derive(Default)]
pub(crate) struct Tasks {
    /// Created lazily, since a worker may never run a task.
    engine: OnceCell<Arc<sync::Mutex<Engine>>>,
    /// Cache of compiled packages, most recently used first.
    loaded: Mutex<VecDeque<(Package, Arc<OnceCell<Code>>)>>,
}

#[derive(Deserialize)]
struct Stat {
    capsule: Capsule,
}

#[derive(Deserialize)]
struct Capsule {
    size: u64,
}

/// The path of a package, and its revision.
type Package = (String, u64);

impl Tasks {
    pub(crate) async fn run(&self, attempt: &Arc<Attempt>) -> Result<Product, Failure> {
        // Enforce the local configuration, even if the realm holds a different offer under this worker's name.
        if !attempt.worker.settings.tasks {
            let refusal = "worker: does not run tasks; give each worker its own name";
            return Err(Failure::Passing(refusal.into()));
        }
        let path = jobs::package_path(&attempt.spec.job_type);
        let place = self.cache_slot((path.clone(), attempt.job.package_revision));
        let loading = place.get_or_try_init(|| self.load(attempt, &path)).boxed();
        let task = match attempt.unless_halted(loading).await?.clone() {
            Code::Task(task) => task,
            Code::Command(command) => return Ok(wasi::run(command, attempt).boxed().await?),
        };
        let checkpoint = checkpoint(attempt).await?;
        let stop = Arc::new(Stop::default());
        let halt = attempt.halt.clone();
        let told = Arc::clone(&stop);
        // `halt` is always cancelled when the attempt finishes, so this task does not leak.
        spawn(halt.cancelled_owned().map(move |()| told.tell()));
        let attempt = Arc::clone(attempt);
        let run = move || {
            let job = &attempt.job;
            let settings = &attempt.worker.settings;
            let own = settings.task.get(&attempt.spec.job_type).cloned().unwrap_or_default();
            let bounds = own.bounds(settings.output_bytes_max);
            let grants = &own.grants();
            let mut host = Bridge { attempt: &attempt, files: BTreeMap::new() };
            let checkpoint = &checkpoint;
            let stop = &stop;
            let given = althing_tasks::Attempt { job, checkpoint, bounds, grants, stop };
            let done = task.run(given, &mut host);
            Ok(done.map(|Done { value, keys }| Product { value, keys, files: host.files }))
        };
        blocking(run).await?
    }

    /// Returns the cache slot for `package`, so that attempts share one download and compilation.
    fn cache_slot(&self, package: Package) -> Arc<OnceCell<Code>> {
        let mut loaded = self.loaded.lock();
        let known = loaded.iter().position(|(known, _)| *known == package);
        let place = known.and_then(|at| loaded.remove(at)).map_or_else(Arc::default, |one| one.1);
        loaded.push_front((package, Arc::clone(&place)));
        loaded.truncate(LOADED_MAX);
        place
    }

    async fn load(&self, attempt: &Attempt, path: &str) -> Result<Code> {
        let stat: Stat =
            attempt.query("query:capsule.stat.v1".into(), &json!({ "path": path })).await?;
        let job_type = &attempt.spec.job_type;
        let own = attempt.worker.settings.task.get(job_type);
        let bytes_max = own.and_then(|own| own.package_bytes_max).unwrap_or(PACKAGE_BYTES_DEFAULT);
        if stat.capsule.size > bytes_max {
            return Err(too_large(job_type, stat.capsule.size, bytes_max));
        }
        let cache = attempt.worker.workspace.dir.join("compiled-tasks");
        let start = || blocking(move || Engine::new(&cache).map(|engine| Arc::new(engine.into())));
        let engine = Arc::clone(self.engine.get_or_try_init(start).await?);
        make_private(&attempt.dir)?;
        let file = attempt.dir.join("package");
        attempt.download(path, &file).await?;
        // Cancelling an attempt does not stop its compilation, so run one at a time to keep them from piling up.
        let engine = engine.lock_owned().await;
        let load = move || {
            // Bound the read, because a transform's output may be larger than the stored capsule.
            let most = bytes_max + 1;
            let mut bytes = Vec::new();
            let read = File::open(file).and_then(|file| file.take(most).read_to_end(&mut bytes));
            read.map_err(disk_error).and_then(|_| engine.load_any(&bytes))
        };
        blocking(load).await.map_err(|error| error.at(format!("package {path}")))
    }
}

fn too_large(job_type: &str, bytes: u64, bytes_max: u64) -> Error {
    let fault = format!("package {job_type}: has {bytes} bytes, and the limit is {bytes_max}");
    if job_type.starts_with('/') {
        return Error::invalid(format!("{fault}; only an installed task can be larger"));
    }
    // The job is retried, because another worker may have a higher limit.
    Error::exhausted(format!(
        "{fault}; raise package_bytes_max in the worker's [worker.task.{job_type}]"
    ))
}

async fn checkpoint(attempt: &Attempt) -> Result<Vec<u8>> {
    if !attempt.job.has_checkpoint {
        return Ok(Vec::new());
    }
    let saved = attempt.query(JOBS_CHECKPOINT, &IdInput { id: attempt.held.id }).await?;
    decode_base64("checkpoint", &saved.checkpoint_base64.unwrap_or_default())
}

/// Serves a task from a blocking thread. Files on disk are numbered, so a task cannot choose their names.
struct Bridge<'a> {
    attempt: &'a Attempt,
    files: BTreeMap<String, File>,
}

impl Bridge<'_> {
    fn path(&self, folder: &str, number: usize) -> Result<PathBuf> {
        let folder = self.attempt.dir.join(folder);
        make_private(&folder)?;
        Ok(folder.join(number.to_string()))
    }
}

impl Host for Bridge<'_> {
    fn open(&mut self, input: usize) -> Result<Box<dyn Read + Send>> {
        let missing = || Error::invalid(format!("input {input}: the job has no such input"));
        let path = self.attempt.spec.inputs.get(input).ok_or_else(missing)?;
        let file = self.path("in", input)?;
        if !file.exists() {
            // Download to a temporary file, so that a retry after a failure never sees partial data.
            let part = file.with_extension("part");
            Handle::current().block_on(self.attempt.download(path, &part))?;
            std::fs::rename(part, &file).map_err(disk_error)?;
        }
        Ok(Box::new(File::open(file).map_err(disk_error)?))
    }

    fn create(&mut self, path: &str) -> Result<Box<dyn Write + Send>> {
        let file = File::create_new(self.path(OUT, self.files.len())?).map_err(disk_error)?;
        self.files.insert(path.to_owned(), file.try_clone().map_err(disk_error)?);
        Ok(Box::new(file))
    }

    fn progress(&mut self, advance: v1::JobAdvance) {
        self.attempt.news.lock().advance = Some(advance);
    }

    fn log(&mut self, text: &str) {
        self.attempt.news.lock().log.push(text.as_bytes());
    }

    fn checkpoint(&mut self, bytes: Vec<u8>) -> Result<()> {
        self.attempt.news.lock().checkpoint = Some(bytes);
        Ok(())
    }
}
