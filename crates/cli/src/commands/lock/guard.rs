//! The process between `althing lock` and its command. It ends the command at a deadline.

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

/// The first argument of a guard. The path of its orders and the command follow.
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
    /// SIGKILL comes this much later.
    pub(super) grace: Duration,
}

/// A line from `althing lock` to the guard.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Order {
    Until(Deadline),
    Signal(i32),
}

/// The pipe to a guard. If the pipe closes, the guard ends the command.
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

/// The handle that `althing lock` has to a guard.
pub(super) struct Guard(tokio::process::Child);

impl Guard {
    pub(super) fn start(
        command: &[OsString],
        variables: [(&str, String); 3],
        deadline: Deadline,
    ) -> io::Result<(Self, Orders)> {
        let orders = io::pipe().map(|(reader, writer)| Orders { reader, writer })?;
        orders.send(Order::Until(deadline));
        // Stdin belongs to the command, and the command would inherit any other descriptor of the guard.
        let path = format!("/proc/{}/fd/{}", process::id(), orders.reader.as_raw_fd());
        descendants::adopt()?;
        // This path still works after an upgrade has replaced the binary.
        let mut guard = tokio::process::Command::new("/proc/self/exe");
        guard.arg0("althing").args([ARGUMENT, &path]).args(command).envs(variables);
        Ok((Self(guard.spawn()?), orders))
    }

    /// The exit code of the command, once all its processes have ended.
    pub(super) async fn wait(&mut self) -> io::Result<u8> {
        let status = self.0.wait().await;
        // If the guard was killed, this process has adopted the command.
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

/// Returns when the command has ended, or when it is time for SIGKILL.
async fn serve(orders: &OsString, command: &mut process::Command) -> io::Result<u8> {
    // A service manager signals every process. The guard must outlive the command.
    drop(signals::catch()?);
    descendants::adopt()?;
    let endings = unix::signal(SignalKind::child())?;
    let mut orders = BufReader::new(pipe::OpenOptions::new().open_receiver(orders)?).lines();
    let mut deadline = match next(&mut orders).await {
        Some(Order::Until(deadline)) if uptime::now() < deadline.term => deadline,
        _ => return Err(io::Error::other("the lease has no time left")),
    };
    let mut running = Running { pid: Pid::from_child(&command.spawn()?), code: None, endings };
    // The command stays in the group that has the terminal. Ctrl-Z must not stop the guard.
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
    /// The exit code of its first process.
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
            // The command may have become a process of another user.
            let _ = kill_process(self.pid, signal);
        }
    }

    /// Asks all processes to end, and gives them time until the uptime `latest`.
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
