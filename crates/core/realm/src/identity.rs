//! The file `id` names the realm of a directory. It exposes a state file of another realm before the log is replayed
//! into that state.

use althing_protocol::{Error, RealmId, Result};
use std::{
    fs::{self, File},
    io::Write,
    path::{Path, PathBuf},
};

const FIRST_LINE: &str = "althing realm 1";

fn path(dir: &Path) -> PathBuf {
    dir.join("id")
}

/// Writes the id, durably.
pub(crate) fn write(dir: &Path, id: &RealmId) -> Result<()> {
    let at = |e: std::io::Error| Error::unavailable(format!("{}: {e}", path(dir).display()));
    let mut file = tempfile::NamedTempFile::new_in(dir).map_err(at)?;
    write!(file, "{FIRST_LINE}\n{id}\n").map_err(at)?;
    file.as_file().sync_all().map_err(at)?;
    file.persist(path(dir)).map_err(|e| at(e.error))?;
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(at)
}

/// Reads the id of the directory's realm.
pub(crate) fn read(dir: &Path) -> Result<RealmId> {
    let file = path(dir);
    let text = fs::read_to_string(&file).map_err(|e| {
        Error::unavailable(format!("{}: {e}; restore the directory", file.display()))
    })?;
    let mut lines = text.lines();
    let version = lines.next().unwrap_or_default();
    if version != FIRST_LINE {
        return Err(Error::unavailable(format!(
            "{}: says {version:?}, but this binary expects {FIRST_LINE:?}; use the binary that wrote it",
            file.display()
        )));
    }
    let found = lines.next().unwrap_or_default();
    found
        .parse()
        .map_err(|e: Error| Error::unavailable(format!("{}: {}", file.display(), e.message)))
}

pub(crate) fn check(dir: &Path, id: &RealmId) -> Result<()> {
    match read(dir)? {
        found if found == *id => Ok(()),
        found => Err(Error::unavailable(format!(
            "{}: the directory holds realm {found}, but this state belongs to realm {id}; use a state from the \
             right realm",
            dir.display()
        ))),
    }
}
