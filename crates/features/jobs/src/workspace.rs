//! The worker's directory, with a private directory for each attempt.

use althing_protocol::{Cause, Error, Result, v1};
use std::{
    fs::{self, DirBuilder, File, Permissions, TryLockError},
    io::{self, ErrorKind},
    os::unix::fs::{DirBuilderExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};
use walkdir::WalkDir;

/// Name of an attempt's output folder.
pub(crate) const OUT: &str = "out";
/// Maximum number of files and folders scanned in [`OUT`].
pub(crate) const OUT_ENTRIES_MAX: usize = 4_096;
/// The name prefix of attempt directories and cgroups. Startup cleanup removes nothing else.
const PREFIX: &str = "althing-attempt-";

pub(crate) struct Workspace {
    pub(crate) dir: PathBuf,
    /// The directory, locked for this worker.
    handle: File,
    reserve_bytes: u64,
}

impl Workspace {
    /// Locks `dir`, and removes any directories left by a crash.
    pub(crate) fn open(dir: &Path, reserve_bytes: u64) -> Result<Self> {
        let named = |error: Error| error.at(dir.display());
        let failed = |error| named(disk_error(error));
        make_private(dir).map_err(named)?;
        let handle = File::open(dir).map_err(failed)?;
        handle.try_lock().map_err(|error| match error {
            TryLockError::Error(error) => failed(error),
            TryLockError::WouldBlock => named(Error::conflict(
                "another worker is using this directory; stop it, or choose another --name or --dir",
            )),
        })?;
        let entries = fs::read_dir(dir).into_iter().flatten().flatten();
        let own = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX));
        for left in own.map(|entry| entry.path()) {
            if let Err(error) = remove(&left) {
                tracing::warn!(?left, %error, "cannot remove the directory of an earlier job");
            }
        }
        Ok(Self { dir: dir.canonicalize().map_err(failed)?, handle, reserve_bytes })
    }

    pub(crate) fn check_room(&self) -> Result<()> {
        self.check_room_for(0)
    }

    /// Checks that `bytes` fit above the free space reserve. The node may share the disk, and needs space for its log.
    pub(crate) fn check_room_for(&self, bytes: u64) -> Result<()> {
        let disk = rustix::fs::fstatvfs(&self.handle).map_err(disk_error)?;
        let needed = bytes.saturating_add(self.reserve_bytes);
        if disk.f_bavail.saturating_mul(disk.f_frsize) > needed {
            return Ok(());
        }
        Err(Error::exhausted(format!(
            "disk of the worker: is full, with no more than {needed} bytes free at {}; free some \
             space, or lower worker.reserve_bytes",
            self.dir.display()
        ))
        .because(Cause::DiskFull))
    }
}

pub(crate) fn name_of(held: v1::JobHeld) -> String {
    format!("{PREFIX}{}-{}", held.id, held.fence)
}

pub(crate) fn make_private(dir: &Path) -> Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(disk_error)
}

/// Removes a directory tree if it exists, without following symlinks.
pub(crate) fn remove(dir: &Path) -> Result<()> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            unlock(dir).and_then(|()| fs::remove_dir_all(dir)).map_err(disk_error)
        }
        _ => Ok(()),
    }
}

/// Makes all folders under `dir` writable. Extracted archives may contain read-only ones.
fn unlock(dir: &Path) -> io::Result<()> {
    let mut open = vec![dir.to_owned()];
    while let Some(path) = open.pop() {
        if fs::symlink_metadata(&path)?.is_dir() {
            fs::set_permissions(&path, Permissions::from_mode(0o700))?;
            open.extend(fs::read_dir(&path)?.flatten().map(|entry| entry.path()));
        }
    }
    Ok(())
}

/// Returns the total size of the files under `dir`. Tolerates concurrent changes.
pub(crate) fn size_of(dir: &Path) -> u64 {
    let entries = WalkDir::new(dir).follow_root_links(false).into_iter().take(OUT_ENTRIES_MAX);
    let files = entries.filter_map(|entry| entry.ok()?.metadata().ok()).filter(|m| m.is_file());
    files.map(|file| file.len()).fold(0, u64::saturating_add)
}

/// Converts an I/O error to `exhausted`, since switching nodes cannot help but retrying the job might.
pub(crate) fn disk_error(error: impl Into<io::Error>) -> Error {
    let error = error.into();
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            Error::exhausted("disk of the worker: is full; free some space")
                .because(Cause::DiskFull)
        }
        _ => Error::exhausted(format!("directory of the worker: {error}")),
    }
}
