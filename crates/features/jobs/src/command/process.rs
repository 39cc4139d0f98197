//! Runs one command under a warden, and describes how it exited.

use super::{
    Command, SCRATCH,
    cgroup::Cgroup,
    helpers::{Limits, OWN_BINARY, WARDEN},
    template::Line,
};
use crate::{
    attempt::{Attempt, Tail, halted},
    workspace,
};
use althing_operations::text::on_one_line;
use althing_protocol::{Error, Kind, Result};
use futures::FutureExt as _;
use rustix::process::{Pid, Signal, kill_process_group};
use std::{
    fs::File,
    io,
    os::{
        fd::OwnedFd,
        unix::{net, process::ExitStatusExt as _},
    },
    process::{ExitStatus, Stdio},
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    net::UnixStream,
    process::Child,
    time::{sleep, timeout},
};

/// How long to wait for the warden to kill processes and for the pipes to drain.
const END_WAIT: Duration = Duration::from_secs(3);
const REASON_CHARS_MAX: usize = 300;

impl Command {
    /// Returns the tail of the program's stdout, once all the command's processes are gone.
    pub(super) async fn execute(&self, attempt: &Attempt, line: Line) -> Result<String> {
        let name = workspace::name_of(attempt.held);
        let cgroup =
            self.cgroups.as_ref().map(|all| all.make(&name, &self.settings)).transpose()?;
        let (mut warden, socket) = self
            .spawn(attempt, line, cgroup.as_ref())
            .map_err(|error| Error::unavailable(format!("command: cannot start: {error}")))?;
        let stdout = warden.stdout.take();
        let stderr = warden.stderr.take();
        let ended = self.supervise(attempt, warden, socket).shared();
        // If the warden was killed, a stray process may hold the pipes open.
        let overdue = || ended.clone().then(|_| sleep(END_WAIT));
        let (status, value, errors) = tokio::join!(
            ended.clone(),
            copy_to_log(attempt, stdout, overdue()),
            copy_to_log(attempt, stderr, overdue()),
        );
        match status? {
            status if status.success() => Ok(value.trim_end_matches('\n').to_owned()),
            _ if cgroup.as_ref().is_some_and(Cgroup::ran_out_of_memory) => {
                Err(Error::exhausted("command: ran out of memory; raise its memory_bytes_max"))
            }
            status => Err(self.failure(status, &errors)),
        }
    }

    fn spawn(
        &self,
        attempt: &Attempt,
        line: Line,
        cgroup: Option<&Cgroup>,
    ) -> io::Result<(Child, UnixStream)> {
        let limits = Limits {
            memory_bytes: self.settings.memory_bytes_max,
            cpu_seconds: self.settings.cpu_seconds_max,
            // Allow one extra byte, so a truncated file exceeds the output limit and is rejected.
            file_bytes: attempt.worker.settings.output_bytes_max + 1,
            cgroup_entrance: cgroup.map(Cgroup::entrance),
        };
        let stdout = line.stdout.map(File::create_new).transpose()?;
        let scratch = attempt.dir.join(SCRATCH);
        let (own, other) = net::UnixStream::pair()?;
        own.set_nonblocking(true)?;
        let warden = tokio::process::Command::new(OWN_BINARY)
            .args([WARDEN, &serde_json::to_string(&limits)?])
            .arg(&self.program)
            .args(line.words)
            .env_clear()
            .env("PATH", &self.search_path)
            .env("LANG", "C.UTF-8")
            .envs([("HOME", &scratch), ("TMPDIR", &scratch)])
            .envs(&self.settings.environment)
            .current_dir(&scratch)
            .stdin(OwnedFd::from(other))
            .stdout(stdout.map_or_else(Stdio::piped, Stdio::from))
            .stderr(Stdio::piped())
            // Ctrl-C must reach the worker only, or the attempt would count as failed.
            .process_group(0)
            .spawn()?;
        Ok((warden, UnixStream::from_std(own)?))
    }

    async fn supervise(
        &self,
        attempt: &Attempt,
        mut warden: Child,
        socket: UnixStream,
    ) -> Result<ExitStatus> {
        let (mut from_warden, mut to_warden) = socket.into_split();
        let mut safe_until = attempt.safe_until.subscribe();
        let tell = async move {
            loop {
                let time = safe_until.borrow_and_update().as_nanos() as u64;
                // Ignore write errors. The read half reports how the warden exited.
                let _ = to_warden.write_u64(time).await;
                if safe_until.changed().await.is_err() {
                    return halted();
                }
            }
        };
        let status = tokio::select! {
            biased;
            status = status_from(&mut from_warden) => status.map_err(|_| {
                Error::guest_failed("command: ended when its supervising process died; see the job's log")
            }),
            () = attempt.halt.cancelled() => Err(halted()),
            () = sleep(self.settings.timeout()) => Err(Error::exhausted(format!(
                "command: ran longer than {} s; raise its timeout_seconds",
                self.settings.timeout().as_secs()
            ))),
            error = tell => Err(error),
        };
        // The writing half is closed now, so the warden kills the processes and exits.
        let _ = timeout(END_WAIT, from_warden.read_to_end(&mut Vec::new())).await;
        let _ = warden.kill().await;
        status
    }

    fn failure(&self, status: ExitStatus, stderr: &str) -> Error {
        let is_permanent = |code: &u8| status.code() == Some((*code).into());
        let kind = match self.settings.permanent_exit_codes.iter().any(is_permanent) {
            true => Kind::Invalid,
            false => Kind::GuestFailed,
        };
        let last_line = stderr.rsplit(['\n', '\r']).find(|line| !line.trim().is_empty());
        let last_line = last_line.map(|line| format!(": {}", on_one_line(line, REASON_CHARS_MAX)));
        let reason = match status.signal().and_then(Signal::from_named_raw) {
            Some(Signal::XCPU) => "used up its CPU time; raise its cpu_seconds_max".into(),
            Some(Signal::XFSZ) => "wrote too large a file; raise worker.output_bytes_max".into(),
            _ => format!("ended with {status}{}", last_line.unwrap_or_default()),
        };
        Error::new(kind, format!("command: {reason}"))
    }
}

/// Reads `pipe` until it closes, or until `overdue`. Returns the tail of its text.
async fn copy_to_log(
    attempt: &Attempt,
    pipe: Option<impl AsyncRead + Unpin>,
    overdue: impl Future<Output = ()>,
) -> String {
    let Some(mut pipe) = pipe else { return String::new() };
    let mut tail = Tail::default();
    let mut buffer = vec![0; 16 << 10];
    let copy = async {
        while let Ok(length @ 1..) = pipe.read(&mut buffer).await {
            tail.push(&buffer[..length]);
            attempt.news.lock().log.push(&buffer[..length]);
            // Lease renewals run in the same task, and a flood of output would starve them.
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        biased;
        () = copy => {}
        () = overdue => {}
    }
    tail.take()
}

/// The command's exit status, as reported by its warden.
async fn status_from(warden: &mut (impl AsyncRead + Unpin)) -> io::Result<ExitStatus> {
    let group = Pid::from_raw(warden.read_i32().await?);
    let status = warden.read_i32().await;
    // If the warden was killed, kill the processes that it orphaned.
    if let Some(group) = group.filter(|_| status.is_err()) {
        let _ = kill_process_group(group, Signal::KILL);
    }
    status.map(ExitStatus::from_raw)
}
