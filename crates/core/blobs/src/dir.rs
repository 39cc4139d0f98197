//! The directory layout, and how directory entries are made durable.

use crate::{BlobError, Result, error::At};
use althing_protocol::Hash;
use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

const FORMAT: &str = "althing blobs 1";

#[derive(Debug)]
pub(crate) struct Dir {
    whole: PathBuf,
    pub(crate) partials: PathBuf,
    damaged: PathBuf,
}

impl Dir {
    /// Creates any missing directories. Rejects a store with another format version.
    pub(crate) fn open(root: &Path) -> Result<Self> {
        let dir = Self {
            whole: root.join("whole"),
            partials: root.join("partial"),
            damaged: root.join("damaged"),
        };
        for path in [&dir.whole, &dir.partials, &dir.damaged] {
            fs::create_dir_all(path).at(path)?;
        }
        let format = root.join("format");
        match fs::read_to_string(&format) {
            Ok(found) if found.trim_end() == FORMAT => {}
            Ok(found) => {
                let found = found.chars().take(64).collect();
                return Err(BlobError::Format { path: format, found, expected: FORMAT });
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let mut file = tempfile::NamedTempFile::new_in(root).at(root)?;
                io::Write::write_all(&mut file, format!("{FORMAT}\n").as_bytes()).at(&format)?;
                file.as_file().sync_all().at(&format)?;
                file.persist(&format).map_err(|e| e.error).at(&format)?;
                sync(root)?;
            }
            Err(error) => return Err(error).at(&format),
        }
        Ok(dir)
    }

    pub(crate) fn whole(&self, hash: &Hash) -> PathBuf {
        let name = hash.to_string();
        self.whole.join(&name[..2]).join(name)
    }

    pub(crate) fn partial(&self, hash: &Hash, size: u64) -> PathBuf {
        self.partials.join(format!("{hash}.{size}"))
    }

    /// Moves a blob's file to `damaged`, and returns its new path.
    pub(crate) fn set_aside(&self, hash: &Hash) -> Result<PathBuf> {
        let to = self.damaged.join(hash.to_string());
        let from = self.whole(hash);
        fs::rename(&from, &to).at(&from)?;
        sync(&self.damaged)?;
        Ok(to)
    }

    /// Durably creates a blob's parent directory.
    pub(crate) fn make_parent(&self, hash: &Hash) -> Result<PathBuf> {
        let parent = self.whole.join(&hash.to_string()[..2]);
        match fs::create_dir(&parent) {
            Ok(()) => sync(&self.whole)?,
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(error).at(&parent),
        }
        Ok(parent)
    }

    /// Lists all blobs and their sizes, sorted by hash.
    pub(crate) fn list(&self) -> Result<Vec<(Hash, u64)>> {
        let mut found = Vec::new();
        for folder in fs::read_dir(&self.whole).at(&self.whole)? {
            let folder = folder.at(&self.whole)?.path();
            for file in fs::read_dir(&folder).at(&folder)? {
                let file = file.at(&folder)?;
                let name = file.file_name();
                if let Some(hash) = name.to_str().and_then(|name| name.parse().ok()) {
                    found.push((hash, file.metadata().at(&file.path())?.len()));
                }
            }
        }
        found.sort_unstable();
        Ok(found)
    }
}

/// Syncs a directory so that its entries are durable.
pub(crate) fn sync(dir: &Path) -> Result<()> {
    File::open(dir).and_then(|dir| dir.sync_all()).at(dir)
}
