//! The two processes between a worker and a command. Both are the worker's own binary.
//!
//! The *warden* has a socket to the worker as its stdin, and reads the lease's expiry from it. If the socket closes or
//! the lease expires, the warden kills all its descendants, so a command never outlives a killed or frozen worker. The
//! warden writes the command's process id to the socket, and finally its wait status.
//!
//! The *launcher* applies the limits to itself and execs the command, so the limits do not affect the warden.

use crate::descendants;
use althing_operations::uptime;
use rustix::process::{
    Pid, Resource, Rlimit, Signal, WaitOptions, getrlimit, set_parent_process_death_signal,
    setrlimit, setsid, wait,
};
use serde::{Deserialize, Serialize};
use std::{
    env,
    ffi::OsString,
    fs,
    io::{self, Read as _},
    os::unix::process::CommandExt as _,
    path::PathBuf,
    process::{self, Command, Stdio},
    sync::mpsc::{self, RecvTimeoutError},
    thread,
    time::Duration,
};

/// Path to the running binary. Stays valid after an upgrade replaces the file.
pub(super) const OWN_BINARY: &str = "/proc/self/exe";
/// Flag that starts the warden. Followed by [`Limits`] as JSON, the program and its arguments.
pub(super) const WARDEN: &str = "--job-warden";
const LAUNCHER: &str = "--job-launcher";
/// The conventional shell exit code for a program that cannot be executed.
const CANNOT_START: i32 = 126;

#[derive(Serialize, Deserialize)]
pub(super) struct Limits {
    pub(super) memory_bytes: Option<u64>,
    pub(super) cpu_seconds: Option<u64>,
    pub(super) file_bytes: u64,
    pub(super) cgroup_entrance: Option<PathBuf>,
}

enum Event {
    SafeUntil(Duration),
    /// The wait status of the command, or none if the worker has hung up.
    End(Option<i32>),
}

/// Runs the helper and exits, if a worker spawned this process as one. Call it first in `main`.
pub fn serve_if_helper() {
    let mut arguments = env::args_os().skip(1);
    let served = match arguments.next() {
        Some(role) if role == WARDEN => ward(arguments),
        Some(role) if role == LAUNCHER => launch(arguments),
        _ => return,
    };
    if let Err(error) = &served {
        eprintln!("the worker cannot start the program: {error}");
    }
    process::exit(if served.is_ok() { 0 } else { CANNOT_START });
}

fn ward(arguments: impl Iterator<Item = OsString>) -> io::Result<()> {
    descendants::adopt()?;
    let safe_until = read_uptime()?;
    let mut launcher = Command::new(OWN_BINARY);
    let command = launcher.arg(LAUNCHER).args(arguments).stdin(Stdio::null()).spawn()?;
    // Ignore errors, since `watch` detects a disconnected worker.
    let _ = rustix::io::write(io::stdin(), &command.id().to_be_bytes());
    let status = watch(Pid::from_child(&command), safe_until);
    descendants::kill_all();
    if let Some(status) = status? {
        rustix::io::write(io::stdin(), &status.to_be_bytes())?;
    }
    Ok(())
}

/// Returns the wait status of `command`, or `None` once the command must be killed.
fn watch(command: Pid, mut safe_until: Duration) -> io::Result<Option<i32>> {
    let (of_worker, events) = mpsc::channel();
    let of_command = of_worker.clone();
    thread::Builder::new().spawn(move || {
        while let Ok(time) = read_uptime() {
            of_worker.send(Event::SafeUntil(time))?;
        }
        of_worker.send(Event::End(None))
    })?;
    thread::Builder::new().spawn(move || {
        // This reaps the orphans too.
        let mut ended = std::iter::from_fn(|| wait(WaitOptions::empty()).ok()?);
        let status = ended.find(|(pid, _)| *pid == command).map(|(_, status)| status.as_raw());
        of_command.send(Event::End(status))
    })?;
    loop {
        match events.recv_timeout(safe_until.saturating_sub(uptime::now()).min(uptime::LOOK)) {
            Ok(Event::SafeUntil(time)) => safe_until = time,
            Ok(Event::End(status)) => return Ok(status),
            Err(RecvTimeoutError::Timeout) if uptime::now() < safe_until => {}
            Err(_) => return Ok(None),
        }
    }
}

fn read_uptime() -> io::Result<Duration> {
    let mut nanoseconds = [0; 8];
    io::stdin().read_exact(&mut nanoseconds)?;
    Ok(Duration::from_nanos(u64::from_be_bytes(nanoseconds)))
}

fn launch(mut arguments: impl Iterator<Item = OsString>) -> io::Result<()> {
    let mut next = || arguments.next().ok_or(io::ErrorKind::InvalidInput);
    let limits: Limits = serde_json::from_slice(next()?.as_encoded_bytes())?;
    let mut command = Command::new(next()?);
    command.args(arguments);
    // Start a new session, so `kill 0` spares the warden and password prompts have no terminal.
    setsid()?;
    set_parent_process_death_signal(Some(Signal::KILL))?;
    if let Some(entrance) = &limits.cgroup_entrance {
        fs::write(entrance, "0")?;
    }
    // Make the OOM killer prefer the job to the node. Containers may forbid this.
    let _ = fs::write("/proc/self/oom_score_adj", "1000");
    lower(Resource::Core, 0, 0)?;
    lower(Resource::Fsize, limits.file_bytes, limits.file_bytes)?;
    if let Some(seconds) = limits.cpu_seconds {
        // Hit the soft limit first, since its SIGXCPU identifies the cause.
        lower(Resource::Cpu, seconds, seconds + 1)?;
    }
    if let Some(bytes) = limits.memory_bytes {
        // Limit data instead of address space, since many runtimes reserve far more than they use.
        lower(Resource::Data, bytes, bytes)?;
    }
    Err(command.exec())
}

fn lower(resource: Resource, soft: u64, hard: u64) -> io::Result<()> {
    let inherited = getrlimit(resource).maximum.unwrap_or(u64::MAX);
    let limit = Rlimit { current: Some(soft.min(inherited)), maximum: Some(hard.min(inherited)) };
    Ok(setrlimit(resource, limit)?)
}
