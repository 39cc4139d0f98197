//! Stores, reads and lists complete blobs.

use crate::{
    BlobError, Result,
    dir::{Dir, sync},
    error::At,
    owners::Owners,
};
use althing_protocol::{Error, Hash, if_exists, limits};
use parking_lot::Mutex;
use std::{
    fs::{self, File},
    io::{Read, Seek, SeekFrom, Write},
    path::Path,
    time::SystemTime,
};

/// A blob store. It must be the only writer to its directory.
#[derive(Debug)]
pub struct Blobs {
    pub(crate) dir: Dir,
    pub(crate) owners: Owners,
    /// Serialises all file changes. One lock is enough because uploads are rare.
    pub(crate) writing: Mutex<()>,
}

impl Blobs {
    /// Opens or creates the store in `dir`.
    ///
    /// # Errors
    /// If the directory has an unsupported format version, or on an I/O error.
    pub fn open(dir: impl AsRef<Path>) -> Result<Self> {
        let dir = Dir::open(dir.as_ref())?;
        let store = Self { dir, owners: Owners::default(), writing: Mutex::default() };
        store.drop_leftovers()?;
        Ok(store)
    }

    /// Returns a blob's size in bytes, or `None` if it is missing or incomplete.
    pub fn size(&self, hash: &Hash) -> Result<Option<u64>> {
        let path = self.dir.whole(hash);
        if_exists(fs::metadata(&path).map(|metadata| metadata.len())).at(&path)
    }

    /// Stores `bytes`; they are on disk when this returns.
    ///
    /// # Errors
    /// `invalid` if `bytes` exceeds the size limit, or an I/O error.
    pub fn put(&self, bytes: &[u8]) -> Result<Hash> {
        check_size(bytes.len() as u64)?;
        let hash = Hash::of(bytes);
        let _writing = self.writing.lock();
        if !self.has_intact(&hash)? {
            let partials = &self.dir.partials;
            let mut file = tempfile::NamedTempFile::new_in(partials).at(partials)?;
            file.write_all(bytes).at(file.path())?;
            self.keep(&hash, file.as_file(), file.path())?;
        }
        Ok(hash)
    }

    /// Reads and verifies a blob. Returns `None` if it is missing.
    ///
    /// # Errors
    /// [`BlobError::Damaged`] on a hash mismatch, or an I/O error.
    pub fn get(&self, hash: &Hash) -> Result<Option<Vec<u8>>> {
        match self.read(hash)? {
            Some(bytes) if Hash::of(&bytes) != *hash => {}
            found => return Ok(found),
        }
        // Another thread may have quarantined and replaced the blob before we got the lock.
        let _writing = self.writing.lock();
        self.read_or_set_aside(hash)
    }

    /// Like [`Self::get`], but the caller must hold [`Self::writing`].
    fn read_or_set_aside(&self, hash: &Hash) -> Result<Option<Vec<u8>>> {
        match self.read(hash)? {
            Some(bytes) if Hash::of(&bytes) != *hash => {}
            found => return Ok(found),
        }
        let moved_to = self.dir.set_aside(hash)?;
        tracing::error!(%hash, moved_to = %moved_to.display(), "a blob's bytes on disk have changed");
        Err(BlobError::Damaged { hash: *hash, moved_to })
    }

    /// Whether the blob exists and matches its hash. A damaged blob is set aside, so that it can be stored again. The
    /// caller holds [`Self::writing`].
    pub(crate) fn has_intact(&self, hash: &Hash) -> Result<bool> {
        match self.read_or_set_aside(hash) {
            Err(BlobError::Damaged { .. }) => Ok(false),
            found => Ok(found?.is_some()),
        }
    }

    /// The size of a blob and up to `bytes_max` bytes from `offset`, if it exists. The bytes are not verified: the
    /// receiver checks the hash once it has all of them.
    pub fn part(
        &self,
        hash: &Hash,
        offset: u64,
        bytes_max: usize,
    ) -> Result<Option<(u64, Vec<u8>)>> {
        let path = self.dir.whole(hash);
        let Some(mut file) = if_exists(File::open(&path)).at(&path)? else { return Ok(None) };
        let size = file.metadata().at(&path)?.len();
        file.seek(SeekFrom::Start(offset)).at(&path)?;
        let mut bytes = Vec::new();
        file.take(bytes_max as u64).read_to_end(&mut bytes).at(&path)?;
        Ok(Some((size, bytes)))
    }

    fn read(&self, hash: &Hash) -> Result<Option<Vec<u8>>> {
        // Read at most one byte over the limit, so that an oversized file cannot exhaust memory.
        Ok(self.part(hash, 0, limits::IMAGE_BYTES_MAX + 1)?.map(|(_, bytes)| bytes))
    }

    /// Lists all complete blobs and their sizes in bytes, sorted by hash.
    pub fn list(&self) -> Result<Vec<(Hash, u64)>> {
        self.dir.list()
    }

    /// Resets the age of a blob that is about to be used, if it exists.
    pub fn touch(&self, hash: &Hash) -> Result<bool> {
        let _writing = self.writing.lock();
        let path = self.dir.whole(hash);
        let opened = if_exists(File::options().append(true).open(&path)).at(&path)?;
        let Some(file) = opened else { return Ok(false) };
        file.set_modified(SystemTime::now()).at(&path).map(|()| true)
    }

    /// Durably moves a verified file into place. The caller holds [`Self::writing`].
    pub(crate) fn keep(&self, hash: &Hash, file: &File, path: &Path) -> Result<()> {
        file.sync_all().at(path)?;
        let parent = self.dir.make_parent(hash)?;
        fs::rename(path, self.dir.whole(hash)).at(path)?;
        sync(&parent)
    }
}

pub(crate) fn check_size(size: u64) -> Result<()> {
    let max = limits::IMAGE_BYTES_MAX as u64;
    if size > max {
        let message =
            format!("blob of {size} bytes: too large, the limit is {max}; make it smaller");
        return Err(Error::invalid(message).into());
    }
    Ok(())
}
