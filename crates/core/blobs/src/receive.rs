//! Resumable uploads in chunks.

use crate::{Blobs, Result, error::At, store::check_size};
use althing_protocol::{Error, Hash, limits};
use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, Read, Seek, SeekFrom, Write},
    path::PathBuf,
    time::{Duration, SystemTime},
};

/// Maximum number of concurrent partial uploads. Each is bounded by the blob size limit.
pub const PARTIALS_MAX: usize = 16;
/// Extra partial upload slots reserved for the node's own fetches.
pub const PARTIALS_RESERVED: usize = 4;
/// An unfinished upload that has been idle this long is evicted when there are too many.
pub const PARTIAL_IDLE_MAX: Duration = Duration::from_secs(15 * 60);

/// A part of a blob, with its own hash.
#[derive(Clone, Copy, Debug)]
pub struct Chunk<'a> {
    /// Byte offset within the blob.
    pub offset: u64,
    /// The chunk data.
    pub bytes: &'a [u8],
    /// The BLAKE3 hash of `bytes`.
    pub hash: Hash,
}

/// The progress of an upload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Received {
    /// The number of bytes received, which is the offset of the next chunk.
    pub received: u64,
    /// Whether the blob is complete, verified and on disk.
    pub complete: bool,
}

/// An unfinished upload on disk.
struct Partial {
    hash: Hash,
    path: PathBuf,
    received: u64,
    touched: SystemTime,
}

impl Blobs {
    /// The upload progress of a blob. Zero bytes for an unknown blob.
    pub fn stat(&self, hash: &Hash) -> Result<Received> {
        if let Some(size) = self.size(hash)? {
            return Ok(Received { received: size, complete: true });
        }
        let own = self.partials()?.into_iter().filter(|partial| partial.hash == *hash);
        let received = own.map(|partial| partial.received).max().unwrap_or(0);
        Ok(Received { received, complete: false })
    }

    /// Stores a chunk of the blob `hash` of `size` bytes. For the final chunk, returns after the blob is verified and
    /// on disk.
    ///
    /// A chunk may overlap bytes that were already received, so a client can resend the first chunk to learn where to
    /// resume. If the bytes differ, this chunk and the following ones replace them, so another client's bad bytes do no
    /// lasting harm.
    ///
    /// # Errors
    /// `invalid` if the chunk is too large, does not match its hash or extends past the end. Also if the complete blob
    /// does not match its hash, which discards the upload. `conflict` for a chunk that leaves a gap. `exhausted` when
    /// too many uploads are unfinished.
    pub fn receive(&self, hash: &Hash, size: u64, chunk: Chunk<'_>) -> Result<Received> {
        self.take(hash, size, chunk, Self::make_room)
    }

    /// Stores a chunk that this node fetched itself. The limit on unfinished uploads never blocks it.
    ///
    /// # Errors
    /// Same as [`Self::receive`], but never `exhausted`.
    pub fn receive_fetched(&self, hash: &Hash, size: u64, chunk: Chunk<'_>) -> Result<Received> {
        self.take(hash, size, chunk, Self::make_room_for_fetch)
    }

    fn take(
        &self,
        hash: &Hash,
        size: u64,
        chunk: Chunk<'_>,
        make_room: fn(&Self) -> Result<()>,
    ) -> Result<Received> {
        check_size(size)?;
        let end = check_chunk(hash, size, chunk)?;
        let _writing = self.writing.lock();
        // The client may be re-uploading to replace a corrupt copy.
        let is_here = match chunk.offset {
            0 => self.has_intact(hash)?,
            _ => self.size(hash)?.is_some(),
        };
        if is_here {
            let received = self.size(hash)?.unwrap_or(size);
            return Ok(Received { received, complete: true });
        }
        let path = self.dir.partial(hash, size);
        let mut file = match open(&path, false) {
            Ok(file) => file,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                make_room(self)?;
                open(&path, true).at(&path)?
            }
            Err(error) => return Err(error).at(&path),
        };
        let received = file.metadata().at(&path)?.len();
        if chunk.offset > received {
            if received == 0 {
                fs::remove_file(&path).at(&path)?;
            }
            return Err(Error::conflict(format!(
                "blob {hash}: {received} bytes received, but the chunk starts at byte {}; continue at \
                 byte {received}",
                chunk.offset
            ))
            .into());
        }
        let received = write(&mut file, received, chunk, end).at(&path)?;
        if received < size {
            return Ok(Received { received, complete: false });
        }
        self.finish(hash, size, &mut file, path)
    }

    /// Verifies the complete blob and moves it into place, or discards it.
    fn finish(&self, hash: &Hash, size: u64, file: &mut File, path: PathBuf) -> Result<Received> {
        file.seek(SeekFrom::Start(0)).at(&path)?;
        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(&mut *file).at(&path)?;
        let found = Hash(*hasher.finalize().as_bytes());
        if found != *hash {
            fs::remove_file(&path).at(&path)?;
            return Err(Error::invalid(format!(
                "blob {hash}: the {size} bytes received have the hash {found}; upload it again \
                 from the start"
            ))
            .into());
        }
        self.keep(hash, file, &path)?;
        Ok(Received { received: size, complete: true })
    }

    /// Evicts idle uploads and checks that another one can start.
    fn make_room(&self) -> Result<()> {
        let mut left = 0;
        let mut oldest_idle = Duration::ZERO;
        let partials = self.partials()?;
        let full = partials.len() >= PARTIALS_MAX;
        for partial in partials {
            let idle = partial.touched.elapsed().unwrap_or_default();
            if full && idle >= PARTIAL_IDLE_MAX {
                fs::remove_file(&partial.path).at(&partial.path)?;
            } else {
                left += 1;
                oldest_idle = oldest_idle.max(idle);
            }
        }
        if left < PARTIALS_MAX {
            return Ok(());
        }
        let wait = PARTIAL_IDLE_MAX.saturating_sub(oldest_idle);
        let message = format!(
            "uploads: {PARTIALS_MAX} are unfinished, which is the limit; finish one, or wait until \
             one has been idle for {} minutes",
            PARTIAL_IDLE_MAX.as_secs() / 60
        );
        let wait_ms = u64::try_from(wait.as_millis()).unwrap_or(u64::MAX);
        Err(Error::exhausted(message).retry_after_ms(wait_ms).into())
    }

    /// If failed fetches have used up the reserve, evicts the partial that has been idle longest.
    fn make_room_for_fetch(&self) -> Result<()> {
        let partials = self.partials()?;
        let is_full = partials.len() >= PARTIALS_MAX + PARTIALS_RESERVED;
        match partials.iter().min_by_key(|partial| partial.touched) {
            Some(oldest) if is_full => fs::remove_file(&oldest.path).at(&oldest.path),
            _ => Ok(()),
        }
    }

    fn partials(&self) -> Result<Vec<Partial>> {
        let dir = &self.dir.partials;
        let mut partials = Vec::new();
        for file in fs::read_dir(dir).at(dir)? {
            let file = file.at(dir)?;
            let Some(hash) = hash_of_name(&file.file_name()) else { continue };
            let path = file.path();
            // The upload may have completed since the directory was listed.
            let Ok(metadata) = file.metadata() else { continue };
            let touched = metadata.modified().at(&path)?;
            partials.push(Partial { hash, path, received: metadata.len(), touched });
        }
        Ok(partials)
    }

    /// Removes temporary files left by a crash.
    pub(crate) fn drop_leftovers(&self) -> Result<()> {
        let dir = &self.dir.partials;
        for file in fs::read_dir(dir).at(dir)? {
            let file = file.at(dir)?;
            if hash_of_name(&file.file_name()).is_none() {
                fs::remove_file(file.path()).at(&file.path())?;
            }
        }
        Ok(())
    }
}

/// Validates the chunk, and returns its end offset.
fn check_chunk(hash: &Hash, size: u64, chunk: Chunk<'_>) -> Result<u64, Error> {
    let length = chunk.bytes.len();
    if length > limits::CHUNK_BYTES_MAX || (length == 0 && size > 0) {
        return Err(Error::invalid(format!(
            "chunk of blob {hash}: expected 1 to {} bytes, got {length}",
            limits::CHUNK_BYTES_MAX
        )));
    }
    let end = chunk.offset.checked_add(length as u64).filter(|end| *end <= size);
    let Some(end) = end else {
        return Err(Error::invalid(format!(
            "chunk of blob {hash}: {length} bytes at byte {} do not fit into {size} bytes",
            chunk.offset
        )));
    };
    let found = Hash::of(chunk.bytes);
    if found != chunk.hash {
        return Err(Error::invalid(format!(
            "chunk of blob {hash} at byte {}: has the hash {found}, not {}; send it again",
            chunk.offset, chunk.hash
        )));
    }
    Ok(end)
}

fn open(path: &std::path::Path, create: bool) -> io::Result<File> {
    File::options().read(true).write(true).create_new(create).open(path)
}

/// Writes the part of `chunk` that is not stored yet, and returns the total number of bytes received.
fn write(file: &mut File, received: u64, chunk: Chunk<'_>, end: u64) -> io::Result<u64> {
    let known = received.min(end) - chunk.offset;
    let (again, new) = chunk.bytes.split_at(known as usize);
    let mut here = vec![0; again.len()];
    file.seek(SeekFrom::Start(chunk.offset))?;
    file.read_exact(&mut here)?;
    if here == again {
        file.write_all(new)?;
        return Ok(received.max(end));
    }
    file.set_len(chunk.offset)?;
    file.seek(SeekFrom::Start(chunk.offset))?;
    file.write_all(chunk.bytes)?;
    Ok(end)
}

/// Parses the hash from a partial upload's file name, `HASH.SIZE`.
fn hash_of_name(name: &OsStr) -> Option<Hash> {
    let (hash, size) = name.to_str()?.split_once('.')?;
    size.parse::<u64>().ok()?;
    hash.parse().ok()
}
