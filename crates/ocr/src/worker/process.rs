//! The node's side: starts a worker, sends requests, and says why a worker ended.

use super::{
    ARGUMENT,
    wire::{Failure, GREETING, Request},
};
use crate::limits::{OUTPUT_BYTES_MAX, WORKER_BYTES_MAX};
use althing_protocol::{Error, Result};
use bytes::Bytes;
use rustix::process::Signal;
use std::{
    env,
    io::{self, ErrorKind},
    os::unix::process::ExitStatusExt,
    path::PathBuf,
    process::{ExitStatus, Stdio},
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    process::{Child, ChildStdin, ChildStdout, Command},
};

/// The exit code of a Rust program after a panic.
const PANICKED: i32 = 101;

/// A child process. Dropping this value kills the process.
pub(super) struct Worker {
    child: Child,
    input: ChildStdin,
    output: ChildStdout,
}

impl Worker {
    pub(super) async fn start() -> Result<Self> {
        Self::spawn().await.map_err(|error| {
            Error::unavailable(format!(
                "the worker of OCR does not start ({error}); check that the node may start processes"
            ))
        })
    }

    async fn spawn() -> io::Result<Self> {
        let mut child = Command::new(executable()?)
            .arg0("althing")
            .arg(ARGUMENT)
            // The node's environment may hold secrets.
            .env_clear()
            .envs([("RTEN_NUM_THREADS", "1"), ("RAYON_NUM_THREADS", "1")])
            // The allocator would reserve 1 GiB at a time, and reserved memory counts as used.
            .env("MIMALLOC_ARENA_RESERVE", "256MiB")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // The message of a panic may quote the file.
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()?;
        let pipes = child.stdin.take().zip(child.stdout.take());
        let (input, mut output) = pipes.ok_or(ErrorKind::BrokenPipe)?;
        if output.read_u32().await?.to_be_bytes() != GREETING {
            return Err(io::Error::other("the executable is not althing"));
        }
        Ok(Self { child, input, output })
    }

    pub(super) fn is_alive(&mut self) -> bool {
        matches!(self.child.try_wait(), Ok(None))
    }

    /// The result of `request`. If the future is dropped early, the worker must be dropped too.
    pub(super) async fn ask(&mut self, request: Request, files: &[Bytes]) -> Result<Bytes> {
        let broken = match self.exchange(request, files).await {
            Ok((None, result)) => return Ok(result),
            Ok((Some((kind, message)), _)) => return Err(Error::new(kind, message)),
            Err(error) => error.kind(),
        };
        // A process that has ended already keeps its status.
        let _ = self.child.start_kill();
        let status = self.child.wait().await.unwrap_or_default();
        tracing::warn!(%status, ?request, "the worker of OCR ended");
        Err(match broken {
            ErrorKind::FileTooLarge => Error::invalid("has too much text; split the file"),
            _ => cause(status),
        })
    }

    async fn exchange(
        &mut self,
        request: Request,
        files: &[Bytes],
    ) -> io::Result<(Option<Failure>, Bytes)> {
        let head = Bytes::from(serde_json::to_vec(&request)?);
        for frame in [&head].into_iter().chain(files) {
            self.input.write_u32(frame.len() as u32).await?;
            self.input.write_all(frame).await?;
        }
        let failure = serde_json::from_slice(&self.read_frame().await?)?;
        Ok((failure, self.read_frame().await?))
    }

    async fn read_frame(&mut self) -> io::Result<Bytes> {
        let length = self.output.read_u32().await? as usize;
        if length > OUTPUT_BYTES_MAX {
            return Err(ErrorKind::FileTooLarge.into());
        }
        let mut frame = vec![0; length];
        self.output.read_exact(&mut frame).await?;
        Ok(frame.into())
    }
}

fn executable() -> io::Result<PathBuf> {
    // This link leads to the running version, even after an upgrade has replaced the file.
    if cfg!(target_os = "linux") { Ok("/proc/self/exe".into()) } else { env::current_exe() }
}

/// Callers give up on a file after `invalid`. So a kill from outside must have another kind.
fn cause(status: ExitStatus) -> Error {
    let reason = match (status.signal().and_then(Signal::from_named_raw), status.code()) {
        (Some(Signal::XCPU), _) => "takes more processor time than a page may take".to_owned(),
        (Some(Signal::ABORT | Signal::SEGV), _) => {
            format!("needs more than {} GiB of memory, or nests too deep", WORKER_BYTES_MAX >> 30)
        }
        (_, Some(PANICKED)) => "makes the decoder fail".to_owned(),
        _ => {
            return Error::unavailable(format!(
                "the worker of OCR ended ({status}); check the machine's free memory, and try again"
            ));
        }
    };
    Error::invalid(format!("{reason}; save the page as a JPEG or PNG of ordinary size"))
}
