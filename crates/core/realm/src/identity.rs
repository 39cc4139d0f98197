//! The `id` file records which realm a directory belongs to, so that a foreign state file is detected before the log is
//! replayed into it.

use crate::disk::write_whole;
use althing_protocol::{Error, RealmId, Result};
use std::{
    fs,
    path::{Path, PathBuf},
};

const FIRST_LINE: &str = "althing realm 1";

fn path(dir: &Path) -> PathBuf {
    dir.join("id")
}

/// Writes the id, durably.
pub(crate) fn write(dir: &Path, id: &RealmId) -> Result<()> {
    write_whole(&path(dir), format!("{FIRST_LINE}\n{id}\n").as_bytes())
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
