//! Replaces the realm of a data directory with plain renames, which every file system has.
//!
//! The new realm first gets the name `realm.after-WHY-N`. That rename commits the swap: whoever locks the directory
//! next does the two that remain, if a kill came between them.

use super::{failed, realm, sync};
use althing_protocol::{Error, Result, if_exists};
use std::{
    fs,
    path::{Path, PathBuf},
};

const NEW: &str = "realm.after-";
/// The start of the name of a realm that was replaced.
pub(crate) const OLD: &str = "realm.before-";

/// Makes `building` the realm of `dir`, which the caller has locked. Returns where the old realm is now.
pub(crate) fn swap(dir: &Path, building: &Path, why: &str) -> Result<PathBuf> {
    rehearse(dir, why)?;
    let suffix = free_suffix(dir, why)?;
    rename(dir, building, &dir.join(format!("{NEW}{suffix}")))?;
    finish(dir)?;
    Ok(dir.join(format!("{OLD}{suffix}")))
}

/// Tries what a swap needs, without touching a realm.
pub(crate) fn rehearse(dir: &Path, why: &str) -> Result<()> {
    free_suffix(dir, why)?;
    let realm = realm(dir);
    if !realm.is_symlink() && althing_capsules::is_top_of_disk(&realm) {
        return Err(Error::conflict(format!(
            "{}: is a mount point, so it cannot be moved aside; mount the disk at the data directory instead",
            realm.display()
        )));
    }
    let trial = tempfile::tempdir_in(dir).map_err(failed("write", dir))?;
    let folder = trial.path().join("realm");
    fs::create_dir(&folder).map_err(failed("create", &folder))?;
    rename(trial.path(), &folder, &folder.with_extension("moved"))
}

/// Completes a swap that was committed. Does nothing if there is none.
pub(super) fn finish(dir: &Path) -> Result<()> {
    let Some(suffix) = committed(dir)? else { return Ok(()) };
    let realm = realm(dir);
    if realm.exists() {
        rename(dir, &realm, &dir.join(format!("{OLD}{suffix}")))?;
    }
    rename(dir, &dir.join(format!("{NEW}{suffix}")), &realm)
}

/// Returns the `WHY-N` of a swap that is committed but not complete.
pub(crate) fn committed(dir: &Path) -> Result<Option<String>> {
    let entries = if_exists(fs::read_dir(dir)).map_err(failed("read", dir))?;
    let mut names = entries.into_iter().flatten().flatten().map(|entry| entry.file_name());
    Ok(names.find_map(|name| Some(name.to_str()?.strip_prefix(NEW)?.to_owned())))
}

fn rename(dir: &Path, from: &Path, to: &Path) -> Result<()> {
    fs::rename(from, to).map_err(failed("rename", from))?;
    sync(dir)
}

fn free_suffix(dir: &Path, why: &str) -> Result<String> {
    let mut suffixes = (1..1_000).map(|n| format!("{why}-{n}"));
    suffixes.find(|suffix| !dir.join(format!("{OLD}{suffix}")).exists()).ok_or_else(|| {
        Error::exhausted(format!(
            "{}: holds too many old {OLD}* folders; remove those you do not need",
            dir.display()
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::data_dir::Lock;

    #[test]
    fn the_next_lock_completes_a_swap_that_was_killed_at_any_step() {
        let after_each_step = [
            [("realm", "old"), ("realm.after-restore-1", "new")],
            [("realm.before-restore-1", "old"), ("realm.after-restore-1", "new")],
            [("realm.before-restore-1", "old"), ("realm", "new")],
        ];
        for folders in after_each_step {
            let dir = tempfile::tempdir().unwrap();
            for (folder, id) in folders {
                fs::create_dir(dir.path().join(folder)).unwrap();
                fs::write(dir.path().join(folder).join("id"), id).unwrap();
            }
            drop(Lock::take(dir.path()).unwrap());
            let id = |folder| fs::read_to_string(dir.path().join(folder).join("id")).unwrap();
            assert_eq!([id("realm"), id("realm.before-restore-1")], ["new", "old"]);
            assert_eq!(committed(dir.path()), Ok(None));
        }
    }
}
