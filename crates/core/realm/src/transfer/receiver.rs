//! Receives a snapshot file.

use super::{CHUNK_BYTES_MAX, Offer, at, incoming_dir};
use althing_log::SnapshotFile;
use althing_protocol::{Error, Result, if_exists, realm_id};
use althing_state::snapshot::{self, SnapshotError};
use std::{
    fs::{self, File},
    os::unix::fs::FileExt,
    path::{Path, PathBuf},
    time::Duration,
};

/// A partial file is removed after this long without a write.
const PART_AGE_MAX: Duration = Duration::from_secs(24 * 3_600);

/// An incoming snapshot file. The received bytes survive a drop and a restart.
#[derive(Debug)]
pub struct Receiver {
    path: PathBuf,
    file: File,
    genesis: Vec<u8>,
    offer: Offer,
    have: u64,
}

impl Receiver {
    /// Begins or resumes receiving the file of `offer` in the realm directory `dir`. A realm receives one file at a
    /// time, so other partial files are removed. `free_bytes` is the spare space on the disk.
    ///
    /// # Errors
    /// `exhausted` when the missing bytes exceed `free_bytes`; disk errors.
    pub fn open(dir: &Path, genesis: &[u8], offer: Offer, free_bytes: u64) -> Result<Self> {
        let dir = incoming_dir(dir);
        fs::create_dir_all(&dir).map_err(at(&dir))?;
        let path = dir.join(format!("{}.part", offer.file_hash));
        for other in fs::read_dir(&dir).map_err(at(&dir))? {
            let other = other.map_err(at(&dir))?.path();
            if other != path {
                fs::remove_file(&other).map_err(at(&other))?;
            }
        }
        let file = File::options().create(true).truncate(false).read(true).write(true).open(&path);
        let file = file.map_err(at(&path))?;
        let length = file.metadata().map_err(at(&path))?.len();
        let have = if length <= offer.bytes { length } else { 0 };
        file.set_len(have).map_err(at(&path))?;
        if offer.bytes - have > free_bytes {
            return Err(Error::exhausted(format!(
                "snapshot of entry {}: {} bytes are missing, and the disk under {} has room for \
                 {free_bytes}; free some space",
                offer.applied.index,
                offer.bytes - have,
                dir.display()
            )));
        }
        Ok(Self { path, file, genesis: genesis.to_vec(), offer, have })
    }

    /// The number of bytes received, which is the offset of the next chunk.
    pub fn have(&self) -> u64 {
        self.have
    }

    /// Returns whether the whole file has been received.
    pub fn is_complete(&self) -> bool {
        self.have == self.offer.bytes
    }

    /// Writes a chunk and returns the total bytes received. Already received bytes are skipped, so duplicates are
    /// harmless.
    ///
    /// # Errors
    /// `invalid` for a chunk that leaves a gap, goes beyond the end or is too large; disk errors.
    pub fn put(&mut self, offset: u64, chunk: &[u8]) -> Result<u64> {
        let end = offset.checked_add(chunk.len() as u64);
        let fits = chunk.len() <= CHUNK_BYTES_MAX && offset <= self.have;
        let Some(end) = end.filter(|end| fits && *end <= self.offer.bytes) else {
            return Err(Error::invalid(format!(
                "chunk of {} bytes at {offset}: {} of {} bytes have been received, and a chunk has at most \
                 {CHUNK_BYTES_MAX}; continue from the last byte received",
                chunk.len(),
                self.have,
                self.offer.bytes
            )));
        };
        if end > self.have {
            let known = usize::try_from(self.have - offset).unwrap_or(chunk.len());
            let fresh = chunk.get(known..).unwrap_or_default();
            self.file.write_all_at(fresh, self.have).map_err(at(&self.path))?;
            self.have = end;
        }
        Ok(self.have)
    }

    /// Verifies the whole file, and returns it for installation. A file that differs from the offer is removed, and the
    /// next attempt begins anew.
    ///
    /// # Errors
    /// `conflict` when bytes are missing; `invalid`, with the reason, when the file fails the check.
    pub fn finish(self) -> Result<SnapshotFile> {
        if !self.is_complete() {
            return Err(Error::conflict(format!(
                "snapshot of entry {}: {} of {} bytes have been received; send the rest",
                self.offer.applied.index, self.have, self.offer.bytes
            )));
        }
        self.file.sync_all().map_err(at(&self.path))?;
        match self.check() {
            Ok(()) => Ok(SnapshotFile { position: self.offer.position(), path: Some(self.path) }),
            Err(error) => {
                discard(&self.path);
                Err(error)
            }
        }
    }

    fn check(&self) -> Result<()> {
        let file = File::open(&self.path).map_err(at(&self.path))?;
        let mut input = snapshot::Hashing::new(file);
        let checked = snapshot::check(&mut input, Some(&self.genesis));
        let refused = |why: String| {
            Err(Error::invalid(format!(
                "snapshot of entry {} of realm {}: {why}",
                self.offer.applied.index,
                realm_id(&self.genesis)
            )))
        };
        let header = match checked {
            Ok(header) => header,
            Err(SnapshotError::Io(error)) => return Err(at(&self.path)(error)),
            Err(error) => return refused(error.to_string()),
        };
        // `snapshot::check` has read to the end of the file, so the hash covers every byte.
        let file_hash = input.hash();
        if file_hash != self.offer.file_hash {
            return refused(format!(
                "its hash is {file_hash}, but {} was offered; transfer it again",
                self.offer.file_hash
            ));
        }
        if header.applied != self.offer.applied || header.state_hash != self.offer.state_hash {
            return refused(format!(
                "it holds entry {} with state {}, but entry {} with state {} was offered; fetch it from another node",
                header.applied.index,
                header.state_hash,
                self.offer.applied.index,
                self.offer.state_hash
            ));
        }
        Ok(())
    }
}

/// Deletes a received snapshot that is no longer needed.
pub(crate) fn discard(path: &Path) {
    if let Err(error) = fs::remove_file(path) {
        tracing::warn!(path = %path.display(), %error, "removing a received snapshot failed");
    }
}

/// Removes the partial files in the realm directory `dir` that had no write for `PART_AGE_MAX`.
pub(crate) fn discard_old(dir: &Path) -> Result<()> {
    let dir = incoming_dir(dir);
    for file in if_exists(fs::read_dir(&dir)).map_err(at(&dir))?.into_iter().flatten() {
        let file = file.map_err(at(&dir))?;
        let written = file.metadata().and_then(|found| found.modified()).map_err(at(&dir))?;
        // Keep the file if the clock has moved backwards.
        if written.elapsed().is_ok_and(|age| age > PART_AGE_MAX) {
            discard(&file.path());
        }
    }
    Ok(())
}
