//! Watchdog process that runs the command for `althing lock` and kills it at a deadline.

use super::signals;
use althing_jobs::descendants;
use althing_operations::uptime;
use rustix::process::{Pid, Signal, kill_process, setpgid};
use serde::{Deserialize, Serialize};
use std::{
    env,
    ffi::OsString,
    io::{self, PipeReader, PipeWriter, Write as _},
    os::{fd::AsRawFd as _, unix::process::ExitStatusExt as _},
    process::{self, ExitStatus},
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader, Lines},
    net::unix::pipe,
    signal::unix::{self, SignalKind},
};

/// First argument that selects guard mode. It is followed by the control pipe's path and the command.
const ARGUMENT: &str = "--guard-of-lock";
/// The shell's conventional exit codes.
const CANNOT_RUN: u8 = 126;
const NOT_FOUND: u8 = 127;
const SIGNALLED: i32 = 128;
const KILLED: u8 = 137;

/// When to terminate the command.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Deadline {
    /// The uptime at which SIGTERM is sent.
    pub(super) term: Duration,
    /// Delay between SIGTERM and SIGKILL.
    pub(super) grace: Duration,
}

/// A control message from `althing lock` to the guard process.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Order {
    Until(Deadline),
    Signal(i32),
}

/// Control pipe to the guard process. Closing it terminates the command.
pub(super) struct Orders {
    reader: PipeReader,
    writer: PipeWriter,
}

impl Orders {
    pub(super) fn send(&self, order: Order) {
        // If the write fails, the guard keeps its current deadline.
        let _ = (&self.writer).write_all(format!("{}\n", serde_json::json!(order)).as_bytes());
    }
}

/// Handle to the guard process.
pub(super) struct Guard(tokio::process::Child);

impl Guard {
    pub(super) fn start(
        command: &[OsString],
        variables: [(&str, String); 3],
        deadline: Deadline,
    ) -> io::Result<(Self, Orders)> {
        let orders = io::pipe().map(|(reader, writer)| Orders { reader, writer })?;
        orders.send(Order::Until(deadline));
        // Pass the pipe by path: stdin belongs to the command, and any inherited descriptor would leak into it.
        let path = format!("/proc/{}/fd/{}", process::id(), orders.reader.as_raw_fd());
        descendants::adopt()?;
        // This path still works after an upgrade has replaced the binary.
        let mut guard = tokio::process::Command::new("/proc/self/exe");
        guard.arg0("althing").args([ARGUMENT, &path]).args(command).envs(variables);
        Ok((Self(guard.spawn()?), orders))
    }

    /// Waits for all of the command's processes to exit, and returns its exit code.
    pub(super) async fn wait(&mut self) -> io::Result<u8> {
        let status = self.0.wait().await;
        // If the guard was killed, the command has been reparented to this process.
        if !status.as_ref().is_ok_and(|status| status.code().is_some()) {
            descendants::kill_all();
        }
        status.map(exit_code)
    }
}

fn exit_code(status: ExitStatus) -> u8 {
    let code = status.code().or_else(|| Some(SIGNALLED + status.signal()?));
    code.and_then(|code| code.try_into().ok()).unwrap_or(u8::MAX)
}

/// If `althing lock` started this process as its guard, runs the command and never returns.
pub(crate) fn serve_if_guard() {
    let arguments: Vec<_> = env::args_os().collect();
    let [_, first, orders, program, arguments @ ..] = &arguments[..] else { return };
    if first != ARGUMENT {
        return;
    }
    let mut command = process::Command::new(program);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let served =
        runtime.and_then(|runtime| runtime.block_on(serve(orders, command.args(arguments))));
    descendants::kill_all();
    let code = served.unwrap_or_else(|error| {
        eprintln!("command {program:?}: cannot start: {error}");
        if error.kind() == io::ErrorKind::NotFound { NOT_FOUND } else { CANNOT_RUN }
    });
    process::exit(code.into());
}

/// Runs the command until it exits or SIGKILL is due.
async fn serve(orders: &OsString, command: &mut process::Command) -> io::Result<u8> {
    // Service managers signal every process, so catch signals to make sure that the guard outlives the command.
    drop(signals::catch()?);
    descendants::adopt()?;
    let endings = unix::signal(SignalKind::child())?;
    let mut orders = BufReader::new(pipe::OpenOptions::new().open_receiver(orders)?).lines();
    let mut deadline = match next(&mut orders).await {
        Some(Order::Until(deadline)) if uptime::now() < deadline.term => deadline,
        _ => return Err(io::Error::other("the lease has no time left")),
    };
    let mut running = Running { pid: Pid::from_child(&command.spawn()?), code: None, endings };
    // Leave the command's foreground process group, so that Ctrl-Z does not suspend the guard.
    setpgid(None, None)?;
    while running.reap() && running.code.is_none() {
        tokio::select! {
            biased;
            order = next(&mut orders) => match order {
                Some(Order::Until(moved)) => deadline = moved,
                Some(Order::Signal(number)) => running.signal(number),
                None => break,
            },
            () = uptime::sleep_until(deadline.term) => break,
            _ = running.endings.recv() => {}
        }
    }
    running.terminate(uptime::now().min(deadline.term) + deadline.grace).await;
    Ok(running.code.unwrap_or(KILLED))
}

async fn next(orders: &mut Lines<BufReader<pipe::Receiver>>) -> Option<Order> {
    serde_json::from_str(&orders.next_line().await.ok()??).ok()
}

/// The guard's handle to the command.
struct Running {
    pid: Pid,
    /// Exit code of the command's main process, once it has exited.
    code: Option<u8>,
    endings: unix::Signal,
}

impl Running {
    /// Reaps exited processes, and returns whether any remain.
    fn reap(&mut self) -> bool {
        descendants::reap(|pid, status| {
            if pid == self.pid {
                self.code.get_or_insert(exit_code(ExitStatus::from_raw(status.as_raw())));
            }
        })
    }

    fn signal(&self, number: i32) {
        if let Some(signal) = Signal::from_named_raw(number) {
            // This can fail if the command has switched to another user.
            let _ = kill_process(self.pid, signal);
        }
    }

    /// Sends SIGTERM to all descendants and waits for them until uptime reaches `latest`.
    async fn terminate(&mut self, latest: Duration) {
        if self.reap() && uptime::now() < latest {
            descendants::signal(Signal::TERM);
        }
        while self.reap() {
            tokio::select! {
                () = uptime::sleep_until(latest) => break,
                _ = self.endings.recv() => {}
            }
        }
    }
}
