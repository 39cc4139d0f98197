//! Named objects in a file, a folder or a bucket.

mod bucket;
mod file;
mod folder;

use super::{Place, Plan, Retry};
use althing_protocol::{Error, Result};
use rustix::fs::{StatVfs, fstatvfs, statvfs};
use std::{
    fs::{self, File},
    io,
    ops::Range,
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    sync::Arc,
};

/// The three folders of an archive.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Group {
    Backups,
    Packs,
    /// Markers for backups in progress.
    Running,
}

impl Group {
    fn name(self) -> &'static str {
        match self {
            Self::Backups => "backups",
            Self::Packs => "packs",
            Self::Running => "running",
        }
    }
}

pub(super) struct Object {
    pub(super) name: String,
    pub(super) bytes: u64,
}

pub(super) trait Medium: Send + Sync {
    fn place(&self) -> &Place;

    /// Lists the objects in any order. May include unrelated files.
    fn list(&self, group: Group) -> Result<Vec<Object>>;

    /// Returns fewer bytes if the object ends within `range`.
    fn get(&self, group: Group, name: &str, range: Range<u64>) -> Result<Vec<u8>>;

    /// Stores an object. Writes to [`Group::Backups`] are atomic, and happen only after all earlier objects are
    /// durable.
    fn put(&self, group: Group, name: &str, bytes: Vec<u8>) -> Result<()>;

    /// Removes an object. Succeeds if it does not exist.
    fn remove(&self, group: Group, name: &str) -> Result<()>;

    /// Creates or renews a backup's in-progress marker.
    fn mark(&self, run: &str) -> Result<()>;

    /// Whether the backup that owns a marker may still be running.
    fn is_running(&self, run: &str) -> Result<bool>;
}

/// Opens the storage at `place`, for writing if `plan` is given.
pub(super) fn open(place: &Place, retry: &Retry, plan: Option<&Plan>) -> Result<Arc<dyn Medium>> {
    Ok(match (place, plan) {
        (Place::File(path), None) => Arc::new(file::OneFile::open(path)?),
        (Place::File(path), Some(plan)) => Arc::new(file::OneFile::create(path, plan)?),
        (Place::Folder(path), None) => Arc::new(folder::Folder::open(path)?),
        (Place::Folder(path), Some(plan)) => Arc::new(folder::Folder::create(path, plan)?),
        (Place::Bucket { path, s3 }, _) => Arc::new(bucket::Bucket::open(path, s3, retry)?),
    })
}

/// Free space that a backup must leave for the node.
#[derive(Default)]
struct Reserve {
    bytes: u64,
    /// The node's data directory.
    data: PathBuf,
}

impl Reserve {
    fn of(plan: &Plan) -> Self {
        Self { bytes: plan.reserve_bytes, data: plan.scratch.clone() }
    }

    /// Refuses a write if both the target and the node are short of space. Device numbers cannot tell whether they
    /// share it: each Btrfs subvolume and each ZFS dataset has its own.
    fn allow(&self, file: &File, bytes: usize) -> io::Result<()> {
        let needed = self.bytes.saturating_add(bytes as u64);
        let has_room = |disk: StatVfs| disk.f_bavail.saturating_mul(disk.f_frsize) >= needed;
        if self.bytes == 0 || has_room(fstatvfs(file)?) || has_room(statvfs(&self.data)?) {
            return Ok(());
        }
        let reason = format!("the node needs the last {} MiB of this disk", self.bytes >> 20);
        Err(io::Error::new(io::ErrorKind::StorageFull, reason))
    }
}

fn read_range(file: &File, range: Range<u64>) -> io::Result<Vec<u8>> {
    let end = range.end.min(file.metadata()?.len());
    let mut bytes =
        vec![0; usize::try_from(end.saturating_sub(range.start)).map_err(io::Error::other)?];
    file.read_exact_at(&mut bytes, range.start).map(|()| bytes)
}

/// Syncs a directory, tolerating network file systems that do not support it.
fn flush_folder(path: &Path) -> io::Result<()> {
    match File::open(path)?.sync_all() {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(()),
        done => done,
    }
}

/// Returns the name of this process's user, or its number if it has none.
fn user_name() -> String {
    let id = rustix::process::geteuid().as_raw().to_string();
    let users = fs::read_to_string("/etc/passwd").unwrap_or_default();
    let line = users.lines().find(|line| line.split(':').nth(2) == Some(id.as_str()));
    line.and_then(|line| line.split(':').next()).map_or(id, str::to_owned)
}

pub(super) fn failed(path: &Path) -> impl Fn(io::Error) -> Error + '_ {
    use io::ErrorKind::{
        FileTooLarge, NotADirectory, NotFound, PermissionDenied, QuotaExceeded, ReadOnlyFilesystem,
        StorageFull,
    };
    move |error| {
        let said = |remedy: &str| format!("backup: {}: {error}; {remedy}", path.display());
        match error.kind() {
            StorageFull | QuotaExceeded => Error::exhausted(said(
                "the disk is full, so free some space or choose another place",
            )),
            FileTooLarge => Error::exhausted(said("back up to a folder, which uses smaller files")),
            NotFound => Error::not_found(said("check the path, and whether its disk is mounted")),
            NotADirectory => Error::not_found(said(
                "a part of the path is a file, so choose another name for the folder",
            )),
            PermissionDenied => Error::denied(said(&format!(
                "give the user {} access, or, to read a backup that another user's node wrote, use sudo",
                user_name()
            ))),
            ReadOnlyFilesystem => {
                Error::denied(said("mount the disk for writing, or choose another place"))
            }
            _ => Error::unavailable(said("check the disk")),
        }
    }
}
