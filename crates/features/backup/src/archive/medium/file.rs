//! Single-file backups: a magic line, the objects, an object table, and the table's length and hash.

use super::{Group, Medium, Object, Reserve, failed, flush_folder, read_range};
use crate::archive::{Place, Plan, manifest::MANIFEST_BYTES_MAX};
use althing_protocol::{Error, Hash, Result};
use parking_lot::Mutex;
use rustix::fs::OFlags;
use std::{
    collections::BTreeMap,
    fs::{self, File, TryLockError},
    io,
    ops::Range,
    os::unix::fs::{FileExt, OpenOptionsExt},
    path::{Path, PathBuf},
};

const FIRST_LINE: &[u8] = b"althing backup file 1\n";
/// Size of the trailer: the table's length and hash.
const END_BYTES: u64 = 8 + 32;

pub(super) struct OneFile {
    place: Place,
    path: PathBuf,
    file: File,
    reserve: Reserve,
    contents: Mutex<Contents>,
}

#[derive(Default)]
struct Contents {
    /// The start and the length of each object, by `GROUP/NAME`.
    table: BTreeMap<String, (u64, u64)>,
    end: u64,
    /// The temporary path, until the backup is complete.
    partial: Option<PathBuf>,
}

impl OneFile {
    pub(super) fn open(path: &Path) -> Result<Self> {
        let refused = |why: &str| Error::invalid(format!("backup {}: {why}", path.display()));
        // Check the file type first, since opening a FIFO would block forever.
        let metadata = fs::metadata(path).map_err(failed(path))?;
        if !metadata.is_file() {
            return Err(refused("is not a regular file; copy the backup into a file first"));
        }
        let file = File::open(path).map_err(failed(path))?;
        let first = read_range(&file, 0..FIRST_LINE.len() as u64).map_err(failed(path))?;
        if !FIRST_LINE.starts_with(&first) {
            return Err(refused(match first.starts_with(b"althing backup file ") {
                true if first.ends_with(b"\r") => {
                    "was copied as text, which changed its line endings; copy it as binary"
                }
                true => "has a newer format; use a newer althing",
                false => {
                    "is not a backup, or its header has been altered; name the file or the folder that \
                          `althing backup` wrote"
                }
            }));
        }
        let table = table_of(&file, metadata.len()).map_err(failed(path))?;
        let table = table.ok_or_else(|| {
            refused("is truncated, or its end has been altered; use another copy")
        })?;
        Ok(Self::of(path, file, Reserve::default(), Contents { table, ..Contents::default() }))
    }

    /// Creates the temporary file. Its name is fixed, so a file left by a crash is reused.
    pub(super) fn create(path: &Path, plan: &Plan) -> Result<Self> {
        check_is_free(path)?;
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let partial = path.with_file_name(format!(".{name}.althing-partial"));
        let mut options = File::options();
        options.write(true).create(true).truncate(false).mode(0o600);
        options.custom_flags((OFlags::NOFOLLOW | OFlags::NONBLOCK).bits().cast_signed());
        let file = options.open(&partial).map_err(failed(path))?;
        file.try_lock().map_err(|error| match error {
            TryLockError::Error(error) => failed(path)(error),
            TryLockError::WouldBlock => Error::conflict(format!(
                "backup {}: another backup is writing to this file; wait for it, or choose another name",
                path.display()
            )),
        })?;
        // Check again: another backup may have renamed this file before we locked it.
        check_is_free(path)?;
        let reserve = Reserve::of(plan);
        let contents = Contents { partial: Some(partial), ..Contents::default() };
        let this = Self::of(path, file, reserve, contents);
        this.file.set_len(0).and_then(|()| this.append(FIRST_LINE)).map_err(failed(path))?;
        Ok(this)
    }

    fn of(path: &Path, file: File, reserve: Reserve, contents: Contents) -> Self {
        let place = Place::File(path.into());
        Self { place, path: path.into(), file, reserve, contents: Mutex::new(contents) }
    }

    /// Returns the offset of the appended bytes.
    fn append(&self, bytes: &[u8]) -> io::Result<u64> {
        self.reserve.allow(&self.file, bytes.len())?;
        let mut contents = self.contents.lock();
        let start = contents.end;
        contents.end += bytes.len() as u64;
        drop(contents);
        self.file.write_all_at(bytes, start).map(|()| start)
    }

    fn publish(&self) -> Result<()> {
        let table = serde_json::to_vec(&self.contents.lock().table).unwrap_or_default();
        let end = [&table[..], &(table.len() as u64).to_le_bytes(), &Hash::of(&table).0].concat();
        self.append(&end).and_then(|_| self.file.sync_data()).map_err(failed(&self.path))?;
        check_is_free(&self.path)?;
        let mut contents = self.contents.lock();
        if let Some(partial) = &contents.partial {
            fs::rename(partial, &self.path).map_err(failed(&self.path))?;
        }
        contents.partial = None;
        flush_folder(self.path.parent().unwrap_or(&self.path)).map_err(failed(&self.path))
    }
}

fn check_is_free(path: &Path) -> Result<()> {
    if fs::symlink_metadata(path).is_err() {
        return Ok(());
    }
    let remedy = "choose another name, or a folder for several backups";
    Err(Error::conflict(format!("backup {}: the file exists; {remedy}", path.display())))
}

fn table_of(file: &File, file_bytes: u64) -> io::Result<Option<BTreeMap<String, (u64, u64)>>> {
    let Some(table_end) = file_bytes.checked_sub(END_BYTES) else { return Ok(None) };
    let end = read_range(file, table_end..file_bytes)?;
    let Some((length, hash)) = end.split_first_chunk() else { return Ok(None) };
    let length = u64::from_le_bytes(*length);
    if length > table_end.min(MANIFEST_BYTES_MAX) {
        return Ok(None);
    }
    let table = read_range(file, table_end - length..table_end)?;
    Ok(serde_json::from_slice(&table).ok().filter(|_| Hash::of(&table).0 == hash))
}

impl Drop for OneFile {
    fn drop(&mut self) {
        if let Some(partial) = &self.contents.lock().partial {
            let _ = fs::remove_file(partial);
        }
    }
}

impl Medium for OneFile {
    fn place(&self) -> &Place {
        &self.place
    }

    fn list(&self, group: Group) -> Result<Vec<Object>> {
        let contents = self.contents.lock();
        let objects = contents.table.iter().filter_map(|(path, (_, bytes))| {
            let name = path.strip_prefix(group.name())?.strip_prefix('/')?;
            Some(Object { name: name.into(), bytes: *bytes })
        });
        Ok(objects.collect())
    }

    fn get(&self, group: Group, name: &str, range: Range<u64>) -> Result<Vec<u8>> {
        let found = self.contents.lock().table.get(&format!("{}/{name}", group.name())).copied();
        let (start, bytes) =
            found.ok_or_else(|| failed(&self.path)(io::ErrorKind::NotFound.into()))?;
        let range = start.saturating_add(range.start)..start.saturating_add(range.end.min(bytes));
        read_range(&self.file, range).map_err(failed(&self.path))
    }

    fn put(&self, group: Group, name: &str, bytes: Vec<u8>) -> Result<()> {
        let start = self.append(&bytes).map_err(failed(&self.path))?;
        let path = format!("{}/{name}", group.name());
        self.contents.lock().table.insert(path, (start, bytes.len() as u64));
        if group == Group::Backups { self.publish() } else { Ok(()) }
    }

    /// Does nothing, since an unfinished file is deleted as a whole.
    fn remove(&self, _: Group, _: &str) -> Result<()> {
        Ok(())
    }

    /// Does nothing, since a file holds only one backup.
    fn mark(&self, _: &str) -> Result<()> {
        Ok(())
    }

    fn is_running(&self, _: &str) -> Result<bool> {
        Ok(false)
    }
}
