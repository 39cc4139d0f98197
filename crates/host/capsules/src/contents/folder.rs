//! Stores the chunks needed by log entries at `contents/ID/NAME`, one directory per capsule. All functions block.
//!
//! The file `entry` in a directory holds the index of the last entry that opened the capsule. The directory's mtime is
//! the time of the last use.

use althing_chunks::{Part, read_file};
use althing_context::durable::{failed, write_whole};
use althing_protocol::{Hash, Result, if_exists};
use parking_lot::Mutex;
use std::{
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

const ENTRY: &str = "entry";
/// Temporary name for a directory that is being deleted.
const LEAVING: &str = "leaving";
/// How long to keep a capsule after its last use. Its log entry may be in flight, or a slow node may fetch it.
pub(super) const GRACE: Duration = Duration::from_secs(10 * 60);

pub(super) struct Folder {
    dir: PathBuf,
    /// Prevents a use between the last check of a directory and its removal.
    using: Mutex<()>,
}

/// The reason a capsule is being retained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Need {
    /// The log has an entry that opened the capsule.
    Entry,
    /// The capsule was used within [`GRACE`].
    Recent,
    Nothing,
}

impl Folder {
    pub(super) fn new(dir: PathBuf) -> Self {
        Self { dir, using: Mutex::default() }
    }

    fn of(&self, id: &Hash) -> PathBuf {
        self.dir.join(id.to_string())
    }

    fn file(&self, id: &Hash, name: &Hash) -> PathBuf {
        self.of(id).join(name.to_string())
    }

    fn checked<T>(&self, result: io::Result<T>) -> Result<T> {
        result.map_err(failed(&self.dir))
    }

    /// Updates the capsule's last-use time, if it is stored here.
    pub(super) fn touch(&self, id: &Hash) -> Result<()> {
        let _using = self.using.lock();
        let touched = File::open(self.of(id)).and_then(|dir| dir.set_modified(SystemTime::now()));
        self.checked(if_exists(touched).map(drop))
    }

    /// Durably records that log entry `index` opens the capsule.
    pub(super) fn note(&self, id: &Hash, index: u64) -> Result<()> {
        self.touch(id)?;
        if self.entry(id)? >= Some(index) {
            return Ok(());
        }
        write_whole(&self.of(id).join(ENTRY), index.to_string().as_bytes())
    }

    fn entry(&self, id: &Hash) -> Result<Option<u64>> {
        let text = self.checked(if_exists(fs::read(self.of(id).join(ENTRY))))?;
        Ok(text.and_then(|text| String::from_utf8(text).ok()?.parse().ok()))
    }

    /// Reads a chunk. Returns `None` if it is missing, corrupt or unreadable.
    pub(super) fn get(&self, id: &Hash, name: &Hash) -> Option<Vec<u8>> {
        read_file(&self.file(id, name)).ok()?.filter(|bytes| Part::copy(*name).is(bytes))
    }

    pub(super) fn put(&self, id: &Hash, name: &Hash, stored: &[u8]) -> Result<()> {
        write_whole(&self.file(id, name), stored)
    }

    /// Hard-links a file from the local store, which uses no space. [`flush`](Self::flush) makes the link durable.
    pub(super) fn link(&self, id: &Hash, name: &Hash, shelved: &Path) -> io::Result<()> {
        fs::create_dir_all(self.of(id))?;
        if_exists(fs::remove_file(self.file(id, name)))?;
        fs::hard_link(shelved, self.file(id, name))
    }

    pub(super) fn flush(&self, id: &Hash) -> Result<()> {
        let flush =
            |dir: &Path| if_exists(File::open(dir).and_then(|dir| dir.sync_all())).map(drop);
        self.checked(flush(&self.of(id)).and_then(|()| flush(&self.dir)))
    }

    /// Returns a value that changes when any of the capsule's chunks is written or deleted. Reads only metadata.
    pub(super) fn stamp(&self, id: &Hash) -> Result<u64> {
        let mut stamp = 0_u64;
        for (name, file) in self.checked(named_by_hashes(&self.of(id)))? {
            let Some(file) = self.checked(if_exists(file.metadata()))? else { continue };
            let facts = format!("{name} {} {} {}", file.len(), file.mtime(), file.mtime_nsec());
            let hash = Hash::of(facts.as_bytes()).0;
            stamp ^= u64::from_le_bytes(std::array::from_fn(|at| hash[at]));
        }
        Ok(stamp)
    }

    pub(super) fn list(&self) -> Result<Vec<Hash>> {
        Ok(self.checked(named_by_hashes(&self.dir))?.map(|(id, _)| id).collect())
    }

    /// Returns why the capsule must be retained. `first_kept` is the oldest index still in the log.
    pub(super) fn need(&self, id: &Hash, first_kept: u64) -> Result<Need> {
        if self.entry(id)? >= Some(first_kept) {
            return Ok(Need::Entry);
        }
        let used = self.checked(fs::metadata(self.of(id)).and_then(|dir| dir.modified()))?;
        Ok(if used.elapsed().is_ok_and(|age| age >= GRACE) { Need::Nothing } else { Need::Recent })
    }

    /// Deletes the capsule, unless it has become needed again.
    pub(super) fn remove(&self, id: &Hash, first_kept: u64) -> Result<()> {
        let leaving = self.dir.join(LEAVING);
        let delete = || self.checked(if_exists(fs::remove_dir_all(&leaving)).map(drop));
        delete()?;
        let using = self.using.lock();
        if self.need(id, first_kept)? == Need::Nothing {
            self.checked(fs::rename(self.of(id), &leaving))?;
        }
        // Release the lock first, so that applying entries is not blocked while thousands of files are deleted.
        drop(using);
        delete()
    }
}

fn named_by_hashes(dir: &Path) -> io::Result<impl Iterator<Item = (Hash, fs::DirEntry)> + use<>> {
    let entries = if_exists(fs::read_dir(dir))?.into_iter().flatten().flatten();
    Ok(entries.filter_map(|entry| Some((entry.file_name().to_str()?.parse().ok()?, entry))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_capsule_is_deleted_unless_an_entry_or_recent_use_needs_it() {
        let dir = tempfile::tempdir().unwrap();
        let folder = Folder::new(dir.path().into());
        let id = Hash([1; 32]);
        let name = Hash::of(b"chunk");
        let age = || File::open(folder.of(&id)).unwrap().set_modified(SystemTime::now() - GRACE);
        folder.put(&id, &name, b"chunk").unwrap();
        assert_eq!(folder.need(&id, 0), Ok(Need::Recent));
        age().unwrap();
        assert_eq!(folder.need(&id, 0), Ok(Need::Nothing), "no entry has opened it");

        let stamp = folder.stamp(&id).unwrap();
        folder.note(&id, 7).unwrap();
        folder.note(&id, 5).unwrap();
        assert_eq!(folder.stamp(&id), Ok(stamp));
        age().unwrap();
        folder.remove(&id, 7).unwrap();
        folder.touch(&id).unwrap();
        folder.remove(&id, 8).unwrap();
        assert_eq!(folder.get(&id, &name).unwrap(), b"chunk");

        fs::write(folder.file(&id, &name), b"rot").unwrap();
        assert_eq!(folder.get(&id, &name), None);
        assert_ne!(folder.stamp(&id), Ok(stamp));
        age().unwrap();
        folder.remove(&id, 8).unwrap();
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0);
    }
}
