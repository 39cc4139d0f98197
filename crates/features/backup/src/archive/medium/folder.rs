//! Objects as files in a folder.

use super::{Group, Medium, Object, Reserve, failed, flush_folder, read_range, user_name};
use crate::archive::{Place, Plan};
use althing_context::container::is_in_container;
use althing_operations::text::shell_word;
use althing_protocol::{Error, Result, if_exists};
use std::{
    fs::{self, DirBuilder, File, TryLockError},
    io::{self, ErrorKind, Write},
    ops::Range,
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
    sync::OnceLock,
};

pub(super) struct Folder {
    place: Place,
    path: PathBuf,
    reserve: Reserve,
    /// This writer's marker file and its lock, which the kernel releases when the process exits.
    mark: OnceLock<(PathBuf, File)>,
}

impl Folder {
    pub(super) fn open(path: &Path) -> Result<Self> {
        fs::read_dir(path).map_err(failed(path))?;
        let place = Place::Folder(path.into());
        let reserve = Reserve::default();
        Ok(Self { place, path: path.into(), reserve, mark: OnceLock::new() })
    }

    /// Creates the archive folder but not its parents, since a missing parent often means an unmounted disk.
    pub(super) fn create(path: &Path, plan: &Plan) -> Result<Self> {
        let groups = [Group::Backups, Group::Packs, Group::Running].map(|it| path.join(it.name()));
        for folder in [path.to_owned()].iter().chain(&groups) {
            match DirBuilder::new().mode(0o700).create(folder) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(()),
                Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                    return Err(not_writable(path));
                }
                made => made.and_then(|()| flush_folder(folder.parent().unwrap_or(folder))),
            }
            .map_err(failed(folder))?;
        }
        Ok(Self { reserve: Reserve::of(plan), ..Self::open(path)? })
    }

    fn file(&self, group: Group, name: &str) -> PathBuf {
        self.path.join(group.name()).join(name)
    }

    fn write(&self, mut file: &File, bytes: &[u8]) -> io::Result<()> {
        self.reserve.allow(file, bytes.len())?;
        file.write_all(bytes)?;
        file.sync_data()
    }

    /// Writes the manifest into the marker file and renames it. This commits atomically, with no extra temporary file
    /// to leak.
    fn publish(&self, path: &Path, bytes: &[u8]) -> io::Result<()> {
        let (mark, file) = self.mark.get().ok_or(ErrorKind::NotFound)?;
        flush_folder(&self.path.join(Group::Packs.name()))?;
        self.write(file, bytes)?;
        fs::rename(mark, path)?;
        flush_folder(&self.path.join(Group::Backups.name()))
    }
}

fn create(path: &Path) -> io::Result<File> {
    File::options().write(true).create_new(true).mode(0o600).open(path)
}

impl Medium for Folder {
    fn place(&self) -> &Place {
        &self.place
    }

    fn list(&self, group: Group) -> Result<Vec<Object>> {
        let folder = self.path.join(group.name());
        let failed = &failed(&folder);
        let mut objects = Vec::new();
        for entry in if_exists(fs::read_dir(&folder)).map_err(failed)?.into_iter().flatten() {
            let entry = entry.map_err(failed)?;
            let file = if_exists(fs::metadata(entry.path())).map_err(failed)?;
            let found = entry.file_name().into_string().ok().zip(file.filter(|it| it.is_file()));
            objects.extend(found.map(|(name, file)| Object { name, bytes: file.len() }));
        }
        Ok(objects)
    }

    fn get(&self, group: Group, name: &str, range: Range<u64>) -> Result<Vec<u8>> {
        let path = self.file(group, name);
        File::open(&path).and_then(|file| read_range(&file, range)).map_err(failed(&path))
    }

    fn put(&self, group: Group, name: &str, bytes: Vec<u8>) -> Result<()> {
        let path = self.file(group, name);
        let written = match group {
            Group::Backups => self.publish(&path, &bytes),
            _ => create(&path).and_then(|file| self.write(&file, &bytes)),
        };
        written.map_err(failed(&self.path))
    }

    fn remove(&self, group: Group, name: &str) -> Result<()> {
        let path = self.file(group, name);
        let was_there = if_exists(fs::remove_file(&path)).map_err(failed(&path))?.is_some();
        // Sync the deletion, so a power cut cannot resurrect a manifest whose packs are gone.
        if was_there && group == Group::Backups {
            flush_folder(&self.path.join(group.name())).map_err(failed(&path))?;
        }
        Ok(())
    }

    fn mark(&self, run: &str) -> Result<()> {
        let path = self.file(Group::Running, run);
        while self.mark.get().is_none() {
            let file = create(&path).map_err(failed(&self.path))?;
            file.lock().map_err(failed(&path))?;
            // Before it was locked, a sweep may have deleted the marker as stale.
            if path.exists() {
                self.mark.get_or_init(|| (path.clone(), file));
            }
        }
        Ok(())
    }

    fn is_running(&self, run: &str) -> Result<bool> {
        let path = self.file(Group::Running, run);
        let file = if_exists(File::open(&path)).map_err(failed(&path))?;
        match file.map_or(Ok(()), |file| file.try_lock_shared()) {
            Ok(()) => Ok(false),
            Err(TryLockError::WouldBlock) => Ok(true),
            Err(TryLockError::Error(error)) => Err(failed(&path)(error)),
        }
    }
}

fn not_writable(path: &Path) -> Error {
    let user = user_name();
    if is_in_container() {
        return Error::denied(format!(
            "backup: {}: the container runs as the user {user}, who may not write there; on the host, run \
             `sudo chown {user}` on the folder that is mounted there",
            path.display()
        ));
    }
    Error::denied(format!(
        "backup: {}: the node runs as the user {user}, who may not write there; run `sudo install -d -o {user} {}`, \
         and check that this user may enter the folders above it",
        path.display(),
        shell_word(&path.to_string_lossy())
    ))
}
