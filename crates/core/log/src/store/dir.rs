//! The log's directory: its owner, its format version and its lock.

use crate::fault::REMEDY;
use althing_protocol::Error;
use std::fs::{self, File, TryLockError};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::io::Write;
use std::path::{Path, PathBuf};

/// The directory format version that this binary reads and writes.
pub(crate) const VERSION: u32 = 1;

/// A directory that this process holds exclusively until the value is dropped.
#[derive(Debug)]
pub(crate) struct Dir {
    path: PathBuf,
    /// Masks the durable offset in records, so that no author can forge a record inside the bytes of an entry. The salt
    /// never leaves the node.
    pub(crate) salt: u64,
    _lock: File,
}

impl Dir {
    /// Creates the directory, or resumes an interrupted creation.
    pub(crate) fn create(path: &Path, node: u64) -> Result<Self, Error> {
        fs::create_dir_all(path).map_err(|error| io_error("create", path, &error))?;
        if !path.join("format").exists() {
            let lock = lock(path)?;
            write_format(path, node)?;
            drop(lock);
        }
        Self::open(path, node)
    }

    pub(crate) fn open(path: &Path, node: u64) -> Result<Self, Error> {
        let (owner, salt) = read_format(path)?;
        if owner != node {
            return Err(Error::invalid(format!(
                "{} belongs to node {owner}, not to node {node}; correct the path or the node's id",
                path.join("format").display()
            )));
        }
        let lock = lock(path)?;
        let wal = path.join("wal");
        fs::create_dir_all(&wal).map_err(|error| io_error("create", &wal, &error))?;
        sync(path)?;
        Ok(Self { path: path.to_owned(), salt, _lock: lock })
    }

    /// Raft id of the node that owns the directory.
    pub(crate) fn owner(path: &Path) -> Result<u64, Error> {
        Ok(read_format(path)?.0)
    }

    pub(crate) fn wal(&self) -> PathBuf {
        self.path.join("wal")
    }

    pub(crate) fn index(&self) -> PathBuf {
        self.path.join("index")
    }

    pub(crate) fn durable(&self) -> PathBuf {
        self.path.join("durable")
    }
}

pub(crate) fn io_error(what: &str, path: &Path, error: &std::io::Error) -> Error {
    Error::unavailable(format!(
        "cannot {what} {}: {error}; fix the disk or its permissions",
        path.display()
    ))
}

/// Fsyncs a directory, so that its entries are durable.
pub(crate) fn sync(path: &Path) -> Result<(), Error> {
    File::open(path).and_then(|dir| dir.sync_all()).map_err(|error| io_error("flush", path, &error))
}

fn lock(path: &Path) -> Result<File, Error> {
    let name = path.join("lock");
    let file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(&name)
        .map_err(|error| io_error("open", &name, &error))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(Error::unavailable(format!(
            "the log in {} is open in another process; stop that process first",
            path.display()
        ))),
        Err(TryLockError::Error(error)) => Err(io_error("lock", &name, &error)),
    }
}

fn write_format(path: &Path, node: u64) -> Result<(), Error> {
    let salt = RandomState::new().build_hasher().finish();
    let text = format!("althing log\nversion {VERSION}\nnode {node}\nsalt {salt:016x}\n");
    let new = path.join("format.new");
    let name = path.join("format");
    File::create(&new)
        .and_then(|mut file| file.write_all(text.as_bytes()).and_then(|()| file.sync_all()))
        .and_then(|()| fs::rename(&new, &name))
        .map_err(|error| io_error("write", &name, &error))?;
    sync(path)
}

/// Returns the owner's raft id and the salt.
fn read_format(path: &Path) -> Result<(u64, u64), Error> {
    let name = path.join("format");
    let text = fs::read_to_string(&name).map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => Error::not_found(format!(
            "there is no log in {}: the file `format` is missing; correct the path, or {REMEDY}",
            path.display()
        )),
        _ => io_error("read", &name, &error),
    })?;
    let damaged = || {
        Error::internal(format!(
            "{} is not a log's format file; restore it from a backup",
            name.display()
        ))
    };
    let mut lines = text.lines();
    let mut field = |key: &str| lines.next().and_then(|line| line.strip_prefix(key)).map(str::trim);
    if field("althing log") != Some("") {
        return Err(damaged());
    }
    let version: u32 = field("version ").and_then(|text| text.parse().ok()).ok_or_else(damaged)?;
    if version != VERSION {
        return Err(Error::unavailable(format!(
            "{} has version {version}, this program reads version {VERSION}; run the program that wrote it, or a newer one",
            name.display()
        )));
    }
    let owner: u64 = field("node ").and_then(|text| text.parse().ok()).ok_or_else(damaged)?;
    let salt = field("salt ").and_then(|text| u64::from_str_radix(text, 16).ok());
    Ok((owner, salt.ok_or_else(damaged)?))
}
