//! Writes to the local disk that survive a power cut. All functions block.

use althing_protocol::{Error, Result};
use std::{
    fs::{self, File},
    io::{self, Write},
    path::Path,
};
use tempfile::NamedTempFile;

/// Converts an I/O error at `path`.
pub fn failed(path: &Path) -> impl Fn(io::Error) -> Error + Copy {
    move |error| Error::unavailable(format!("{}: {error}; check this disk", path.display()))
}

/// Durably creates `folder` and its ancestors.
pub fn make_folder(folder: &Path) -> io::Result<()> {
    let Some(parent) = folder.parent().filter(|_| !folder.exists()) else { return Ok(()) };
    make_folder(parent)?;
    fs::create_dir_all(folder)?;
    File::open(parent)?.sync_all()
}

/// Writes a small file atomically.
pub fn write_whole(path: &Path, bytes: &[u8]) -> Result<()> {
    let folder = path.parent().unwrap_or(path);
    let write = || {
        make_folder(folder)?;
        let mut file = NamedTempFile::new_in(folder)?;
        file.write_all(bytes)?;
        file.as_file().sync_data()?;
        file.persist(path)?;
        File::open(folder)?.sync_all()
    };
    write().map_err(failed(path))
}
