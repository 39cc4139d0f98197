//! Compiles large guests in a child process, one at a time.
//!
//! Compiling takes many times the guest's size in memory. All of it is freed when the child exits, and if memory runs
//! out, the kernel kills the child rather than the node. The child is the node's own binary:
//!
//! ```text
//!   arguments   --compile-guest CACHE_DIR FLAG...
//!   stdin       the guest
//!   stdout      the compiled image
//!   stderr      lines with the number of compiled functions; other lines are the reason of a failure
//! ```

use crate::{
    Backend, EngineOptions,
    cache::Cache,
    config::{self, Guests, Layout},
    fault,
    functions::{Functions, KEPT_BYTES_MAX, Progress, Size},
};
use std::{
    env,
    fs::{self, File},
    io::{self, BufRead as _, BufReader, Write as _},
    path::{Path, PathBuf},
    process::{self, Command, Stdio},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::Duration,
};

const ARGUMENT: &str = "--compile-guest";
/// Exit code for a guest that fails to compile. Any other failure counts as a node fault.
const REFUSED: i32 = 3;
const REPORT_EVERY: Duration = Duration::from_millis(100);
/// An estimate of the compiler's peak memory, measured with the Python and JavaScript runtimes.
const MEMORY_BYTES_MIN: u64 = 24 << 20;
const MEMORY_PER_CODE_BYTE: u64 = 52;

/// Whether this binary can run as its own compiler child. A program that embeds the library may not, and then compiles
/// in-process.
static IS_OFFERED: AtomicBool = AtomicBool::new(false);
/// Serialises compilations across all engines in the process, to bound peak memory use.
static TURN: Mutex<()> = Mutex::new(());

/// Returns the command-line flags that reproduce an engine's configuration in the child.
pub(crate) fn flags(guests: Guests, options: &EngineOptions, layout: Layout) -> Vec<&'static str> {
    let replicated = (guests == Guests::Replicated).then_some("replicated");
    let portable = (options.backend == Backend::Portable).then_some("portable");
    let copied = (!options.copy_on_write).then_some("copied");
    [replicated, portable, copied, layout.full.then_some("full")].into_iter().flatten().collect()
}

/// Compiles `guest` into the file `image` in a child process. Returns `None` if no child can be started.
pub(crate) fn compile(
    cache_dir: &Path,
    flags: &[&str],
    guest: &[u8],
    image: &File,
    progress: &Progress,
) -> Option<wasmtime::Result<()>> {
    if !IS_OFFERED.load(Ordering::Relaxed) {
        return None;
    }
    let _turn = TURN.lock().unwrap_or_else(PoisonError::into_inner);
    // This path names the running program, even after an upgrade has replaced its file.
    let mut command = Command::new("/proc/self/exe");
    command.arg(ARGUMENT).arg(cache_dir).args(flags).stdout(image.try_clone().ok()?);
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().ok()?;
    progress.begin(Size::of(guest).functions);
    // Ignore write errors: an early exit is reported through the child's status.
    child.stdin.take()?.write_all(guest).ok();
    let mut reason = Vec::new();
    for line in BufReader::new(child.stderr.take()?).lines().map_while(Result::ok) {
        match line.parse() {
            Ok(done) => progress.reach(done),
            Err(_) => reason.push(line),
        }
    }
    let reason = reason.join("\n");
    Some(match child.wait() {
        Ok(status) if status.success() => Ok(()),
        Ok(status) if status.code() == Some(REFUSED) => Err(wasmtime::Error::msg(reason)),
        Ok(status) if reason.is_empty() => Err(io::Error::other(format!(
            "the compiler was ended ({status}), most likely for lack of memory; free memory or \
             add swap, and try again"
        ))
        .into()),
        Ok(_) => Err(io::Error::other(reason).into()),
        Err(error) => Err(error.into()),
    })
}

/// Callback that sets up a file-backed heap. Supplied by the binary, which owns the allocator.
type Spill = fn(&Path, u64) -> io::Result<()>;

/// The compilation request that this process received as a child.
pub struct Compilation {
    cache_dir: PathBuf,
    flags: Vec<String>,
}

impl Compilation {
    /// Returns the request if this process is a compiler child. A program that calls this first in `main` has its large
    /// guests compiled in child processes.
    pub fn of_this_process() -> Option<Self> {
        IS_OFFERED.store(true, Ordering::Relaxed);
        let mut arguments = env::args_os().skip(1);
        arguments.next().filter(|first| first == ARGUMENT)?;
        let cache_dir = arguments.next()?.into();
        Some(Self { cache_dir, flags: arguments.flat_map(|it| it.into_string()).collect() })
    }

    /// Whether the request is for the plugin engine. An image built with the flag `baseline` is compatible with that
    /// engine.
    pub fn is_plain(&self) -> bool {
        self.flags.is_empty()
    }

    /// Writes the image of `guest` to stdout, and exits. If `free_bytes` of memory is not enough, `spill` must give the
    /// process a file-backed heap of the given size in the given folder.
    pub fn run(&self, guest: &[u8], free_bytes: u64, spill: Spill) -> ! {
        // Make this process the OOM killer's first choice. If that fails, the kernel chooses by size alone.
        fs::write("/proc/self/oom_score_adj", "1000").ok();
        let Err(error) = self.write_image(guest, free_bytes, spill) else { process::exit(0) };
        eprintln!("{error:#}");
        process::exit(if fault::is_node(&error) { 1 } else { REFUSED })
    }

    fn write_image(&self, guest: &[u8], free_bytes: u64, spill: Spill) -> wasmtime::Result<()> {
        let needed_bytes = MEMORY_BYTES_MIN + Size::of(guest).code_bytes * MEMORY_PER_CODE_BYTE;
        // The node needs some memory too, and the estimate may be low.
        let roomy_bytes = needed_bytes + needed_bytes / 2;
        if free_bytes < roomy_bytes
            && let Err(error) = spill(&self.cache_dir, roomy_bytes)
            && free_bytes < needed_bytes
        {
            return Err(io::Error::other(format!(
                "needs about {} MiB of memory to compile, and {} MiB are free. {} MiB on disk would do too ({error}); \
                 free some memory or disk space, or add swap",
                needed_bytes >> 20,
                free_bytes >> 20,
                roomy_bytes >> 20
            ))
            .into());
        }
        let spare_bytes = free_bytes.saturating_sub(roomy_bytes);
        let functions = Arc::<Functions>::default();
        let progress = Arc::<Progress>::default();
        let engine = self.engine(&functions).map_err(io::Error::other)?;
        // The compiled functions are in memory twice while they are written.
        let has_room = spare_bytes > 2 * KEPT_BYTES_MAX as u64;
        let cache = has_room.then(|| Cache::open(&self.cache_dir, &engine).ok()).flatten();
        let reported = Arc::clone(&progress);
        thread::spawn(move || {
            while writeln!(io::stderr(), "{}", reported.functions().0).is_ok() {
                thread::sleep(REPORT_EVERY);
            }
            // The parent process has exited.
            process::exit(1)
        });
        let image = functions.during(guest, cache.as_ref(), &progress, || {
            match wasmparser::Parser::is_component(guest) {
                true => engine.precompile_component(guest),
                false => engine.precompile_module(guest),
            }
        })?;
        eprintln!("{}", progress.functions().0);
        let mut stdout = io::stdout();
        Ok(stdout.write_all(&image).and_then(|()| stdout.flush())?)
    }

    fn engine(&self, functions: &Arc<Functions>) -> wasmtime::Result<wasmtime::Engine> {
        let has = |flag: &str| self.flags.iter().any(|it| it == flag);
        let options = EngineOptions {
            backend: if has("portable") { Backend::Portable } else { Backend::Native },
            copy_on_write: !has("copied"),
            ..EngineOptions::default()
        };
        let layout = Layout { slots: None, full: has("full") };
        let guests = if has("replicated") { Guests::Replicated } else { Guests::Unreplicated };
        let mut config = config::config(guests, &options, layout, functions)?;
        if has("baseline") {
            // With an explicit target, the compiler does not use this CPU's optional extensions.
            config.target(&format!("{}-unknown-linux-gnu", env::consts::ARCH))?;
        }
        wasmtime::Engine::new(&config)
    }
}
