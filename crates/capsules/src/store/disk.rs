//! Chunks as files: `chunks/AB/NAME`. All functions block.

use super::Chunk;
use crate::chunk::STORED_BYTES_MAX;
use althing_protocol::{Error, Hash, Result};
use rustix::fs::{Advice, fadvise};
use std::{
    collections::BTreeSet,
    fs::{self, File},
    io::{self, ErrorKind, Read, Write},
    path::{Path, PathBuf},
};
use tempfile::NamedTempFile;

#[derive(Clone)]
pub(crate) struct Disk {
    pub(super) dir: PathBuf,
    pub(super) free_bytes_min: u64,
}

impl Disk {
    fn folder(&self, first: u8) -> PathBuf {
        self.dir.join(format!("chunks/{first:02x}"))
    }

    fn file(&self, name: &Hash) -> PathBuf {
        self.folder(name.0[0]).join(name.to_string())
    }

    /// Holds files that are not whole yet, and the cache. A start empties it.
    fn scratch(&self) -> PathBuf {
        self.dir.join("scratch")
    }

    pub(super) fn clear_scratch(&self) -> Result<()> {
        found(fs::remove_dir_all(self.scratch())).map(drop).map_err(|error| self.failed(&error))
    }

    /// A file that goes when it is dropped.
    pub(crate) fn temporary(&self) -> io::Result<NamedTempFile> {
        make_folder(&self.scratch())?;
        NamedTempFile::new_in(self.scratch())
    }

    pub(crate) fn failed(&self, error: &io::Error) -> Error {
        Error::unavailable(format!("{}: {error}; check this disk", self.dir.display()))
    }

    pub(crate) fn free_bytes(&self) -> Option<u64> {
        let disk = self.dir.ancestors().find_map(|dir| rustix::fs::statvfs(dir).ok())?;
        Some(disk.f_bavail.saturating_mul(disk.f_frsize))
    }

    /// The log may lie on the same disk, and a leader whose disk runs low gives up. So chunks stop earlier.
    pub(crate) fn check_room(&self, bytes: u64) -> Result<()> {
        match self.free_bytes() {
            Some(free) if free.saturating_sub(bytes) < self.free_bytes_min => {
                Err(Error::exhausted(format!(
                    "disk under {}: is too full for capsules, which leave {} bytes free; remove capsules and run \
                 `althing capsule gc`, or lower capsules.reserve_bytes",
                    self.dir.display(),
                    self.free_bytes_min
                )))
            }
            _ => Ok(()),
        }
    }

    pub(super) fn put(&self, chunks: &[Chunk]) -> Result<()> {
        self.check_room(chunks.iter().map(|chunk| chunk.bytes.len() as u64).sum())?;
        self.write(chunks).map_err(|error| self.failed(&error))
    }

    /// Each step is done for all chunks before the next step, so the file system can join their flushes.
    fn write(&self, chunks: &[Chunk]) -> io::Result<()> {
        let write = |chunk: &Chunk| {
            let mut file = self.temporary()?;
            file.write_all(&chunk.bytes)?;
            // With this hint, Linux begins to write now, and not only at the flush.
            let _ = fadvise(&file, 0, None, Advice::DontNeed);
            Ok(file)
        };
        let files = chunks.iter().map(write).collect::<io::Result<Vec<_>>>()?;
        files.iter().try_for_each(|file| file.as_file().sync_data())?;
        let folders: BTreeSet<_> =
            chunks.iter().map(|chunk| self.folder(chunk.name.0[0])).collect();
        folders.iter().try_for_each(|folder| make_folder(folder))?;
        for (file, chunk) in files.into_iter().zip(chunks) {
            file.persist(self.file(&chunk.name))?;
        }
        folders.iter().try_for_each(|folder| File::open(folder)?.sync_all())
    }

    pub(super) fn get(&self, name: &Hash) -> Result<Option<Vec<u8>>> {
        let read = File::open(self.file(name)).and_then(|file| {
            let length = file.metadata()?.len().min(STORED_BYTES_MAX as u64);
            let mut bytes = Vec::with_capacity(length as usize);
            file.take(length).read_to_end(&mut bytes).map(|_| bytes)
        });
        found(read).map_err(|error| self.failed(&error))
    }

    pub(super) fn has(&self, name: &Hash) -> bool {
        self.file(name).exists()
    }

    pub(super) fn remove(&self, name: &Hash) -> Result<()> {
        found(fs::remove_file(self.file(name))).map(drop).map_err(|error| self.failed(&error))
    }

    pub(super) fn list(&self) -> io::Result<Vec<(Hash, u64)>> {
        let mut all = Vec::new();
        for first in 0..=u8::MAX {
            for entry in found(fs::read_dir(self.folder(first)))?.into_iter().flatten() {
                let entry = entry?;
                if let Ok(name) = entry.file_name().to_string_lossy().parse() {
                    all.extend(found(entry.metadata())?.map(|file| (name, file.len())));
                }
            }
        }
        Ok(all)
    }
}

/// None for a file or folder that is not there.
pub(crate) fn found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

/// Makes a folder and the folders above it, so that they survive a power cut.
fn make_folder(folder: &Path) -> io::Result<()> {
    let Some(parent) = folder.parent().filter(|_| !folder.exists()) else { return Ok(()) };
    make_folder(parent)?;
    fs::create_dir_all(folder)?;
    File::open(parent)?.sync_all()
}

/// Writes a small file, whole or not at all.
pub(crate) fn write_whole(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    make_folder(folder)?;
    let mut file = NamedTempFile::new_in(folder)?;
    file.write_all(bytes)?;
    file.as_file().sync_data()?;
    file.persist(path)?;
    File::open(folder)?.sync_all()
}
