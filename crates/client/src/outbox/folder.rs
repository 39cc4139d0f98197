//! Layout of the `NAME.outbox` directory next to a key file.
//!
//! | file | |
//! |---|---|
//! | `ID.REALM` | one command, so a corrupt file loses only that command |
//! | `head` | the last id, and the sessions |
//! | `tail.lock` | held to add a command; never held during a request to a node |
//! | `front.lock` | held to change or delete commands |
//! | `tail.new`, `front.new` | temporary files that the lock holder writes and then renames |

use super::record::{self, Command, FILE_BYTES_MAX, Head};
use crate::keystore::failed;
use althing_protocol::{Error, RealmId, Result, if_exists};
use std::{
    fs::{self, DirBuilder, File, OpenOptions, TryLockError},
    io::{self, Read, Write},
    os::unix::fs::{DirBuilderExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

const HEAD: &str = "head";

/// The name of a command's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct CommandFile {
    pub(super) id: u64,
    pub(super) realm: RealmId,
}

impl CommandFile {
    fn name(self) -> String {
        format!("{}.{}", self.id, self.realm)
    }

    fn parse(name: &str) -> Option<Self> {
        let (id, realm) = name.split_once('.')?;
        let place = Self { id: id.parse().ok()?, realm: realm.parse().ok()? };
        (place.name() == name).then_some(place)
    }
}

#[derive(Debug)]
pub(super) struct Folder(pub(super) PathBuf);

impl Folder {
    /// Lists the command files, oldest first.
    pub(super) fn places(&self) -> Result<Vec<CommandFile>> {
        // Every online command calls this. An empty outbox needs neither a lock nor a writable disk.
        if self.scan()?.is_empty() {
            return Ok(Vec::new());
        }
        // A scan concurrent with a writer could see a new file but miss the one before it.
        let _tail = self.lock_tail()?;
        self.scan()
    }

    fn scan(&self) -> Result<Vec<CommandFile>> {
        let mut places = Vec::new();
        for file in present(fs::read_dir(&self.0), &self.0)?.into_iter().flatten() {
            let name = file.map_err(|e| failed(&self.0, &e))?.file_name();
            places.extend(name.to_str().and_then(CommandFile::parse));
        }
        places.sort_unstable();
        Ok(places)
    }

    pub(super) fn has(&self, place: CommandFile) -> bool {
        self.path(place).exists()
    }

    /// Reads a command, or returns `None` if it has been removed.
    pub(super) fn read(&self, place: CommandFile) -> Result<Option<Command>> {
        let path = self.path(place);
        let damaged = |fault| Error::invalid(format!("file {}: damaged, {fault}", path.display()));
        bytes_of(&path)?.map(|bytes| record::decode(&bytes).map_err(damaged)).transpose()
    }

    pub(super) fn lock_tail(&self) -> Result<Tail<'_>> {
        let lock = self.lock_file("tail.lock")?;
        lock.lock().map_err(|e| failed(&self.0, &e))?;
        Ok(Tail { folder: self, _lock: lock })
    }

    /// Tries to take the front lock. Returns `None` if another process holds it.
    pub(super) fn try_lock_front(&self) -> Result<Option<Front<'_>>> {
        let lock = self.lock_file("front.lock")?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(Front { folder: self, _lock: lock })),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(e)) => Err(failed(&self.0, &e)),
        }
    }

    fn lock_file(&self, name: &str) -> Result<File> {
        match DirBuilder::new().mode(0o700).create(&self.0) {
            Ok(()) => self.0.parent().map_or(Ok(()), sync)?,
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            Err(e) => return Err(failed(&self.0, &e)),
        }
        let path = self.0.join(name);
        create(&path).map_err(|e| failed(&path, &e))
    }

    /// Makes deletions durable.
    pub(super) fn sync(&self) -> Result<()> {
        sync(&self.0)
    }

    /// Atomically replaces `path`, using the temporary file `scratch`.
    fn write(&self, scratch: &str, path: &Path, bytes: &[u8]) -> Result<()> {
        let scratch = self.0.join(scratch);
        create(&scratch)
            .and_then(|mut file| file.write_all(bytes).and_then(|()| file.sync_all()))
            .and_then(|()| fs::rename(&scratch, path))
            .map_err(|e| failed(path, &e))?;
        self.sync()
    }

    fn path(&self, place: CommandFile) -> PathBuf {
        self.0.join(place.name())
    }
}

/// The lock for adding commands and writing the head.
pub(super) struct Tail<'a> {
    folder: &'a Folder,
    _lock: File,
}

impl Tail<'_> {
    /// Reads the head file. If it is missing or corrupt, rebuilds it from the commands, losing only the session
    /// cursors.
    pub(super) fn head(&self) -> Result<Head> {
        let bytes = bytes_of(&self.folder.0.join(HEAD))?.unwrap_or_default();
        record::decode(&bytes).or_else(|_| {
            let mut head = Head::default();
            self.recount(&mut head).map(|()| head)
        })
    }

    pub(super) fn recount(&self, head: &mut Head) -> Result<()> {
        (head.commands, head.bytes) = (0, 0);
        for place in self.folder.scan()? {
            let path = self.folder.path(place);
            head.last_id = head.last_id.max(place.id);
            head.commands += 1;
            head.bytes += present(fs::metadata(&path), &path)?.map_or(0, |file| file.len());
        }
        Ok(())
    }

    pub(super) fn set_head(&self, head: &Head) -> Result<()> {
        self.folder.write("tail.new", &self.folder.0.join(HEAD), &record::encode(head))
    }

    /// Appends a command. The head is written first, so a crash may skip an id but never reuses one.
    pub(super) fn append(&self, mut head: Head, realm: RealmId, command: &[u8]) -> Result<u64> {
        head.last_id += 1;
        head.commands += 1;
        head.bytes += command.len() as u64;
        self.set_head(&head)?;
        let place = CommandFile { id: head.last_id, realm };
        self.folder.write("tail.new", &self.folder.path(place), command).map(|()| place.id)
    }
}

/// The lock for changing and deleting commands.
pub(super) struct Front<'a> {
    folder: &'a Folder,
    _lock: File,
}

impl Front<'_> {
    pub(super) fn replace(&self, place: CommandFile, command: &Command) -> Result<()> {
        self.folder.write("front.new", &self.folder.path(place), &record::encode(command))
    }

    /// Deletes a command. This becomes durable on the next write or [`Folder::sync`].
    pub(super) fn remove(&self, place: CommandFile) -> Result<()> {
        let path = self.folder.path(place);
        fs::remove_file(&path).map_err(|e| failed(&path, &e))
    }
}

fn create(path: &Path) -> io::Result<File> {
    OpenOptions::new().create(true).truncate(true).write(true).mode(0o600).open(path)
}

fn sync(dir: &Path) -> Result<()> {
    File::open(dir).and_then(|dir| dir.sync_all()).map_err(|e| failed(dir, &e))
}

fn bytes_of(path: &Path) -> Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes));
    present(read.map(|_| bytes), path)
}

/// Maps a not-found error to `None`.
fn present<T>(result: io::Result<T>, path: &Path) -> Result<Option<T>> {
    if_exists(result).map_err(|e| failed(path, &e))
}
