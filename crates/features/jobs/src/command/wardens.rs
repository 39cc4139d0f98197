//! The worker's side of its wardens. One that has finished a command is kept for the next, because starting it costs more
//! than a short command does.

use super::warden::WARDEN;
use parking_lot::Mutex;
use std::{
    io,
    os::{fd::OwnedFd, unix::net},
    process::Stdio,
};
use tokio::{
    net::UnixStream,
    process::{Child, Command},
};

/// Path to the running binary. Stays valid after an upgrade replaces the file.
const OWN_BINARY: &str = "/proc/self/exe";

/// The idle wardens. There are never more than commands have run at once.
#[derive(Default)]
pub(super) struct Wardens(Mutex<Vec<Warden>>);

/// A warden process. It exits when this is dropped.
pub(super) struct Warden {
    pub(super) process: Child,
    pub(super) socket: UnixStream,
}

impl Wardens {
    /// An idle warden that is still alive, or a new one.
    pub(super) fn take(&self) -> io::Result<Warden> {
        let mut idle = self.0.lock();
        idle.retain_mut(|warden| matches!(warden.process.try_wait(), Ok(None)));
        let warden = idle.pop();
        drop(idle);
        warden.map_or_else(Warden::start, Ok)
    }

    pub(super) fn put_back(&self, warden: Warden) {
        self.0.lock().push(warden);
    }
}

impl Warden {
    fn start() -> io::Result<Self> {
        let (own, other) = net::UnixStream::pair()?;
        own.set_nonblocking(true)?;
        let process = Command::new(OWN_BINARY)
            .arg(WARDEN)
            .env_clear()
            .current_dir("/")
            .stdin(OwnedFd::from(other))
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            // Ctrl-C must reach the worker only, or the attempt would count as failed.
            .process_group(0)
            .spawn()?;
        Ok(Self { process, socket: UnixStream::from_std(own)? })
    }
}
