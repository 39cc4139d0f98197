//! Runs one command under a warden, and describes how it exited.

use super::{
    Command, SCRATCH,
    cgroup::Cgroup,
    order::{Limits, Order},
    template::Line,
    wardens::Warden,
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
    ffi::{CString, OsString},
    fs::File,
    io,
    os::{
        fd::OwnedFd,
        unix::{ffi::OsStringExt as _, process::ExitStatusExt as _},
    },
    process::ExitStatus,
    time::Duration,
};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _},
    net::unix::pipe,
    time::{sleep, timeout},
};

/// How long to wait for the warden to kill processes and for the pipes to drain.
const END_WAIT: Duration = Duration::from_secs(3);
const REASON_CHARS_MAX: usize = 300;

/// A command that a warden has been told to run.
struct Started {
    warden: Warden,
    /// `None` if it goes into a file.
    stdout: Option<pipe::Receiver>,
    stderr: pipe::Receiver,
}

impl Command {
    /// Returns the tail of the program's stdout, once all the command's processes are gone.
    pub(super) async fn execute(&self, attempt: &Attempt, line: Line) -> Result<String> {
        let name = workspace::name_of(attempt.held);
        let cgroup =
            self.cgroups.as_ref().map(|all| all.make(&name, &self.settings)).transpose()?;
        let Started { warden, stdout, stderr } = (self.start(attempt, line, cgroup.as_ref()).await)
            .map_err(|error| Error::unavailable(format!("command: cannot start: {error}")))?;
        let ended = self.supervise(attempt, warden).shared();
        // If the warden was killed, a stray process may hold the pipes open.
        let overdue = || ended.clone().then(|_| sleep(END_WAIT));
        let (status, value, errors) = tokio::join!(
            ended.clone(),
            copy_to_log(attempt, stdout, overdue()),
            copy_to_log(attempt, Some(stderr), overdue()),
        );
        match status? {
            status if status.success() => Ok(value.trim_end_matches('\n').to_owned()),
            _ if cgroup.as_ref().is_some_and(Cgroup::ran_out_of_memory) => {
                Err(Error::exhausted("command: ran out of memory; raise its memory_bytes_max"))
            }
            status => Err(self.failure(status, &errors)),
        }
    }

    async fn start(
        &self,
        attempt: &Attempt,
        line: Line,
        cgroup: Option<&Cgroup>,
    ) -> io::Result<Started> {
        let (stdout, its_stdout) = match line.stdout {
            Some(path) => (None, File::create_new(path)?.into()),
            None => output_pipe().map(|(own, its)| (Some(own), its))?,
        };
        let (stderr, its_stderr) = output_pipe()?;
        let order = self.order(attempt, line.words, cgroup)?;
        let mut warden = self.wardens.take()?;
        order.send([its_stdout, its_stderr], &mut warden.socket).await?;
        Ok(Started { warden, stdout, stderr })
    }

    fn order(
        &self,
        attempt: &Attempt,
        words: Vec<OsString>,
        cgroup: Option<&Cgroup>,
    ) -> io::Result<Order> {
        let entrance = cgroup.map(|it| CString::new(it.entrance().into_os_string().into_vec()));
        let limits = Limits {
            memory_bytes: self.settings.memory_bytes_max,
            cpu_seconds: self.settings.cpu_seconds_max,
            // Allow one extra byte, so a truncated file exceeds the output limit and is rejected.
            file_bytes: attempt.worker.settings.output_bytes_max + 1,
            cgroup_entrance: entrance.transpose()?,
        };
        let dir = attempt.dir.join(SCRATCH).into_os_string();
        let mut environment = vec![
            ("PATH".into(), self.search_path.clone()),
            ("LANG".into(), "C.UTF-8".into()),
            ("HOME".into(), dir.clone()),
            ("TMPDIR".into(), dir.clone()),
        ];
        let configured = self.settings.environment.iter();
        environment.extend(configured.map(|(name, value)| (name.into(), value.into())));
        let program = self.program.clone().into();
        let safe_until = *attempt.safe_until.borrow();
        Ok(Order { program, words, environment, dir, limits, safe_until })
    }

    async fn supervise(&self, attempt: &Attempt, mut warden: Warden) -> Result<ExitStatus> {
        let (mut from_warden, mut to_warden) = warden.socket.split();
        let mut safe_until = attempt.safe_until.subscribe();
        let tell = async {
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
        if status.is_ok() {
            self.wardens.put_back(warden);
            return status;
        }
        // The warden now kills the processes, and exits.
        let _ = to_warden.shutdown().await;
        let _ = timeout(END_WAIT, from_warden.read_to_end(&mut Vec::new())).await;
        let _ = warden.process.kill().await;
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

/// A pipe from a command: the worker's end, and the command's.
fn output_pipe() -> io::Result<(pipe::Receiver, OwnedFd)> {
    let (sender, receiver) = pipe::pipe()?;
    Ok((receiver, sender.into_blocking_fd()?))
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
