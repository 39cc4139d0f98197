//! Task compilation and instance lifecycle.

use crate::{
    Attempt, Bounds, Description, Done, Failure, Grants, Host,
    gate::{Gate, Request, cut, wit, work},
    limits::{DESCRIBE_MAX, GRACE_MAX, MEMORIES_MAX},
};
use althing_plugins::{Ended, Guest, Lines, Program, State};
use althing_protocol::{Error, Kind, Result, limits::ERROR_TEXT_BYTES_MAX, v1};
use althing_wasi::{Command, Foreign};
use std::{
    path::Path,
    sync::{
        Arc,
        mpsc::{self, Receiver, RecvTimeoutError},
    },
    time::{Duration, Instant},
};
use wasmtime::{Store, component::HasSelf};

/// How often the worker's thread polls the stop signal, the clock and the log.
const TICK: Duration = Duration::from_millis(20);
/// The task blocks once this many requests are waiting for the worker.
const REQUESTS_MAX: usize = 16;

/// Compiles tasks. One engine per worker is enough.
pub struct Engine(althing_plugins::Engine);

impl Engine {
    /// Creates an engine that caches compiled tasks in `cache_dir`, which must not be shared.
    pub fn new(cache_dir: &Path) -> Result<Self> {
        althing_plugins::Engine::for_large_guests(cache_dir).map(Self)
    }

    /// Like [`load`](Self::load), but also accepts WASI commands.
    ///
    /// # Errors
    /// `invalid` when the bytes are neither a task nor a command.
    pub fn load_any(&self, bytes: &[u8]) -> Result<Code> {
        match Foreign::read(bytes) {
            Some(foreign) => Command::load(&self.0, &foreign, bytes).map(Code::Command),
            None => self.load(bytes).map(Code::Task),
        }
    }

    /// Compiles a package, or takes it from the cache. Blocks.
    ///
    /// # Errors
    /// `invalid` when the bytes are not a task.
    pub fn load(&self, bytes: &[u8]) -> Result<Task> {
        let no_task = |reason: &str| {
            Error::invalid(format!(
                "package: is not a task ({reason}); `althing new task NAME` makes one"
            ))
        };
        if !bytes.starts_with(b"\0asm") {
            return Err(no_task("not WebAssembly"));
        }
        let mut linker = self.0.linker::<Gate>();
        wit::Task::add_to_linker::<_, HasSelf<_>>(&mut linker, |state| &mut state.data)
            .map_err(|error| Error::internal(format!("world of tasks: {error:#}")))?;
        let program = self.0.load(bytes, &linker).map_err(|error| match error.kind {
            Kind::Invalid => no_task(&error.message),
            _ => error,
        })?;
        let needs = program.linked().component().resources_required();
        if needs.is_none_or(|needs| needs.num_memories.max(needs.num_tables) > MEMORIES_MAX) {
            return Err(no_task(&format!("more than {MEMORIES_MAX} memories or tables")));
        }
        let exports = work::GuestIndices::new(program.linked())
            .map_err(|error| no_task(&error.to_string()))?;
        Ok(Task { program, exports })
    }
}

/// The compiled code of a job type. A clone is cheap.
#[derive(Clone)]
pub enum Code {
    /// A guest of the world `althing:task`.
    Task(Task),
    /// A plain WASI command that does not use the job API.
    Command(Command),
}

/// A compiled task. A clone is cheap.
#[derive(Clone)]
pub struct Task {
    program: Program<Gate>,
    exports: work::GuestIndices,
}

impl Task {
    /// Runs one attempt in a fresh instance. Blocks until the instance is gone.
    ///
    /// # Errors
    /// The task's own failure. Traps, timeouts and out-of-memory are transient, since another worker may have higher
    /// limits.
    pub fn run(&self, attempt: Attempt<'_>, host: &mut dyn Host) -> Result<Done, Failure> {
        let v1::JobSpec { arguments, inputs, places, .. } =
            attempt.job.spec.clone().unwrap_or_default();
        let arguments = if arguments.is_empty() { "{}".into() } else { arguments };
        let id = attempt.job.id;
        let number = attempt.job.attempt;
        let job = work::Job { id, attempt: number, arguments, inputs, places };
        let short = |text| cut(text, ERROR_TEXT_BYTES_MAX);
        let run = move |task: work::Guest, store: &mut Store<State<Gate>>| {
            Ok(match task.call_run(&mut *store, &job)? {
                Ok(value) => store.data_mut().data.finish(value).map_err(Failure::from),
                Err(work::Failure::Passing(text)) => Err(Failure::Passing(short(text))),
                Err(work::Failure::Permanent(text)) => Err(Failure::Permanent(short(text))),
            })
        };
        let done = self.call(attempt, |request| request(host), run);
        // Discard the result after cancellation, since the task may report partial work as success.
        if attempt.stop.is_told() { Err(Failure::Stopped) } else { done? }
    }

    /// Returns the task's self-description, without validating it. Blocks.
    ///
    /// # Errors
    /// `guest-failed` when the task traps or takes too long.
    pub fn describe(&self) -> Result<Description> {
        let attempt = Attempt {
            job: &v1::Job::default(),
            checkpoint: &[],
            bounds: Bounds { time_max: DESCRIBE_MAX, ..Bounds::default() },
            grants: &Grants::default(),
            stop: &Arc::default(),
        };
        self.call(attempt, drop, |task, store| task.call_describe(store))
    }

    /// Runs `export` on the thread of a fresh instance, and serves the instance's requests on this thread.
    fn call<R: Send + 'static>(
        &self,
        attempt: Attempt<'_>,
        mut serve: impl FnMut(Request),
        export: impl FnOnce(work::Guest, &mut Store<State<Gate>>) -> wasmtime::Result<R>
        + Send
        + 'static,
    ) -> Result<R> {
        let (worker, requests) = mpsc::sync_channel(REQUESTS_MAX);
        let gate = Gate::new(attempt, worker)?;
        let lines = Arc::clone(&gate.lines);
        let ended = Arc::clone(&gate.ended);
        let bounds = althing_plugins::Bounds {
            memory_bytes_max: attempt.bounds.memory_bytes_max.try_into().unwrap_or(usize::MAX),
            ..althing_plugins::Bounds::default()
        };
        let mut guest = Guest::start(bounds, "althing-task", &self.program, &lines, gate)?;
        let ((done, answer), exports) = (mpsc::channel(), self.exports.clone());
        guest.send(
            move |store, instance| export(exports.load(&mut *store, instance)?, store),
            move |result| drop(done.send(result)),
        );
        guest.close();
        let answer = if serve_host_calls(attempt, &requests, &lines, &mut serve) {
            answer.recv().unwrap_or(Err(Ended::Gone))
        } else {
            drop(guest);
            ended.tell();
            // The channel closes when the instance is gone.
            requests.iter().for_each(drop);
            Err(Ended::Late(attempt.bounds.time_max))
        };
        answer.map_err(|ended| {
            Error::guest_failed(format!(
                "task: {ended}; see the job's log, and the worker's limits for the task"
            ))
        })
    }
}

/// Handles an instance's host calls. Returns whether it exited on its own, closing `requests`.
fn serve_host_calls(
    attempt: Attempt<'_>,
    requests: &Receiver<Request>,
    lines: &Lines,
    serve: &mut impl FnMut(Request),
) -> bool {
    let begun = Instant::now();
    let mut time_max = attempt.bounds.time_max;
    while begun.elapsed() < time_max {
        let request = requests.recv_timeout(TICK);
        let text: String = lines.take().into_iter().map(|line| line.text + "\n").collect();
        if !text.is_empty() {
            serve(Box::new(move |host| host.log(&text)));
        }
        match request {
            Ok(request) => serve(request),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return true,
        }
        if attempt.stop.is_told() {
            time_max = time_max.min(begun.elapsed() + GRACE_MAX);
        }
    }
    false
}
