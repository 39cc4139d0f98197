//! Compiles and runs WASI commands.

use crate::{
    Foreign, Host, Kind,
    foreign::START,
    limits::{HANDLES_MAX, MEMORIES_MAX},
    stdio::{Stdin, Stdio},
};
use althing_plugins::{Clock, Engine, Memory};
use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};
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
/// Maximum file I/O threads per command.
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
    /// The command line, starting with the program name.
    pub words: Vec<String>,
    /// Environment variables. The command inherits none.
    pub env: BTreeMap<String, String>,
    /// The exit codes that mean success.
    pub success_codes: Vec<i32>,
    /// Preopened directories. No other files are accessible.
    pub folders: Vec<Folder>,
    /// Maximum total memory, including the garbage-collected heap.
    pub memory_bytes_max: usize,
    /// Fuel for the whole run.
    pub fuel_max: Option<u64>,
}

/// A host directory exposed to a command.
#[derive(Clone, Debug)]
pub struct Folder {
    /// The path inside the sandbox.
    pub name: &'static str,
    /// The path on the host.
    pub path: PathBuf,
    /// Whether the command has write access.
    pub is_writable: bool,
}

/// Why a command failed. Limit errors carry no message, since only the caller knows the settings' names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The command exited with an error, or crashed. The text has an excerpt of its stderr.
    Failed(String),
    /// The command failed after trying to exceed [`Run::memory_bytes_max`].
    Memory,
    /// The command exhausted [`Run::fuel_max`].
    Fuel,
    /// The command was stopped by the [`Host`], exceeded one of the [`limits`](crate::limits), or could not be started.
    Ended(Error),
}

struct State {
    /// The preview 1 context wraps a WASI 0.2 context, so it serves both versions.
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
    /// If the command does not exit with one of [`Run::success_codes`].
    pub fn run(&self, run: &Run, host: Arc<Mutex<dyn Host>>) -> Result<(), Failure> {
        let stdio = Stdio::new(host);
        let _ticking = self.clock.start().map_err(Failure::Ended)?;
        // A dedicated runtime ensures that no threads or timers outlive the command.
        let mut runtime = runtime::Builder::new_current_thread();
        let runtime = runtime.enable_time().max_blocking_threads(FILE_THREADS_MAX).build();
        let runtime = runtime.map_err(|error| cannot_start(&error))?;
        let mut store = self.store(run, &stdio).map_err(|error| cannot_start(&error))?;
        // Disable tokio's cooperative budget, or a host that blocks on a tokio channel could hang once it runs out.
        let ended = runtime.block_on(unconstrained(async {
            tokio::select! {
                biased;
                ended = self.image.start(&mut store) => ended,
                error = watch(&stdio) => Err(wasmtime::Error::new(error)),
            }
        }));
        // Returning from `main` is the same as `exit(0)`.
        let end = ended.err().unwrap_or_else(|| I32Exit(0).into());
        verdict(&end, run, &store.data().memory, &stdio)
    }

    fn store(&self, run: &Run, stdio: &Arc<Stdio>) -> wasmtime::Result<Store<State>> {
        let mut wasi = WasiCtx::builder();
        wasi.args(&run.words).allow_tcp(false).allow_udp(false).allow_ip_name_lookup(false);
        wasi.envs(&Vec::from_iter(&run.env));
        wasi.stdin(Stdin(Arc::clone(stdio)));
        wasi.stdout(stdio.stdout()).stderr(stdio.stderr());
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

/// Classifies how the command ended. Wasmtime reports even `exit(0)` as an error.
fn verdict(
    error: &wasmtime::Error,
    run: &Run,
    memory: &Memory,
    stdio: &Stdio,
) -> Result<(), Failure> {
    if let Some(error) = error.downcast_ref::<Error>() {
        return Err(Failure::Ended(error.clone()));
    }
    // A tool's code for "nothing found" may also be its code for a lack of memory.
    let is_success =
        |code| run.success_codes.contains(&code) && (code == 0 || !memory.was_refused());
    let how = match (error.downcast_ref::<I32Exit>(), error.downcast_ref::<Trap>()) {
        (Some(I32Exit(code)), _) if is_success(*code) => return Ok(()),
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
