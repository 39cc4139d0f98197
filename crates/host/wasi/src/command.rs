//! A compiled command, and one run of it.

use crate::{
    Foreign, Host, Kind,
    foreign::START,
    limits::{HANDLES_MAX, MEMORIES_MAX},
    stdio::{Output, Stdin, Stdio},
};
use althing_plugins::{Clock, Engine, Memory};
use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::{path::PathBuf, sync::Arc, time::Duration};
use tokio::{runtime, task::coop::unconstrained};
use wasmtime::{
    InstancePre, Linker, ResourcesRequired, Store, Trap, UpdateDeadline,
    component::{self, ResourceTableError},
};
use wasmtime_wasi::{
    FsPerms, I32Exit, WasiCtx, WasiCtxView, WasiView,
    p1::{self, WasiP1Ctx},
    p2::{self, bindings::CommandPre},
};

/// How often the host is polled while a command sleeps.
const TICK: Duration = Duration::from_millis(20);
/// Threads that work on the files of one command.
const FILE_THREADS_MAX: usize = 2;

/// A compiled command. A clone is cheap.
#[derive(Clone)]
pub struct Command {
    image: Image,
    clock: Arc<Clock>,
}

#[derive(Clone)]
enum Image {
    Module(InstancePre<State>),
    Component(CommandPre<State>),
}

/// The settings for one run of a command.
#[derive(Clone, Debug)]
pub struct Run {
    /// Its name, and then its arguments.
    pub words: Vec<String>,
    /// The only files that it sees.
    pub folders: Vec<Folder>,
    /// All its memories together.
    pub memory_bytes_max: usize,
    /// Fuel for the whole run.
    pub fuel_max: Option<u64>,
}

/// A folder of this machine that a command may use.
#[derive(Clone, Debug)]
pub struct Folder {
    /// Its path for the command.
    pub name: &'static str,
    /// Its path on this machine.
    pub path: PathBuf,
    /// Whether the command may change it.
    pub is_writable: bool,
}

/// Why a run has no result. The caller knows what the limits are called, so it writes their messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The command exited with an error, or crashed. The text has an excerpt of its stderr.
    Failed(String),
    /// It failed after a request beyond [`Run::memory_bytes_max`].
    Memory,
    /// It used up [`Run::fuel_max`].
    Fuel,
    /// The [`Host`] ended it, or it exceeded one of the [`limits`](crate::limits), or this machine could not run it.
    Ended(Error),
}

struct State {
    /// The context of preview 1 holds that of 0.2, so it serves both.
    wasi: WasiP1Ctx,
    memory: Memory,
}

impl WasiView for State {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        self.wasi.ctx()
    }
}

impl Command {
    /// Compiles `bytes`, which are of the kind `foreign`, or takes them from the cache. Blocks.
    ///
    /// # Errors
    /// `invalid`, with the kind, when the bytes are not a command that can run here.
    pub fn load(engine: &Engine, foreign: &Foreign, bytes: &[u8]) -> Result<Self> {
        let refused =
            |why: &str| Error::invalid(format!("is a {} that cannot run: {why}", foreign.kind));
        if let Some(refusal) = &foreign.refusal {
            return Err(refused(refusal));
        }
        let (image, needs) = if foreign.kind == Kind::Preview1Command {
            let module = engine.load_module(bytes)?;
            (link_module(&module), Some(module.resources_required()))
        } else {
            let component = engine.load_component(bytes)?;
            (link_component(&component), component.resources_required())
        };
        let fits = |it: ResourcesRequired| it.num_memories.max(it.num_tables) <= MEMORIES_MAX;
        if !needs.is_some_and(fits) {
            return Err(refused(&format!("it has more than {MEMORIES_MAX} memories or tables")));
        }
        let image = image.map_err(|error| refused(&format!("{error:#}")))?;
        Ok(Self { image, clock: engine.clock() })
    }

    /// Runs the command in a fresh instance. Blocks until the instance is gone.
    ///
    /// # Errors
    /// The reason, unless the command's exit code is 0.
    pub fn run(&self, run: &Run, host: Arc<Mutex<dyn Host>>) -> Result<(), Failure> {
        let stdio = Stdio::new(host);
        let _ticking = self.clock.start().map_err(Failure::Ended)?;
        // With a runtime of its own, no thread and no timer of the command outlives the run.
        let mut runtime = runtime::Builder::new_current_thread();
        let runtime = runtime.enable_time().max_blocking_threads(FILE_THREADS_MAX).build();
        let runtime = runtime.map_err(|error| cannot_start(&error))?;
        let mut store = self.store(run, &stdio).map_err(|error| cannot_start(&error))?;
        // The host may wait for a channel of tokio, which would never be ready in a task without budget.
        let ended = runtime.block_on(unconstrained(async {
            tokio::select! {
                biased;
                ended = self.image.start(&mut store) => ended,
                error = watch(&stdio) => Err(wasmtime::Error::new(error)),
            }
        }));
        ended.or_else(|error| verdict(&error, &store.data().memory, &stdio))
    }

    fn store(&self, run: &Run, stdio: &Arc<Stdio>) -> wasmtime::Result<Store<State>> {
        let mut wasi = WasiCtx::builder();
        wasi.args(&run.words).allow_tcp(false).allow_udp(false).allow_ip_name_lookup(false);
        wasi.stdin(Stdin(Arc::clone(stdio)));
        wasi.stdout(Output::Stdout(Arc::clone(stdio))).stderr(Output::Stderr(Arc::clone(stdio)));
        for Folder { name, path, is_writable } in &run.folders {
            let perms = if *is_writable { FsPerms::ReadWrite } else { FsPerms::ReadOnly };
            wasi.preopened_dir(path, name, perms)?;
        }
        let mut state = State { wasi: wasi.build_p1(), memory: Memory::new(run.memory_bytes_max) };
        state.ctx().table.set_max_capacity(HANDLES_MAX);

        let mut store = Store::new(self.image.engine(), state);
        store.limiter(|state| &mut state.memory);
        store.set_max_component_handles(althing_plugins::limits::HANDLES_MAX);
        store.set_fuel(run.fuel_max.unwrap_or(u64::MAX))?;
        store.set_epoch_deadline(1);
        let stdio = Arc::clone(stdio);
        store.epoch_deadline_callback(move |_| {
            stdio.check().map(|()| UpdateDeadline::Continue(1)).map_err(wasmtime::Error::new)
        });
        Ok(store)
    }
}

impl Image {
    fn engine(&self) -> &wasmtime::Engine {
        match self {
            Self::Module(linked) => linked.module().engine(),
            Self::Component(linked) => linked.engine(),
        }
    }

    async fn start(&self, store: &mut Store<State>) -> wasmtime::Result<()> {
        match self {
            Self::Module(linked) => {
                let instance = linked.instantiate_async(&mut *store).await?;
                instance.get_typed_func(&mut *store, START)?.call_async(store, ()).await
            }
            Self::Component(linked) => {
                let instance = linked.instantiate_async(&mut *store).await?;
                let ended = instance.wasi_cli_run().call_run(store).await?;
                ended.map_err(|()| I32Exit(1).into())
            }
        }
    }
}

fn link_module(module: &wasmtime::Module) -> wasmtime::Result<Image> {
    let mut linker = Linker::new(module.engine());
    p1::add_to_linker_async(&mut linker, |state: &mut State| &mut state.wasi)?;
    linker.instantiate_pre(module).map(Image::Module)
}

fn link_component(component: &component::Component) -> wasmtime::Result<Image> {
    let mut linker = component::Linker::new(component.engine());
    p2::add_to_linker_async(&mut linker)?;
    CommandPre::new(linker.instantiate_pre(component)?).map(Image::Component)
}

/// Returns the host's reason for stopping a sleeping command. A running command is stopped by the epoch instead.
async fn watch(stdio: &Stdio) -> Error {
    loop {
        tokio::time::sleep(TICK).await;
        if let Err(error) = stdio.check() {
            return error;
        }
    }
}

/// For the engine, even `exit(0)` is an error.
fn verdict(error: &wasmtime::Error, memory: &Memory, stdio: &Stdio) -> Result<(), Failure> {
    if let Some(error) = error.downcast_ref::<Error>() {
        return Err(Failure::Ended(error.clone()));
    }
    let how = match (error.downcast_ref::<I32Exit>(), error.downcast_ref::<Trap>()) {
        (Some(I32Exit(0)), _) => return Ok(()),
        (_, Some(Trap::OutOfFuel)) => return Err(Failure::Fuel),
        _ if memory.was_refused() => return Err(Failure::Memory),
        _ if matches!(error.downcast_ref(), Some(ResourceTableError::Full)) => {
            format!("had more than {HANDLES_MAX} files and streams open at once")
        }
        (Some(I32Exit(code)), _) => format!("exited with code {code}"),
        (None, _) => format!("crashed ({})", error.root_cause()),
    };
    Err(Failure::Failed(match stdio.stderr_excerpt() {
        words if words.is_empty() => how,
        words => format!("{how}: {words}"),
    }))
}

fn cannot_start(error: &dyn std::fmt::Display) -> Failure {
    Failure::Ended(Error::unavailable(format!("cannot start on this machine: {error}")))
}
