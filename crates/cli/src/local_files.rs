//! Turns stored files into local files, for `file get` and `restore --path`.
//!
//! A file appears whole or not at all, with its own time. An error is `exhausted` only if later files would fail too.

use crate::{prelude::*, values::file_error};
use althing_protocol::Hash;
use std::{
    collections::HashSet,
    fs::{self, File, Permissions},
    io::{self, ErrorKind},
    os::unix::{
        ffi::OsStrExt as _,
        fs::{MetadataExt as _, PermissionsExt as _},
    },
    path::{Path, PathBuf},
    sync::Mutex,
    time::SystemTime,
};
use tempfile::NamedTempFile;

/// Writes the files of one command.
#[derive(Default)]
pub(crate) struct Writer {
    /// The device and inode of each finished file. Some disks take two names for one, like `a.txt` and `A.txt`.
    written: Mutex<HashSet<(u64, u64)>>,
}

/// A file that is being written. Dropping it leaves nothing behind.
pub(crate) struct Unfinished<'a> {
    writer: &'a Writer,
    temporary: NamedTempFile,
    path: PathBuf,
}

impl Writer {
    /// Begins the file that is to be at `path`.
    pub(crate) fn begin(&self, path: &Path) -> Result<Unfinished<'_>> {
        let failed = refused(path);
        // This also finds a name that the disk refuses, before any bytes are fetched.
        let old = althing_protocol::if_exists(fs::symlink_metadata(path)).map_err(&failed)?;
        // A file that is replaced keeps its mode, so that it stays private.
        let mode = old.filter(fs::Metadata::is_file).map_or(0o666, |old| old.mode() & 0o777);
        let name = remove_leftover(path);
        let temporary = tempfile::Builder::new()
            .prefix(&name)
            .rand_bytes(0)
            .permissions(Permissions::from_mode(mode))
            .tempfile_in(path.parent().unwrap_or(Path::new(".")))
            .map_err(failed)?;
        Ok(Unfinished { writer: self, temporary, path: path.to_owned() })
    }
}

impl Unfinished<'_> {
    pub(crate) fn file(&self) -> &File {
        self.temporary.as_file()
    }

    /// Gives the file its time and its name. The caller has flushed it.
    pub(crate) fn finish(self, time: SystemTime) -> Result<()> {
        let Self { writer, temporary, path } = self;
        let failed = refused(&path);
        let id = |file: fs::Metadata| (file.dev(), file.ino());
        // Some network file systems refuse to set times, which is no reason to discard the file.
        _ = temporary.as_file().set_modified(time);
        let mut written = writer.written.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        if fs::symlink_metadata(&path).is_ok_and(|there| written.contains(&id(there))) {
            return Err(Error::conflict(format!(
                "{path:?}: this disk cannot tell its name from that of another file; write it to another disk"
            )));
        }
        // The temporary name is predictable, so another command may have taken it for a leftover.
        let own = temporary.as_file().metadata().map(id).map_err(&failed)?;
        if fs::symlink_metadata(temporary.path()).map(id).ok() != Some(own) {
            drop(temporary.keep());
            return Err(Error::conflict(format!("{path:?}: another command is writing it too")));
        }
        temporary.persist(&path).map_err(|error| failed(error.error))?;
        written.insert(own);
        Ok(())
    }
}

/// Removes what a killed command has left of the file at `path`. Returns the temporary name, which is visible so that
/// a person finds it too.
pub(crate) fn remove_leftover(path: &Path) -> String {
    let name = Hash::of(path.file_name().unwrap_or_default().as_bytes());
    let name = format!("althing-unfinished-{name}");
    drop(fs::remove_file(path.with_file_name(&name)));
    name
}

/// Creates the parent folders of `below` in `root`, and returns the file's path, which is never outside `root`.
pub(crate) fn inside(root: &Path, below: &str) -> Result<PathBuf> {
    if below.split_terminator('/').any(|part| matches!(part, "" | "." | "..")) {
        return Err(Error::invalid(
            "part of the path is not a valid file name; get this file by itself",
        ));
    }
    for (end, _) in below.match_indices('/') {
        let folder = root.join(&below[..end]);
        match fs::symlink_metadata(&folder) {
            Ok(found) if found.is_dir() => {}
            Ok(_) => {
                return Err(Error::conflict(format!(
                    "{folder:?}: is a file or a link, not a folder; move it away"
                )));
            }
            Err(_) => fs::create_dir(&folder).map_err(refused(&folder))?,
        }
    }
    Ok(root.join(below))
}

/// Says why the disk has refused `path`, and what to do.
pub(crate) fn refused(path: &Path) -> impl Fn(io::Error) -> Error {
    move |error| {
        let (kind, remedy) = match error.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
                (Kind::Exhausted, "free some space, and repeat the command")
            }
            ErrorKind::ReadOnlyFilesystem => (Kind::Exhausted, "mount the disk for writing"),
            ErrorKind::InvalidFilename | ErrorKind::InvalidInput => {
                (Kind::Invalid, "this disk cannot hold the name, so get the file under another one")
            }
            ErrorKind::FileTooLarge => {
                (Kind::Invalid, "write it to a disk that holds larger files")
            }
            _ => return file_error(path, &error),
        };
        let plain = file_error(path, &error);
        Error { kind, message: format!("{}; {remedy}", plain.message), ..plain }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::{io::Write as _, time::UNIX_EPOCH};

    fn write(writer: &Writer, path: &Path, text: &str) -> Result<()> {
        let unfinished = writer.begin(path)?;
        unfinished.file().write_all(text.as_bytes()).unwrap();
        unfinished.finish(UNIX_EPOCH)
    }

    #[test]
    fn path_traversal_is_rejected() {
        let root = tempfile::tempdir().unwrap();
        for below in ["..", "../a", "a/../../b", "/a", "/", "a//b", "a//", "./a"] {
            assert!(inside(root.path(), below).is_err(), "{below}");
        }
        for below in ["", "a/", "a/b", "..a", "é +%"] {
            assert_eq!(inside(root.path(), below), Ok(root.path().join(below)));
        }
    }

    #[test]
    fn one_command_never_replaces_its_own_file() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("a.txt");
        let writer = Writer::default();
        write(&writer, &path, "first").unwrap();
        assert_eq!(write(&writer, &path, "second").unwrap_err().kind, Kind::Conflict);
        assert_eq!(fs::read_to_string(&path).unwrap(), "first");
        assert_eq!(fs::read_dir(root.path()).unwrap().count(), 1);
    }

    #[test]
    fn of_two_commands_that_write_one_file_only_the_later_finishes() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("a.txt");
        let (one, other) = (Writer::default(), Writer::default());
        let (earlier, later) = (one.begin(&path).unwrap(), other.begin(&path).unwrap());
        assert_eq!(earlier.finish(UNIX_EPOCH).unwrap_err().kind, Kind::Conflict);
        assert!(!path.exists());
        later.finish(UNIX_EPOCH).unwrap();
    }
}
