//! Folders and network addresses that a worker's owner exposes to a task, which refers to them only by alias.

use crate::{Stop, limits::CONNECT_MAX};
use althing_protocol::{Error, Result};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, ErrorKind, Read, Write},
    net::{Shutdown, TcpStream, ToSocketAddrs as _},
    path::{Component, Path, PathBuf},
    sync::Arc,
    time::Duration,
};

/// How often a blocked socket operation checks whether the task must stop.
const TICK: Duration = Duration::from_millis(100);

/// Local resources that a task may access. Empty by default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Grants {
    /// The task may read the regular files below these folders.
    pub folders: BTreeMap<String, PathBuf>,
    /// The task may open TCP connections to these, each written as `HOST:PORT`.
    pub addresses: BTreeMap<String, String>,
}

impl Grants {
    /// Checks only the syntax: a disk or server may become available after the worker starts.
    ///
    /// # Errors
    /// `invalid`, naming the grant.
    pub fn check(&self) -> Result<()> {
        if let Some((name, _)) = self.folders.iter().find(|(_, path)| !path.is_absolute()) {
            return Err(Error::invalid(format!(
                "folders.{name}: is relative; write a path like /srv/models"
            )));
        }
        for (name, address) in &self.addresses {
            let (host, port) = address.rsplit_once(':').unwrap_or_default();
            if host.is_empty() || host.contains('/') || port.parse::<u16>().is_err() {
                return Err(Error::invalid(format!(
                    "addresses.{name}: is {address:?}; write HOST:PORT"
                )));
            }
        }
        Ok(())
    }

    pub(crate) fn open(&self, folder: &str, path: &str) -> Result<File> {
        let root = granted(&self.folders, "folders", folder)?;
        let open = || {
            let stays_below = Path::new(path)
                .components()
                .all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
            let root = root.canonicalize()?;
            // Reject symlinks that escape the folder, and pipes or devices, which could block forever.
            match stays_below.then(|| root.join(path).canonicalize()) {
                Some(Ok(file)) if file.starts_with(&root) && file.is_file() => File::open(file),
                // Use one error for all cases, so that the task cannot probe for files outside the folder.
                _ => Err(io::Error::other("the folder has no such regular file")),
            }
        };
        open().map_err(|error| {
            Error::unavailable(format!("file {path:?} of folder {folder}: {error}"))
        })
    }

    /// Returns the read half and the write half.
    pub(crate) fn connect(&self, name: &str, ended: &Arc<Stop>) -> Result<[Half; 2]> {
        let failed = |error: io::Error| Error::unavailable(format!("address {name}: {error}"));
        let socket = Arc::new(dial(granted(&self.addresses, "addresses", name)?).map_err(failed)?);
        let half = |side| Half { socket: Arc::clone(&socket), side, ended: Arc::clone(ended) };
        Ok([Shutdown::Read, Shutdown::Write].map(half))
    }
}

fn granted<'a, T>(all: &'a BTreeMap<String, T>, key: &str, name: &str) -> Result<&'a T> {
    all.get(name).ok_or_else(|| {
        Error::denied(format!("{name:?}: is not granted to this task; add it to the task's `{key}` in the worker's configuration"))
    })
}

fn dial(address: &str) -> io::Result<TcpStream> {
    let mut socket = Err(ErrorKind::AddrNotAvailable.into());
    for address in address.to_socket_addrs()? {
        socket = socket.or_else(|_: io::Error| TcpStream::connect_timeout(&address, CONNECT_MAX));
    }
    let socket = socket?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(TICK))?;
    socket.set_write_timeout(Some(TICK))?;
    Ok(socket)
}

/// One direction of a connection.
pub(crate) struct Half {
    socket: Arc<TcpStream>,
    side: Shutdown,
    ended: Arc<Stop>,
}

impl Half {
    fn until_ended(
        &self,
        mut step: impl FnMut(&TcpStream) -> io::Result<usize>,
    ) -> io::Result<usize> {
        while !self.ended.is_told() {
            match step(&self.socket) {
                Err(error)
                    if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
                done => return done,
            }
        }
        Err(ErrorKind::ConnectionAborted.into())
    }
}

impl Read for Half {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        self.until_ended(|mut socket| socket.read(bytes))
    }
}

impl Write for Half {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.until_ended(|mut socket| socket.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for Half {
    fn drop(&mut self) {
        // The peer may be gone already.
        let _ = self.socket.shutdown(self.side);
    }
}
