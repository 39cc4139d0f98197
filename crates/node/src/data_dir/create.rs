//! Creates a data directory, so that a crash leaves it either complete or vacant. All functions block.
//!
//! The directory cannot be renamed into place, because it may be a mount point or a link, or have a read-only parent.
//! Its contents are built in a staging folder inside it, listed in a journal, and moved up. Moving `realm` comes last,
//! and commits. Until then the directory counts as vacant, and the next attempt removes what the journal lists.

use super::{failed, make_private, mounts, realm, scratch, sync, unless_missing, write_private};
use althing_client::{shell_word, start_command};
use althing_protocol::{Error, Result};
use std::{
    ffi::OsString,
    fs::{self, File, Permissions, TryLockError},
    io,
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown},
    path::{Path, PathBuf},
};

const STAGING: &str = ".althing-unfinished";
/// Entries that file systems and NAS software put into an empty folder.
const SYSTEM_ENTRIES: [&str; 8] = [
    "lost+found",
    "@eaDir",
    "#recycle",
    "#snapshot",
    "@Recycle",
    "@Recently-Snapshot",
    ".zfs",
    ".DS_Store",
];

/// A folder's owner and mode before an attempt, or `None` if it did not exist.
pub(crate) struct Before(Option<fs::Metadata>);

impl Before {
    pub(crate) fn of(dir: &Path) -> Self {
        Self(fs::metadata(dir).ok())
    }

    /// Gives the folder back after a failed attempt, unless keys may have been left in it.
    pub(crate) fn restore(self, dir: &Path) {
        if !entries(dir).is_ok_and(|names| names.is_empty()) {
            return;
        }
        let restored = match self.0 {
            Some(old) => fs::set_permissions(dir, old.permissions())
                .and_then(|()| chown(dir, Some(old.uid()), None)),
            None => fs::remove_dir(dir),
        };
        if let Err(error) = restored {
            tracing::warn!(%error, "cannot restore the folder of the data directory");
        }
    }
}

/// Returns whether `dir` is missing, or holds neither a node nor somebody's files.
///
/// # Errors
/// `unavailable` if `dir` cannot be read.
pub fn is_vacant(dir: &Path) -> Result<bool> {
    if dir.is_file() {
        return Ok(false);
    }
    let uncommitted = uncommitted(dir)?;
    Ok(entries(dir)?.iter().all(|name| uncommitted.contains(name)))
}

/// Lets `build` fill an empty folder, which must get a `realm`, and moves the result into `dir`. Blocks.
///
/// # Errors
/// `conflict` unless `dir` [is vacant](is_vacant), `unavailable` if its disk is missing, or the error of `build`.
pub fn make_directory<T>(dir: &Path, build: impl FnOnce(&Path) -> Result<T>) -> Result<T> {
    let dir = &std::path::absolute(dir).map_err(failed("find", dir))?;
    check_vacant(dir)?;
    mounts::check_disk_is_mounted(dir)?;
    let before = Before::of(dir);
    fs::create_dir_all(dir).map_err(failed("create", dir))?;
    let _lock = lock(dir)?;
    // Another process may have finished before this one got the lock.
    check_vacant(dir)?;
    take_ownership(dir)?;
    clean_up(dir)?;
    if before.0.is_none() {
        sync(dir.parent().unwrap_or(dir))?;
    }
    let made = fill(dir, build);
    if let Err(error) = clean_up(dir) {
        tracing::warn!(%error, "cannot remove the staging folder of the data directory");
    }
    if made.is_err() {
        before.restore(dir);
    }
    made
}

/// Undoes [`make_directory`], for a node that has never run, by removing the entries that it `made`.
pub(crate) fn vacate(dir: &Path, made: &[OsString]) -> Result<()> {
    let _lock = lock(dir)?;
    make_private(&staged(dir))?;
    write_journal(dir, made)?;
    move_entries(&["realm".into()], dir, &staged(dir))?;
    clean_up(dir)
}

/// Lists the names in `dir`, except for system entries and temporary folders.
pub(crate) fn entries(dir: &Path) -> Result<Vec<OsString>> {
    let mut names = Vec::new();
    for entry in unless_missing(fs::read_dir(dir), "read", dir)?.into_iter().flatten() {
        let name = entry.map_err(failed("read", dir))?.file_name();
        let text = name.to_str().unwrap_or_default();
        if text != STAGING && !text.starts_with(scratch::PREFIX) && !SYSTEM_ENTRIES.contains(&text)
        {
            names.push(name);
        }
    }
    Ok(names)
}

fn staged(dir: &Path) -> PathBuf {
    dir.join(STAGING).join("data")
}

fn journal(dir: &Path) -> PathBuf {
    dir.join(STAGING).join("journal")
}

fn fill<T>(dir: &Path, build: impl FnOnce(&Path) -> Result<T>) -> Result<T> {
    let staged = staged(dir);
    make_private(&staged)?;
    let made = build(&staged)?;
    let mut names = entries(&staged)?;
    names.retain(|name| name != "realm");
    write_journal(dir, &names)?;
    move_entries(&names, &staged, dir)?;
    move_entries(&["realm".into()], &staged, dir)?;
    Ok(made)
}

fn write_journal(dir: &Path, names: &[OsString]) -> Result<()> {
    let names: Vec<_> = names.iter().map(|name| name.as_encoded_bytes()).collect();
    sync(&staged(dir))?;
    write_private(&journal(dir), &names.join(&0))?;
    sync(dir)
}

/// Lists the entries that an attempt moved into `dir` without committing.
fn uncommitted(dir: &Path) -> Result<Vec<OsString>> {
    let staged = staged(dir);
    if !realm(&staged).exists() || realm(dir).exists() {
        return Ok(Vec::new());
    }
    let path = journal(dir);
    let journal = unless_missing(fs::read(&path), "read", &path)?.unwrap_or_default();
    let listed: Vec<_> = journal.split(|byte| *byte == 0).collect();
    let mut names = entries(dir)?;
    names.retain(|name| listed.contains(&name.as_encoded_bytes()) && !staged.join(name).exists());
    Ok(names)
}

/// Removes the staging folder, and any uncommitted entries.
fn clean_up(dir: &Path) -> Result<()> {
    let staging = dir.join(STAGING);
    let names = uncommitted(dir)?;
    if !names.is_empty() {
        move_entries(&names, dir, &staged(dir))?;
    }
    unless_missing(fs::remove_dir_all(&staging), "remove", &staging).map(drop)
}

/// Moves entries durably, and fails rather than replace one.
fn move_entries(names: &[OsString], from: &Path, to: &Path) -> Result<()> {
    for name in names {
        let target = to.join(name);
        if target.symlink_metadata().is_ok() {
            return Err(failed("create", &target)(io::ErrorKind::AlreadyExists.into()));
        }
        fs::rename(from.join(name), &target).map_err(failed("create", &target))?;
    }
    sync(to)?;
    sync(from)
}

/// Keeps a second command from taking this one's work for a leftover.
fn lock(dir: &Path) -> Result<File> {
    let file = File::open(dir).map_err(failed("read", dir))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(Error::conflict(format!(
            "data directory {}: another command is working in it; wait for that one to finish",
            dir.display()
        ))),
        // Some file systems cannot lock directories.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(file),
    }
}

/// Closes `dir` to other users, because it will hold keys.
fn take_ownership(dir: &Path) -> Result<()> {
    let user = rustix::process::geteuid().as_raw();
    let refused = |reason: String| {
        move |error: io::Error| match error.kind() {
            io::ErrorKind::PermissionDenied => {
                Error::unavailable(format!("data directory {}: {reason}", dir.display()))
            }
            _ => failed("write", dir)(error),
        }
    };
    let found = fs::metadata(dir).map_err(failed("read", dir))?;
    if found.uid() != user {
        chown(dir, Some(user), None).map_err(refused(format!(
            "belongs to another user, so it cannot be made private; run `sudo chown {user} {}`, or name a new folder \
             inside it",
            shell_word(&dir.to_string_lossy())
        )))?;
    }
    fs::set_permissions(dir, Permissions::from_mode(0o700)).map_err(refused(
        "its file system forbids chmod, as a dataset with the ACL mode \"restricted\" does, so the keys cannot be kept \
         private; set the ACL mode to passthrough or discard, or name a folder on another dataset"
            .into(),
    ))
}

fn check_vacant(dir: &Path) -> Result<()> {
    if is_vacant(dir)? {
        return Ok(());
    }
    let reason = if realm(dir).is_dir() {
        format!("; start its node with `{}`, or name another directory", start_command(dir))
    } else {
        ", but holds no realm; name a new or empty folder with --data DIR".to_owned()
    };
    Err(Error::conflict(format!(
        "data directory {}: exists and is not empty{reason}",
        dir.display()
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    fn build(dir: &Path) -> Result<()> {
        write_private(&dir.join("node.key"), b"new")?;
        make_private(&realm(dir))
    }

    #[test]
    fn a_second_command_does_not_disturb_the_first() {
        let dir = tempfile::tempdir().unwrap();
        let first = make_directory(dir.path(), |staged| {
            build(staged)?;
            Ok(make_directory(dir.path(), build).unwrap_err().kind)
        });
        assert_eq!(first, Ok(Kind::Conflict));
        assert!(dir.path().join("node.key").exists());
    }

    #[test]
    fn a_failed_attempt_restores_the_mode_of_a_prepared_folder() {
        let dir = tempfile::tempdir().unwrap();
        fs::set_permissions(dir.path(), Permissions::from_mode(0o775)).unwrap();
        make_directory::<()>(dir.path(), |_| Err(Error::invalid("no backup"))).unwrap_err();
        assert_eq!(fs::metadata(dir.path()).unwrap().mode() & 0o777, 0o775);
    }

    #[test]
    fn a_file_that_appears_meanwhile_is_kept() {
        let dir = tempfile::tempdir().unwrap();
        let key = dir.path().join("node.key");
        let made = make_directory(dir.path(), |staged| {
            write_private(&key, b"mine")?;
            build(staged)
        });
        assert!(made.is_err());
        assert_eq!(fs::read(key).unwrap(), b"mine");
    }

    #[test]
    fn a_stale_journal_does_not_make_a_damaged_node_vacant() {
        let dir = tempfile::tempdir().unwrap();
        fill(dir.path(), build).unwrap();
        fs::remove_dir(realm(dir.path())).unwrap();
        assert_eq!(make_directory(dir.path(), build).unwrap_err().kind, Kind::Conflict);
    }
}
