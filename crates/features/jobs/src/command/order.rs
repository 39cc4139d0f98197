//! What a worker tells its warden, and how the warden starts a command under its limits.
//!
//! A message is a number of eight bytes. If two descriptors come with it, they are a command's stdout and stderr, and the
//! number is the length of the [`Order`] that follows as JSON. Otherwise it is the lease's expiry, in nanoseconds.

use rustix::{
    fs::{Mode, OFlags},
    io::Errno,
    net::{
        RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
        SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
    },
    process::{
        Resource, Rlimit, Signal, getrlimit, set_parent_process_death_signal, setrlimit, setsid,
    },
};
use serde::{Deserialize, Serialize};
use std::{
    ffi::{CStr, CString, OsString},
    fs::File,
    io::{self, IoSlice, IoSliceMut, Read as _},
    mem::MaybeUninit,
    os::{
        fd::{AsFd, OwnedFd},
        unix::process::CommandExt as _,
    },
    process::{Child, Command, Stdio},
    time::Duration,
};
use tokio::{
    io::{AsyncWriteExt as _, Interest},
    net::UnixStream,
};

const CONTROL_BYTES: usize = rustix::cmsg_space!(ScmRights(2));

/// A command to run.
#[derive(Serialize, Deserialize)]
pub(super) struct Order {
    pub(super) program: OsString,
    pub(super) words: Vec<OsString>,
    pub(super) environment: Vec<(OsString, OsString)>,
    pub(super) dir: OsString,
    pub(super) limits: Limits,
    /// The uptime at which the lease expires.
    pub(super) safe_until: Duration,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Limits {
    pub(super) memory_bytes: Option<u64>,
    pub(super) cpu_seconds: Option<u64>,
    pub(super) file_bytes: u64,
    pub(super) cgroup_entrance: Option<CString>,
}

pub(super) enum Message {
    Run(Box<Order>, [OwnedFd; 2]),
    SafeUntil(Duration),
}

impl Message {
    /// Blocks.
    pub(super) fn receive(socket: impl AsFd) -> io::Result<Self> {
        let mut number = [0; 8];
        let mut space = [MaybeUninit::uninit(); CONTROL_BYTES];
        let mut control = RecvAncillaryBuffer::new(&mut space);
        let flags = RecvFlags::WAITALL | RecvFlags::CMSG_CLOEXEC;
        let received = recvmsg(&socket, &mut [IoSliceMut::new(&mut number)], &mut control, flags)?;
        if received.bytes < number.len() {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let number = u64::from_be_bytes(number);
        let Some(RecvAncillaryMessage::ScmRights(output)) = control.drain().next() else {
            return Ok(Self::SafeUntil(Duration::from_nanos(number)));
        };
        let output = Vec::from_iter(output).try_into().map_err(|_| io::ErrorKind::InvalidData)?;
        let mut order = vec![0; number as usize];
        File::from(socket.as_fd().try_clone_to_owned()?).read_exact(&mut order)?;
        Ok(Self::Run(serde_json::from_slice(&order)?, output))
    }
}

impl Order {
    /// Sends the order, with the command's stdout and stderr.
    pub(super) async fn send(
        &self,
        output: [OwnedFd; 2],
        socket: &mut UnixStream,
    ) -> io::Result<()> {
        let order = serde_json::to_vec(self)?;
        let length = (order.len() as u64).to_be_bytes();
        let send = || {
            let output = output.each_ref().map(AsFd::as_fd);
            let mut space = [MaybeUninit::uninit(); CONTROL_BYTES];
            let mut control = SendAncillaryBuffer::new(&mut space);
            control.push(SendAncillaryMessage::ScmRights(&output));
            Ok(sendmsg(&*socket, &[IoSlice::new(&length)], &mut control, SendFlags::NOSIGNAL)?)
        };
        socket.async_io(Interest::WRITABLE, send).await?;
        socket.write_all(&order).await
    }

    /// Starts the command. It dies with the thread that calls this.
    #[allow(unsafe_code)]
    pub(super) fn spawn(&self, stdout: OwnedFd, stderr: OwnedFd) -> io::Result<Child> {
        let mut command = Command::new(&self.program);
        command.args(&self.words).env_clear().envs(self.environment.iter().cloned());
        command.current_dir(&self.dir).stdin(Stdio::null()).stdout(stdout).stderr(stderr);
        let limits = self.limits.clone();
        // SAFETY: between fork and exec, `confine` only makes system calls. It takes no lock, and allocates nothing.
        unsafe { command.pre_exec(move || Ok(limits.confine()?)) };
        command.spawn()
    }
}

impl Limits {
    /// Applies the limits to this process.
    fn confine(&self) -> Result<(), Errno> {
        // Start a new session, so `kill 0` spares the warden and password prompts have no terminal.
        setsid()?;
        set_parent_process_death_signal(Some(Signal::KILL))?;
        if let Some(entrance) = &self.cgroup_entrance {
            write(entrance, b"0")?;
        }
        // Make the OOM killer prefer the job to the node. Containers may forbid this.
        let _ = write(c"/proc/self/oom_score_adj", b"1000");
        lower(Resource::Core, 0, 0)?;
        lower(Resource::Fsize, self.file_bytes, self.file_bytes)?;
        if let Some(seconds) = self.cpu_seconds {
            // Hit the soft limit first, since its SIGXCPU identifies the cause.
            lower(Resource::Cpu, seconds, seconds + 1)?;
        }
        if let Some(bytes) = self.memory_bytes {
            // Limit data instead of address space, since many runtimes reserve far more than they use.
            lower(Resource::Data, bytes, bytes)?;
        }
        Ok(())
    }
}

fn write(path: &CStr, text: &[u8]) -> Result<(), Errno> {
    let file = rustix::fs::open(path, OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty())?;
    rustix::io::write(file, text).map(drop)
}

fn lower(resource: Resource, soft: u64, hard: u64) -> Result<(), Errno> {
    let inherited = getrlimit(resource).maximum.unwrap_or(u64::MAX);
    let limit = Rlimit { current: Some(soft.min(inherited)), maximum: Some(hard.min(inherited)) };
    setrlimit(resource, limit)
}
