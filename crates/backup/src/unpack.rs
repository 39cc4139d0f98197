//! Turns the streams of a backup into the folders of a stopped node. All functions block.

use crate::{
    archive::{Archive, Backup, Place, Reader},
    files::{self, FILE_BYTES_MAX},
    streams::Stream,
};
use althing_capsules::backup::{CHUNK_BYTES_MAX, Refill};
use althing_protocol::{Error, Result, SecretKey, limits::IMAGE_BYTES_MAX};
use althing_realm::{Owner, Rebuild, Recovered, Verified};
use std::{
    io::{self, Cursor, Read},
    path::Path,
};
use zeroize::Zeroizing;

/// The realm keys, and the list of gaps, in bytes.
const LIST_BYTES_MAX: usize = 16 << 20;

/// A backup that is open for a restore.
pub struct Source {
    /// The backup.
    pub backup: Backup,
    reader: Reader,
    /// The stream at which the reader stands.
    stream: Option<Stream>,
}

/// The realm that a backup gave.
#[derive(Clone, Debug)]
pub struct Unpacked {
    /// The checks of log and state.
    pub verified: Verified,
    /// The step that made the node the only member.
    pub recovered: Recovered,
    /// The number of images.
    pub images: u64,
    /// The number of chunks.
    pub chunks: u64,
    /// Sentences about the things that the backup lacks.
    pub gaps: Vec<String>,
}

impl Source {
    /// Opens `backup` with the recovery key.
    ///
    /// # Errors
    /// When the backup is damaged, or needs another key.
    pub fn open(place: &Place, backup: Backup, key: Option<&SecretKey>) -> Result<Self> {
        let reader = Archive::open(place)?.read(&backup, key)?;
        let mut source = Self { backup, reader, stream: None };
        source.advance().map(|()| source)
    }

    fn advance(&mut self) -> Result<()> {
        self.stream = self.reader.next_stream()?.as_deref().map(Stream::parse).transpose()?;
        Ok(())
    }

    /// The next file of the data directory: its path there, and its bytes. None behind the last file.
    ///
    /// # Errors
    /// When the backup is damaged.
    pub fn next_file(&mut self) -> Result<Option<(String, Vec<u8>)>> {
        let Some(Stream::File(path)) = self.stream.clone() else { return Ok(None) };
        files::check_path(&path)?;
        let bytes = self.reader.bytes(FILE_BYTES_MAX)?;
        self.advance().map(|()| Some((path, bytes)))
    }

    /// Makes the folder `realm`, with the node of `owner` as the only member. Adds chunks and realm keys to the folder
    /// `capsules`; without that folder, they are only read.
    ///
    /// # Errors
    /// When the backup is damaged, or the disk fails. The caller removes `realm` then.
    pub fn unpack(
        mut self,
        realm: &Path,
        capsules: Option<&Path>,
        owner: Owner,
    ) -> Result<Unpacked> {
        while self.next_file()?.is_some() {}
        let rebuild = self.read(&Stream::State, |state| Rebuild::begin(realm, state))?;
        let id = rebuild.realm();
        if id.to_string() != self.backup.header.realm {
            return Err(damaged(&format!("its state is of realm {id}")));
        }
        let verified = self.read(&Stream::Log, |log| rebuild.log(log))?;
        let (mut refill, mut keys) = (capsules.map(Refill::new), None);
        let (mut images, mut chunks) = (0, 0);
        loop {
            match self.stream {
                Some(Stream::Image(_)) => {
                    rebuild.image(&self.reader.bytes(IMAGE_BYTES_MAX)?)?;
                    images += 1;
                }
                Some(Stream::Keys) => {
                    keys = Some(Zeroizing::new(self.reader.bytes(LIST_BYTES_MAX)?))
                }
                Some(Stream::Chunk(name)) => {
                    match &mut refill {
                        Some(refill) if refill.has(name) => {}
                        Some(refill) => refill.chunk(name, self.reader.bytes(CHUNK_BYTES_MAX)?)?,
                        None => drop(self.reader.bytes(CHUNK_BYTES_MAX)?),
                    }
                    chunks += 1;
                }
                Some(Stream::Gaps) => break,
                _ => return Err(damaged("its end is missing")),
            }
            self.advance()?;
        }
        let gaps = serde_json::from_slice(&self.reader.bytes(LIST_BYTES_MAX)?);
        let gaps = gaps.map_err(|_| damaged("its end is no list"))?;
        let recovered = rebuild.finish(owner)?;
        if let Some(refill) = &mut refill {
            refill.flush()?;
            keys.map_or(Ok(()), |keys| refill.keys(&keys, &id, &owner.node))?;
        }
        Ok(Unpacked { verified, recovered, images, chunks, gaps })
    }

    /// Hands the stream that must come now to `take`.
    fn read<T>(
        &mut self,
        due: &Stream,
        take: impl FnOnce(&mut Pieces<'_>) -> Result<T>,
    ) -> Result<T> {
        if self.stream.as_ref() != Some(due) {
            return Err(damaged(&format!("its {due} is missing")));
        }
        let mut pieces =
            Pieces { reader: &mut self.reader, piece: Cursor::default(), failure: None };
        let taken = take(&mut pieces);
        // The archive knows the cause better than the parser that found no more bytes.
        let taken = pieces.failure.map_or(taken, Err)?;
        self.advance().map(|()| taken)
    }
}

fn damaged(reason: &str) -> Error {
    Error::invalid(format!("backup: {reason}; use another backup"))
}

/// The bytes of one stream.
struct Pieces<'a> {
    reader: &'a mut Reader,
    piece: Cursor<Vec<u8>>,
    failure: Option<Error>,
}

impl Read for Pieces<'_> {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        loop {
            let read = self.piece.read(bytes)?;
            if read > 0 || bytes.is_empty() {
                return Ok(read);
            }
            match self.reader.piece() {
                Ok(Some(piece)) => self.piece = Cursor::new(piece),
                Ok(None) => return Ok(0),
                Err(error) => {
                    return Err(io::Error::other(self.failure.insert(error).message.clone()));
                }
            }
        }
    }
}
